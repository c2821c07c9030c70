package forward

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

var errLobbyFull = errors.New("too many other clients have connected and not logged in")

// lobby limits the connections to one server whose clients have not logged in, because each counts towards
// max_connections. The latest arrival is admitted first, so that it need not wait for a backlog of silent clients.
// With TLS, a client keeps its place only until the end of the TLS handshake.
type lobby struct {
	mu      sync.Mutex
	inside  int
	waiting []*waiter // by arrival
}

type waiter struct {
	arrived  time.Duration
	admitted chan struct{}
}

// await reports whether w is admitted in time. Most clients find a free place, and need no timer.
func (w *waiter) await(ctx context.Context, timeout time.Duration) bool {
	select {
	case <-w.admitted:
		return true
	default:
	}
	select {
	case <-w.admitted:
		return true
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return false
}

// enter waits for one of size places. The function that it returns frees the place, and may be called repeatedly.
func (l *lobby) enter(ctx context.Context, size int, arrived, timeout time.Duration) (leave func(), err error) {
	w := &waiter{arrived, make(chan struct{})}
	l.mu.Lock()
	at, _ := slices.BinarySearchFunc(l.waiting, arrived, func(w *waiter, t time.Duration) int { return cmp.Compare(w.arrived, t) })
	l.waiting = slices.Insert(l.waiting, at, w)
	l.admit(size)
	l.mu.Unlock()
	if !w.await(ctx, timeout) && l.withdraw(w) {
		return nil, errLobbyFull
	}
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.inside--
		l.admit(size)
	}), nil
}

// admit fills the free places. The caller holds l.mu.
func (l *lobby) admit(size int) {
	for last := len(l.waiting) - 1; last >= 0 && l.inside < size; last-- {
		close(l.waiting[last].admitted)
		l.waiting = slices.Delete(l.waiting, last, last+1)
		l.inside++
	}
}

// withdraw reports false if w has been admitted meanwhile.
func (l *lobby) withdraw(w *waiter) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.waiting, w)
	if i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
	return i >= 0
}

// awaitCrowd returns when it finds that a client waits for a place, or when ctx ends.
func (l *lobby) awaitCrowd(ctx context.Context, lookEvery time.Duration) {
	for !l.crowded() {
		select {
		case <-time.After(lookEvery):
		case <-ctx.Done():
			return
		}
	}
}

func (l *lobby) crowded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.waiting) > 0
}
