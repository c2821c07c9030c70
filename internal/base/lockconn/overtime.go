package lockconn

import (
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/locks"
)

// Overtime is how long a monitor waits for an answer on a lock connection that loses packets.
// The package comment has the argument.

// lossyLeases is for how many leases a lost packet is remembered.
const lossyLeases = 4

// Link remembers the packets that were lost on the way to one server. Any goroutine may use it. The zero value has lost none.
type Link struct {
	mu             sync.Mutex
	last, previous time.Duration
}

// Recovered takes in that an answer has arrived after a retransmission. A frozen or unreachable server causes no such event.
func (l *Link) Recovered(now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.previous, l.last = l.last, now
}

// Lossy reports whether that has happened twice recently.
func (l *Link) Lossy(now time.Duration, t locks.Timing) bool {
	return l.lostWithin(now, lossyLeases*t.Lease)
}

func (l *Link) lostWithin(now, period time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.previous != 0 && now < l.previous+period
}

// Vote describes the lock connection on this link by its last probe. A link is remembered for one more lease here,
// because an exchange may have used its overtime just before the link stopped being lossy.
func (l *Link) Vote(votes int, last locks.Row, now time.Duration, t locks.Timing) Vote {
	return Vote{Votes: votes, Held: last.ServerLock.State == locks.Self, Age: now - last.SentAt, Lossy: l.lostWithin(now, (lossyLeases+1)*t.Lease)}
}

// Deadline is until when an exchange may be unanswered, as far as is known now. shown is when the last answered probe
// was sent, if the engine still sees that answer, and otherwise began.
func (l *Link) Deadline(began, shown, now time.Duration, t locks.Timing) time.Duration {
	if !l.Lossy(now, t) {
		return began + t.Timeout
	}
	return max(began+t.Timeout, shown+t.Lease)
}

// Vote is the state of the lock connection to one server.
type Vote struct {
	Votes int
	// Held is true if the last answer showed that the connection holds the server lock.
	Held bool
	// Age is how long ago the question of that answer was sent.
	Age time.Duration
	// Lossy is true if the connection may have waited beyond the timeout.
	Lossy bool
}

// MustMute reports whether a monitor must begin nothing on the connection to server i, which holds the primary lock.
func MustMute(votes []Vote, i int, t locks.Timing) bool {
	return inDoubt(votes, i, t.Interval+t.Timeout-Grace(t))
}

// MustCut reports whether it must close that connection, because an exchange there is still unanswered.
func MustCut(votes []Vote, i int, t locks.Timing) bool {
	return inDoubt(votes, i, t.Interval+t.Timeout)
}

// Grace is the time between MustMute and MustCut. No exchange is cut before it has had that long.
func Grace(t locks.Timing) time.Duration { return t.Timeout / 4 }

// inDoubt reports whether another monitor may have gained a majority without server i, unnoticed behind a lossy link.
// The doubt outlasts the failure of the late probe: the tick that releases the locks would otherwise probe server i first.
func inDoubt(votes []Vote, i int, late time.Duration) bool {
	total, unconfirmed, lossy := 0, 0, false
	for k, v := range votes {
		total += v.Votes
		overdue := v.Lossy && v.Age >= late
		if k != i && (overdue || !v.Held) {
			unconfirmed, lossy = unconfirmed+v.Votes, lossy || v.Lossy
		}
	}
	return lossy && unconfirmed > total/2
}
