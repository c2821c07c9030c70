package forward

import (
	"errors"
	"net"
	"syscall"
)

// receiver collects one packet for a poller.
type receiver struct {
	from *socket
	got  packet
	then func(packet, error)
}

// receivePolled reports whether a poller has taken on the work of receive.
func receivePolled(c net.Conn, then func(packet, error)) bool {
	s, ok := c.(*socket)
	return ok && s.notify(receiving, &receiver{from: s, then: then}) == nil
}

func (r *receiver) Read(p []byte) (int, error) { return r.from.try(syscall.SYS_READ, p) }

func (r *receiver) ready([]byte) {
	var err error
	if r.got, err = r.got.complete(r); errors.Is(err, syscall.EAGAIN) {
		if err = r.from.notify(receiving, r); err == nil {
			return
		}
	}
	r.then(r.got, err)
}

// writeNow writes as much as it can without waiting. An error recurs when the rest is written.
func writeNow(c net.Conn, data []byte) (written int) {
	if s, ok := c.(*socket); ok {
		written, _ = s.try(syscall.SYS_WRITE, data)
	}
	return written
}
