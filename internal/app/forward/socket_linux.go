package forward

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// side is what a handler waits to do with a socket.
type side int

const (
	receiving side = iota
	sending
)

var sideEvents = [...]uint32{receiving: unix.EPOLLIN, sending: unix.EPOLLOUT}

// handler is told once that a socket may be ready, or is closed. ready must not block, nor keep buf.
type handler interface{ ready(buf []byte) }

// wakeup is the handler of a blocked goroutine.
type wakeup chan struct{}

func (w wakeup) ready([]byte) { close(w) }

// socket is a TCP connection that a poller watches in place of the runtime. It has no deadlines.
type socket struct {
	net.Conn // closed; it knows the addresses
	poller   *poller

	// mu is held during system calls, none of which blocks, so that none uses the number after Close.
	mu       sync.Mutex
	fd       int // -1 once closed
	handlers [len(sideEvents)]handler
	// watched can outlast a handler: a stream usually waits again at once, and then needs no system call.
	watched uint32
}

// adopt moves a client's connection to a poller. One that cannot be moved is returned as it is.
func adopt(client net.Conn) net.Conn {
	if _, ok := client.(*net.TCPConn); !ok {
		return client
	}
	p, err := nextPoller()
	if err != nil {
		return client
	}
	return p.adopt(client)
}

// adoptBeside moves a server's connection to the poller of its client, if that has one.
func adoptBeside(client, server net.Conn) net.Conn {
	if s, ok := client.(*socket); ok {
		return s.poller.adopt(server)
	}
	return server
}

// adopt closes the original descriptor, since the runtime would otherwise wake a thread for all that arrives.
func (p *poller) adopt(c net.Conn) net.Conn {
	s := &socket{Conn: c, poller: p}
	if control(c, func(fd int) (err error) {
		s.fd, err = unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		return err
	}) != nil {
		return c
	}
	_ = c.Close()
	return s
}

// notify tells w when the socket is ready, unless it returns an error.
func (s *socket) notify(on side, w handler) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fd < 0 {
		return net.ErrClosed
	}
	if err := s.watch(s.watched | sideEvents[on]); err != nil {
		return err
	}
	s.handlers[on] = w
	return nil
}

// watch needs s.mu.
func (s *socket) watch(events uint32) (err error) {
	if events != s.watched {
		if err = s.poller.watch(s, s.watched, events); err == nil {
			s.watched = events
		}
	}
	return err
}

// dispatch tells the handlers that events concern, and stops watching for those that nobody awaits.
func (s *socket) dispatch(events uint32, buf []byte) {
	var due [len(sideEvents)]handler
	s.mu.Lock()
	wanted := s.watched
	for on, event := range sideEvents {
		if events&(event|unix.EPOLLERR|unix.EPOLLHUP) == 0 {
			continue
		}
		if due[on], s.handlers[on] = s.handlers[on], nil; due[on] == nil {
			wanted &^= event
		}
	}
	_ = s.watch(wanted)
	s.mu.Unlock()
	for _, w := range due {
		if w != nil {
			w.ready(buf)
		}
	}
}

// try reads or writes once, without telling the scheduler. The socket never blocks, but a write that wakes a local
// peer takes long enough for the runtime to hand the processor to another thread, which costs more than the write.
func (s *socket) try(trap uintptr, buf []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fd < 0 {
		return 0, net.ErrClosed
	}
	for {
		switch n, _, errno := syscall.RawSyscall(trap, uintptr(s.fd), uintptr(unsafe.Pointer(unsafe.SliceData(buf))), uintptr(len(buf))); {
		case errno == syscall.EINTR:
		case errno != 0:
			return 0, errno
		case n == 0 && len(buf) > 0:
			return 0, io.EOF
		default:
			return int(n), nil
		}
	}
}

// await is try for a goroutine that may block.
func (s *socket) await(on side, trap uintptr, buf []byte) (int, error) {
	for {
		if n, err := s.try(trap, buf); !errors.Is(err, syscall.EAGAIN) {
			return n, err
		}
		w := make(wakeup)
		if err := s.notify(on, w); err != nil {
			return 0, err
		}
		<-w
	}
}

func (s *socket) Read(p []byte) (int, error) { return s.await(receiving, syscall.SYS_READ, p) }

func (s *socket) Write(p []byte) (written int, err error) {
	for n := 0; written < len(p) && err == nil; written += n {
		n, err = s.await(sending, syscall.SYS_WRITE, p[written:])
	}
	return written, err
}

// Close tells the handlers, which then find the socket closed.
func (s *socket) Close() error {
	s.mu.Lock()
	if s.fd < 0 {
		s.mu.Unlock()
		return net.ErrClosed
	}
	_ = s.watch(0) // a child process that has not yet started its program would keep the registration alive
	err, handlers := unix.Close(s.fd), s.handlers
	s.fd, s.watched, s.handlers = -1, 0, [len(sideEvents)]handler{}
	s.mu.Unlock()
	for _, w := range handlers {
		if w != nil {
			go w.ready(nil) // it may end the session, which needs locks that the caller holds
		}
	}
	return err
}

// CloseWrite is that of net.TCPConn.
func (s *socket) CloseWrite() error {
	return control(s, func(fd int) error { return unix.Shutdown(fd, unix.SHUT_WR) })
}

// SetLinger is that of net.TCPConn, for zero or more seconds.
func (s *socket) SetLinger(seconds int) error {
	linger := &unix.Linger{Onoff: 1, Linger: int32(seconds)} //nolint:gosec // it is small
	return control(s, func(fd int) error { return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, linger) })
}

func control(c net.Conn, use func(fd int) error) (err error) {
	switch c := c.(type) {
	case *socket:
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.fd < 0 {
			return net.ErrClosed
		}
		return use(c.fd)
	case *net.TCPConn:
		raw, failure := c.SyscallConn()
		if failure == nil {
			failure = raw.Control(func(fd uintptr) { err = use(int(fd)) })
		}
		return errors.Join(failure, err)
	}
	return errors.ErrUnsupported
}

// cork keeps what is written in the kernel until the connection is closed, for at most 200 ms.
func cork(c net.Conn) {
	_ = control(c, func(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_CORK, 1) })
}

// unread reports whether data has arrived that no stream has taken yet.
func unread(c net.Conn) bool {
	n := 0
	_ = control(c, func(fd int) (err error) {
		n, err = unix.IoctlGetInt(fd, unix.SIOCINQ)
		return err
	})
	return n > 0
}
