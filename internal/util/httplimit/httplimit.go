// Package httplimit bounds the connections of an HTTP server without turning new ones away. At the limit it
// closes the least recently used connection, because the new one may be a load balancer's health check.
package httplimit

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

// grace is how long a new connection is safe from eviction, so that a burst cannot push it out unread.
const grace = 100 * time.Millisecond

type limiter struct {
	limit func() int

	mu   sync.Mutex
	open map[net.Conn]*entry
	// evictable holds the connections that are not pinned, least recently used first.
	evictable list.List
}

type entry struct {
	owner    *limiter
	conn     net.Conn
	accepted time.Time
	pins     int
	place    *list.Element
}

type entryKey struct{}

// Apply makes s keep at most limit() connections; the limit must be positive. It sets ConnContext and ConnState.
func Apply(s *http.Server, limit func() int) {
	l := &limiter{limit: limit, open: map[net.Conn]*entry{}}
	s.ConnContext, s.ConnState = l.admit, l.track
}

// admit runs in the server's accept loop. While it waits, further connections stay in the kernel's queue.
func (l *limiter) admit(ctx context.Context, c net.Conn) context.Context {
	for !l.makeRoom() {
		time.Sleep(time.Millisecond)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e := &entry{owner: l, conn: c, accepted: time.Now()}
	l.open[c], e.place = e, l.evictable.PushBack(e)
	return context.WithValue(ctx, entryKey{}, e)
}

// makeRoom evicts connections until one more fits. It returns false while the next one is within its grace.
func (l *limiter) makeRoom() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.open) >= l.limit() && l.evictable.Len() > 0 {
		e := l.evictable.Front().Value.(*entry) //nolint:errcheck // the list holds nothing else
		if time.Since(e.accepted) < grace {
			return false
		}
		l.forget(e)
		c := e.conn
		if t, ok := c.(*tls.Conn); ok {
			c = t.NetConn() // closing the TLS layer can block on the peer
		}
		_ = c.Close()
	}
	return true
}

func (l *limiter) forget(e *entry) {
	delete(l.open, e.conn)
	l.evictable.Remove(e.place)
}

func (l *limiter) track(c net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch e := l.open[c]; {
	case e == nil: // evicted
	case state == http.StateClosed || state == http.StateHijacked:
		l.forget(e)
	default:
		l.evictable.MoveToBack(e.place)
	}
}

// Pin protects the connection of a request from eviction until unpin is called. It does nothing on a server
// without a limit, or when three quarters of the limit are pinned already.
func Pin(ctx context.Context) (unpin func()) {
	e, ok := ctx.Value(entryKey{}).(*entry)
	if !ok {
		return func() {}
	}
	l := e.owner
	l.mu.Lock()
	defer l.mu.Unlock()
	if pinned := len(l.open) - l.evictable.Len(); pinned >= l.limit()*3/4 {
		return func() {}
	}
	e.pins++ // HTTP/2 has several requests on a connection
	l.evictable.Remove(e.place)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if e.pins--; e.pins == 0 && l.open[e.conn] == e {
			e.place = l.evictable.PushBack(e)
		}
	}
}
