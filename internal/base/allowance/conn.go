package allowance

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// maxUnread bounds what is read of an abandoned answer. A server that sends more notices a reset at once.
const maxUnread = 64 << 10

// Socket is a TCP or unix connection.
type Socket interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
	File() (*os.File, error)
}

// Conn is a connection that counts against a Limit.
type Conn struct {
	Socket
	limit             *Limit
	address           string
	closed, forgotten atomic.Bool
	ended             context.Context
	markEnded         context.CancelFunc
}

// AfterEnd calls f when the connection no longer counts.
func (c *Conn) AfterEnd(f func()) { context.AfterFunc(c.ended, f) }

// Cut closes the connection, and does not wait for the server to end it. It may follow Close.
func (c *Conn) Cut() error {
	c.forgotten.Store(true)
	return c.Close()
}

// Close returns at once. The connection counts until the server closes its side too, which a stalled server does not do.
func (c *Conn) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	if c.limit == nil || c.forgotten.Load() || unreachable(c.Socket) {
		defer c.end()
		return c.Socket.Close()
	}
	// A second descriptor keeps the socket, while closing the first interrupts the caller's reads and writes.
	file, err := c.File()
	if err != nil {
		defer c.end()
		return c.Socket.Close()
	}
	err = c.Socket.Close()
	go c.awaitServer(file)
	return err
}

func (c *Conn) awaitServer(file *os.File) {
	defer c.end()
	conn, err := net.FileConn(file)
	if _ = file.Close(); err != nil {
		return
	}
	defer conn.Close()
	socket, ok := conn.(Socket)
	if !ok || socket.CloseWrite() != nil {
		return
	}
	if tcp, ok := conn.(*net.TCPConn); ok { // the host may restart
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 2})
	}
	unread, until := io.LimitReader(conn, maxUnread), time.Now().Add(c.limit.patience+rand.N(c.limit.patience)) //nolint:gosec // jitter
	for time.Now().Before(until) && !c.forgotten.Load() && !unreachable(socket) {
		_ = conn.SetReadDeadline(time.Now().Add(pollEvery))
		if _, err := io.Copy(io.Discard, unread); !errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
	}
}

func (c *Conn) end() {
	if c.limit != nil {
		c.limit.remove(c)
	}
	c.markEnded()
}
