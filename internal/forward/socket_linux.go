package forward

import (
	"io"
	"net"
	"syscall"
	"unsafe"
)

// rawSocket reads and writes without telling the scheduler about each system call. The socket never
// blocks, but a write that wakes a local peer takes long enough for the runtime to hand the
// processor to another thread, which costs more than the write. It serves one goroutine.
type rawSocket struct {
	conn syscall.RawConn
	// attempt is the method try, bound once to avoid an allocation for each call.
	attempt func(fd uintptr) bool
	trap    uintptr
	buf     []byte
	n       uintptr
	errno   syscall.Errno
}

func fastSocket(c net.Conn) io.ReadWriter {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	conn, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	s := &rawSocket{conn: conn}
	s.attempt = s.try
	return s
}

// try returns false to wait until the socket is ready.
func (s *rawSocket) try(fd uintptr) bool {
	for {
		s.n, _, s.errno = syscall.RawSyscall(s.trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(s.buf))), uintptr(len(s.buf)))
		if s.errno != syscall.EINTR {
			return s.errno != syscall.EAGAIN
		}
	}
}

func (s *rawSocket) result(err error) (int, error) {
	s.buf = nil // an idle connection must not keep a large buffer alive
	switch {
	case err != nil:
		return 0, err
	case s.errno != 0:
		return 0, s.errno
	case s.n == 0:
		return 0, io.EOF
	}
	return int(s.n), nil
}

func (s *rawSocket) Read(p []byte) (int, error) {
	s.trap, s.buf = syscall.SYS_READ, p
	return s.result(s.conn.Read(s.attempt))
}

func (s *rawSocket) Write(p []byte) (written int, err error) {
	for n := 0; written < len(p) && err == nil; written += n {
		s.trap, s.buf = syscall.SYS_WRITE, p[written:]
		n, err = s.result(s.conn.Write(s.attempt))
	}
	return written, err
}
