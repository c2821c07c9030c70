package routing

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

const reasonReadLease = "no replica confirms that the primary has not been replaced"

// readLeaseHolds reports whether no successor can have confirmed a write. zero stands for a lease as long as the view.
func readLeaseHolds(end, now time.Duration) bool { return end == 0 || now < end }

// awaitReadLease holds a statement for server n while the read lease has ended and the view has not. leased is false if
// the view no longer names that server, so that the connection has to be judged again.
func (r *Router) awaitReadLease(ctx context.Context, n *Node) (leased bool, err error) {
	if st := r.state.Load(); st.last == n && readLeaseHolds(st.readLeaseEnd, Now()) {
		return true, nil
	}
	limit := max(r.opts.HoldWrites, switchoverHold)
	deadline := Now() + limit
	r.hurry()
	for {
		moved := r.moved.wait()
		st, now := r.state.Load(), Now()
		switch primary, _ := st.writable(now); {
		case primary != n || r.closed.Load():
			return false, nil
		case readLeaseHolds(st.readLeaseEnd, now):
			return true, nil
		case now >= deadline:
			return false, &unavailable{reason: reasonReadLease, held: limit}
		}
		if err := pauseFor(ctx, moved, deadline-now); err != nil {
			return false, fmt.Errorf("%w while waiting for a primary: %w", err, &unavailable{reason: reasonReadLease})
		}
	}
}

// usableUntil is until when a view lets statements go to its primary.
func (v View) usableUntil() time.Duration { return min(v.Until, cmp.Or(v.readLeaseEnd, v.Until)) }
