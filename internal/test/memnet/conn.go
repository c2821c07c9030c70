package memnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// window is how many writes can be in flight.
const window = 256

// Conn is one end of a connection.
type Conn struct {
	// The embedded pipe carries what has arrived.
	net.Conn
	arrived net.Conn
	peer    *Conn
	address net.Addr
	oneWay  time.Duration
	sent    chan segment
	// peerOpen ends when the peer's close has arrived.
	peerOpen context.Context
	hangUp   context.CancelFunc
	open     context.Context
	close    context.CancelFunc
}

// segment is data in flight. Without data, it ends the stream.
type segment struct {
	data []byte
	due  time.Time
}

func pair(address net.Addr, oneWay time.Duration) (client, server *Conn) {
	end := func() *Conn {
		c := &Conn{address: address, oneWay: oneWay, sent: make(chan segment, window)}
		c.Conn, c.arrived = net.Pipe()
		c.open, c.close = context.WithCancel(context.Background())
		c.peerOpen, c.hangUp = context.WithCancel(context.Background())
		return c
	}
	client, server = end(), end()
	client.peer, server.peer = server, client
	return client, server
}

// receive delivers what the peer sends, until the stream ends.
func (c *Conn) receive() {
	defer c.sever()
	for {
		select {
		case <-c.peerOpen.Done():
			return
		case s := <-c.peer.sent:
			time.Sleep(time.Until(s.due))
			if s.data == nil {
				return
			}
			_, _ = c.arrived.Write(s.data) // a closed end discards it
		}
	}
}

// sever ends the stream from the peer.
func (c *Conn) sever() {
	_ = c.arrived.Close()
	c.hangUp()
}

func (c *Conn) send(data []byte) {
	select {
	case c.sent <- segment{data, time.Now().Add(c.oneWay)}:
	case <-c.peer.peerOpen.Done(): // nothing is delivered any more
	}
}

// Write does not wait for the peer.
func (c *Conn) Write(p []byte) (int, error) {
	if c.open.Err() != nil {
		return 0, net.ErrClosed
	}
	if len(p) > 0 {
		c.send(bytes.Clone(p))
	}
	return len(p), nil
}

// CloseWrite ends the stream to the peer.
func (c *Conn) CloseWrite() error {
	c.close()
	c.send(nil)
	return nil
}

// Close implements net.Conn.
func (c *Conn) Close() error { return errors.Join(c.CloseWrite(), c.Conn.Close()) }

// RemoteAddr is the address that was dialed.
func (c *Conn) RemoteAddr() net.Addr { return c.address }

// AfterHangup calls fn when the peer's close arrives.
func (c *Conn) AfterHangup(fn func()) (stop func()) {
	cancel := context.AfterFunc(c.peerOpen, fn)
	return func() { cancel() }
}

// File fails, because there is no descriptor.
func (*Conn) File() (*os.File, error) { return nil, errors.ErrUnsupported }

// SyscallConn supports only the read with which the MySQL driver tests an idle connection.
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return rawConn{c}, nil }

type rawConn struct{ c *Conn }

// Control fails, because there is no descriptor.
func (rawConn) Control(func(uintptr)) error { return errors.ErrUnsupported }

func (rawConn) Write(func(uintptr) bool) error { return errors.ErrUnsupported }

func (r rawConn) Read(func(uintptr) bool) error {
	if r.c.peerOpen.Err() != nil {
		return io.EOF
	}
	return nil
}
