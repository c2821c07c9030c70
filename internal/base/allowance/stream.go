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
