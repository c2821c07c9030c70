package dialer

import (
	"context"
	"errors"
	"net"
	"syscall"
)

var errNoConnection = errors.New("the dialer returned neither a connection nor an error")

// checked makes the failures of dial say as much about the server as those of the system's dialer, and no more.
func checked(dial Func) Func {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		switch {
		case err == nil && conn == nil:
			return nil, errNoConnection
		case err == nil:
			return conn, nil
		case ctx.Err() != nil && errors.Is(err, ctx.Err()), meansTheUsual(err, address):
			return nil, err
		}
		return nil, unreachableError{err.Error()}
	}
}

// meansTheUsual is false for a tunnel's own errors, which would never lead to a failover, and for a refusal by the
// tunnel, which would pass for proof that the server is dead.
func meansTheUsual(err error, address string) bool {
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOENT) {
		at := dialed(err)
		return at != nil && at.String() == address // a host name may have led to a gateway
	}
	_, system := errors.AsType[syscall.Errno](err)
	_, name := errors.AsType[*net.DNSError](err)
	return system || name
}

// dialed returns the address in the innermost failed operation, or nil.
func dialed(err error) (at net.Addr) {
	for {
		op, ok := errors.AsType[*net.OpError](err)
		if !ok {
			return at
		}
		at, err = op.Addr, op.Err
	}
}

// unreachableError says that the server was not reached, and nothing about why.
type unreachableError struct{ text string }

func (e unreachableError) Error() string { return e.text }
func (unreachableError) Unwrap() error   { return syscall.EHOSTUNREACH }
