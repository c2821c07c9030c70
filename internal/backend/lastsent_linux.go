package backend

import (
	"time"

	"golang.org/x/sys/unix"
)

// sentResolution is added to what the kernel says: it counts in ticks of its own.
const sentResolution = 20 * time.Millisecond

// sentAgo is how long ago the kernel last sent data on the connection, first
// transmissions and repetitions alike; zero where it does not say.
func sentAgo(s socket) time.Duration {
	info := tcpInfo(s)
	ago := time.Duration(info.Last_data_sent)*time.Millisecond - sentResolution
	return max(ago, 0)
}

// retransmissions is how many packets the kernel has had to repeat on the connection.
func retransmissions(s socket) uint32 { return tcpInfo(s).Total_retrans }

var noTCPInfo unix.TCPInfo

// tcpInfo is the zero value where the kernel does not answer, as for a unix socket.
func tcpInfo(s socket) *unix.TCPInfo {
	info := &noTCPInfo
	raw, err := s.SyscallConn()
	if err != nil {
		return info
	}
	_ = raw.Control(func(fd uintptr) { // it fails only on a closed socket
		if got, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			info = got
		}
	})
	return info
}
