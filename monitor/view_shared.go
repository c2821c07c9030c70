package monitor

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/election"
)

// sharedView is the newest view. The loop replaces it, and any goroutine may read or watch it.
type sharedView struct {
	atomic.Pointer[View]
	mu       sync.Mutex
	watchers []chan struct{}
}

// subscribe returns a channel that is signalled after each publish.
func (sh *sharedView) subscribe() (changed <-chan struct{}, stop func()) {
	ch := make(chan struct{}, 1)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.watchers = append(sh.watchers, ch)
	return ch, func() {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		sh.watchers = slices.DeleteFunc(sh.watchers, func(w chan struct{}) bool { return w == ch })
	}
}

// publish replaces the view and wakes the watchers.
func (sh *sharedView) publish(v *View) {
	sh.Store(v)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for _, ch := range sh.watchers {
		select {
		case ch <- struct{}{}:
		default:
		}
	}
}

// retract withdraws the primary and the role from the view at once.
func (sh *sharedView) retract(d election.Decision) {
	v := *sh.Load()
	v.Primary, v.deadline, v.lease = nil, 0, 0
	v.Reason = "the majority was lost"
	v.Monitor.Majority = d.Tally
	v.dropMajority(d.Reason)
	sh.publish(&v)
}

// extendLease extends the role in the view after the locks were verified. The view's facts about the servers stay
// as old as they were.
func (sh *sharedView) extendLease(until time.Duration) {
	old := sh.Load()
	if v := *old; v.Monitor.Role != election.Secondary && v.lease < until {
		v.lease = until
		sh.CompareAndSwap(old, &v) // somebody may have retracted it
	}
}
