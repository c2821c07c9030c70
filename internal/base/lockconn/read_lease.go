package lockconn

import (
	"time"

	"github.com/lockstep-ha/lockstep/locks"
)

// ReadLeaseTerms are how long each kind of evidence extends a read lease. They depend only on the timing, which all monitors
// share. Package follower has the argument.
type ReadLeaseTerms struct {
	// Heard counts from an instant after which a replica has received something from the primary.
	Heard time.Duration
	// Published counts from a probe that shows the primary lock.
	Published time.Duration
	// Unreplaced counts from a probe which shows that no successor has been promoted.
	Unreplaced time.Duration
}

// ReadLease returns the terms for a timing.
func ReadLease(t locks.Timing) ReadLeaseTerms {
	return ReadLeaseTerms{Heard: t.Interval + t.Timeout*5/4, Published: t.Interval + t.Timeout/2, Unreplaced: t.Timeout / 4}
}

// Outlasting returns the terms as another host has to wait for them, whose clock may be faster.
func (r ReadLeaseTerms) Outlasting() ReadLeaseTerms {
	pad := func(d time.Duration) time.Duration { return d + d/100 }
	return ReadLeaseTerms{Heard: pad(r.Heard), Published: pad(r.Published), Unreplaced: pad(r.Unreplaced)}
}
