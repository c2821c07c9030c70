package allowance

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// How long a closed connection counts at least, and half of how long at most, if the server never ends it. A proxy may
// have lost the connection.
const (
	// Briefly is for a connection without which the daemon cannot use the server.
	Briefly = 30 * time.Second
	// Long is for side connections, whose statements can hang for minutes.
	Long = 10 * time.Minute
)

// pollEvery is how often a wait looks for what sends no signal.
const pollEvery = 100 * time.Millisecond

// DialContext opens a connection without counting it. Only tests in virtual time replace it.
var DialContext = new(net.Dialer).DialContext

// Open opens a connection without counting it, with a program's own dialer unless that is nil.
func Open(ctx context.Context, own dialer.Func, network, address string) (net.Conn, error) {
	if own != nil {
		return own(ctx, network, address)
	}
	targets, err := dialer.System.Targets(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return dialer.DialFirst(ctx, DialContext, network, targets)
}

// Limit bounds the connections to each server that it dials. A nil Limit only dials.
type Limit struct {
	patience time.Duration
	makeRoom func()

	mu   sync.Mutex
	size int
	// conns holds the IP address and port of each open connection to a host name, and otherwise "".
	conns map[*Conn]string
	// freed is closed and replaced when a connection ends.
	freed chan struct{}
}

// NewLimit returns a limit of one connection. patience is Briefly or Long. makeRoom, unless nil, closes an idle connection.
func NewLimit(patience time.Duration, makeRoom func()) *Limit {
	return &Limit{patience: patience, makeRoom: makeRoom, size: 1, conns: map[*Conn]string{}, freed: make(chan struct{})}
}

// Resize changes the limit for the following connections.
func (l *Limit) Resize(size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.size = size
}

// Forget stops waiting for the server to end the present connections, as when another server has taken its place.
func (l *Limit) Forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		c.forgotten.Store(true)
	}
}

// NextEnd returns a channel that is closed when one of the connections ends, or at once if there is none.
func (l *Limit) NextEnd() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns) == 0 {
		none := make(chan struct{})
		close(none)
		return none
	}
	return l.freed
}

// Dial waits until the limit allows another connection, and opens it.
func (l *Limit) Dial(ctx context.Context, network, address string) (*Conn, error) {
	return l.DialWith(ctx, nil, network, address)
}

// DialWith is Dial with a program's own dialer, unless that is nil. Such a dialer resolves names itself, and its
// connections may end at a tunnel, so they are counted by address.
func (l *Limit) DialWith(ctx context.Context, own dialer.Func, network, address string) (*Conn, error) {
	if own != nil {
		return l.openCounted(ctx, address, nil, func() (net.Conn, error) { return own(ctx, network, address) })
	}
	targets, err := dialer.System.Targets(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return l.DialAt(ctx, network, address, targets)
}

// DialAt is Dial for an address that leads to targets. Only connections to those count, because a name can move away from a
// server that hangs.
func (l *Limit) DialAt(ctx context.Context, network, address string, targets []string) (*Conn, error) {
	open := func() (net.Conn, error) { return dialer.DialFirst(ctx, DialContext, network, targets) }
	if targets[0] == address { // an IP address or a socket cannot move
		return l.openCounted(ctx, address, nil, open)
	}
	return l.openCounted(ctx, address, targets, open)
}

func (l *Limit) openCounted(ctx context.Context, address string, targets []string, open func() (net.Conn, error)) (*Conn, error) {
	c := &Conn{limit: l, address: address}
	c.ended, c.markEnded = context.WithCancel(context.Background())
	if err := l.await(ctx, c, targets); err != nil {
		return nil, err
	}
	conn, err := open()
	if err != nil {
		c.end()
		return nil, err
	}
	var ok bool
	if c.Socket, ok = conn.(Socket); !ok {
		c.Socket = stream{conn}
	}
	if l != nil && targets != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.conns[c] = conn.RemoteAddr().String()
	}
	return c, nil
}

func (l *Limit) await(ctx context.Context, c *Conn, targets []string) error {
	if l == nil {
		return nil
	}
	for {
		added, freed := l.add(c, targets)
		if added {
			return nil
		}
		if l.makeRoom != nil {
			l.makeRoom()
		}
		select {
		case <-freed:
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return gaveUp(ctx)
		}
	}
}

// Room is how many more connections can be opened without waiting.
func (l *Limit) Room() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(l.size-len(l.conns), 0)
}

func (l *Limit) add(c *Conn, targets []string) (added bool, freed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	open := 0
	for other, remote := range l.conns {
		unresolved := remote == "" || targets == nil
		if slices.Contains(targets, remote) || unresolved && other.address == c.address {
			open++
		}
	}
	if open < l.size {
		l.conns[c] = ""
	}
	return open < l.size, l.freed
}

func (l *Limit) remove(c *Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
	close(l.freed)
	l.freed = make(chan struct{})
}
