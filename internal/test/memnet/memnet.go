// Package memnet is a TCP network in memory, with latency. Unlike real sockets, it works in the virtual time of testing/synctest.
//
// The public package monitortest imports this package, so the limits on flags and modules in the comment of package sim apply.
package memnet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// Network tells its listeners apart by their ports alone. The zero value is ready for use.
type Network struct {
	mu        sync.Mutex
	listeners map[int]*listener
	// conns are the ends that still receive.
	conns   map[*Conn]bool
	running sync.WaitGroup
}

const firstPort = 3301

// Listen is like net.ListenConfig.Listen.
func (n *Network) Listen(_ context.Context, _, address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &listener{address: net.TCPAddrFromAddrPort(at), accepted: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	if l.address.Port == 0 {
		l.address.Port = firstPort + len(n.listeners)
	}
	if n.listeners == nil {
		n.listeners = map[int]*listener{}
	}
	n.listeners[l.address.Port] = l
	return l, nil
}

// Dial opens a connection with a given round trip. As with TCP, it returns after one, and the server accepts half of one later.
func (n *Network) Dial(ctx context.Context, to netip.AddrPort, roundTrip time.Duration) (*Conn, error) {
	select {
	case <-time.After(roundTrip):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[int(to.Port())]
	if l == nil || l.open.Err() != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: syscall.ECONNREFUSED}
	}
	client, server := pair(net.TCPAddrFromAddrPort(to), roundTrip/2)
	n.carry(client)
	n.carry(server)
	n.running.Go(func() {
		time.Sleep(roundTrip / 2)
		select {
		case l.accepted <- server:
		case <-l.open.Done():
			_ = server.Close()
		}
	})
	return client, nil
}

// carry delivers what is sent to one end. n.mu is held.
func (n *Network) carry(to *Conn) {
	if n.conns == nil {
		n.conns = map[*Conn]bool{}
	}
	n.conns[to] = true
	n.running.Go(func() {
		to.receive()
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.conns, to)
	})
}

// Sever ends the connections to an address at once, without the latency of a close.
func (n *Network) Sever(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.address.String() == address {
			c.sever()
		}
	}
}

// Close closes all listeners and connections, and returns when the network has no goroutine left.
func (n *Network) Close() {
	n.mu.Lock()
	for _, l := range n.listeners {
		l.close()
	}
	for c := range n.conns {
		c.sever()
	}
	n.mu.Unlock()
	n.running.Wait()
}

type listener struct {
	address  *net.TCPAddr
	accepted chan net.Conn
	open     context.Context
	close    context.CancelFunc
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return l.address }

// Close implements net.Listener.
func (l *listener) Close() error {
	l.close()
	return nil
}
