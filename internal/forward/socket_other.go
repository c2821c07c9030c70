//go:build !linux

package forward

import (
	"io"
	"net"
)

func fastSocket(c net.Conn) io.ReadWriter { return c }
