package allowance

import "golang.org/x/sys/unix"

// unreachable reports whether TCP is repeating a packet. The host of a stalled server still acknowledges packets, so the
// network has failed. TCP doubles its pauses, and a new connection notices the repair sooner.
func unreachable(s Socket) (repeating bool) {
	if raw, err := s.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
			repeating = err == nil && info.Retransmits > 0
		})
	}
	return repeating
}
