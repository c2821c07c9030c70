package allowance

import (
	"errors"
	"net"
	"os"
	"syscall"
)

// stream is a Socket without a descriptor, as a program's own dialer may return. It stops counting when it is closed.
type stream struct{ net.Conn }

// CloseWrite implements Socket.
func (stream) CloseWrite() error { return errors.ErrUnsupported }

// File implements Socket.
func (stream) File() (*os.File, error) { return nil, errors.ErrUnsupported }

// SyscallConn implements Socket.
func (stream) SyscallConn() (syscall.RawConn, error) { return nil, errors.ErrUnsupported }

// SetLinger reaches the socket below the wrappers, so that a close can discard a statement that has not been delivered.
func (s stream) SetLinger(seconds int) error {
	switch c := s.Conn.(type) {
	case interface{ SetLinger(seconds int) error }:
		return c.SetLinger(seconds)
	case interface{ NetConn() net.Conn }:
		return stream{c.NetConn()}.SetLinger(seconds)
	}
	return errors.ErrUnsupported
}
