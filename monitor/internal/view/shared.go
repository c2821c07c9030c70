package view

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/election"
)

// Shared is the newest view. The loop replaces it, and any goroutine may read or watch it.
type Shared struct {
	atomic.Pointer[View]
	mu       sync.Mutex
	watchers []chan struct{}
}

// At returns the caller's copy of the view, as it is to be believed at an instant.
func (sh *Shared) At(now time.Duration) View { return sh.Load().at(now) }

// Undiagnosed is At without the health, the diagnoses and the outage, which a router does not read.
func (sh *Shared) Undiagnosed(now time.Duration) View { return sh.Load().believed(now) }

// Primary returns the server to write to, and for how long after an instant that may be believed; ok is false for none.
func (sh *Shared) Primary(now time.Duration) (p Endpoint, valid time.Duration, ok bool) {
	v := sh.Load()
	left := v.facts.Deadline - now
	if v.Primary == nil || left <= 0 {
		return Endpoint{}, 0, false
	}
	return *v.Primary, left, true
}

// Role returns what the monitor may do, and for how long after an instant that may be believed.
func (sh *Shared) Role(now, interval time.Duration) (role election.Role, valid time.Duration) {
	v := sh.Load()
	if v.Monitor.Role == election.Secondary {
		return election.Secondary, 0
	}
	if v.Monitor.Majority.Mode == election.None {
		return v.Monitor.Role, interval
	}
	if left := v.facts.Lease - now; left > 0 {
		return v.Monitor.Role, left
	}
	return election.Secondary, 0
}

// Subscribe returns a channel that is signalled after each publish.
func (sh *Shared) Subscribe() (changed <-chan struct{}, stop func()) {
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

// Publish replaces the view and wakes the watchers.
func (sh *Shared) Publish(v *View) {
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

// Retract withdraws the primary and the role from the view at once.
func (sh *Shared) Retract(d election.Decision) {
	v := *sh.Load()
	v.Primary, v.facts.Deadline, v.facts.Lease = nil, 0, 0
	v.Reason = "the majority was lost"
	v.Monitor.Majority = d.Tally
	v.dropMajority(d.Reason)
	sh.Publish(&v)
}

// HandOver withdraws the role from the view at once. The primary may be believed until an instant at the latest.
func (sh *Shared) HandOver(successor string, until time.Duration) {
	v := *sh.Load()
	v.facts.Lease, v.facts.Deadline = 0, min(v.facts.Deadline, until)
	v.dropMajority("handing over to " + successor)
	sh.Publish(&v)
}

// ExtendLease extends the role in the view after the locks were verified. The view's facts about the servers stay
// as old as they were.
func (sh *Shared) ExtendLease(until time.Duration) {
	old := sh.Load()
	if v := *old; v.Monitor.Role != election.Secondary && v.facts.Lease < until {
		v.facts.Lease = until
		sh.CompareAndSwap(old, &v) // somebody may have retracted it
	}
}
