package allowance

import (
	"context"
	"errors"
	"fmt"
)

// The documented allowance for each server.
const (
	// PerDaemon counts the lock connection, the side connection and the write port's commit check.
	PerDaemon = 3
	// Reserve is the number of further side connections of the primary monitor.
	Reserve = 4
)

// ErrUsedUp means that nothing was sent. It is a timeout, because the server has not finished the earlier work.
var ErrUsedUp = fmt.Errorf("the server has not answered on this daemon's earlier connections: %w", context.DeadlineExceeded)

// gaveUp is the error of a wait that ctx has ended.
func gaveUp(ctx context.Context) error {
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return ErrUsedUp
	}
	return ctx.Err()
}

// Purpose is what a side connection is used for. Lower values are served first.
type Purpose uint8

// Purposes.
const (
	// Operation covers operations, repairs, state writes and whatever else a tick may wait for.
	Operation Purpose = iota
	Ping
	WriteProbe
	// Safety is a query of a check that guards data. If it is slow, it goes on as a Check.
	Safety
	// Check is any other background query.
	Check
	// Scan may take minutes.
	Scan
	purposes
)

type purposeKey struct{}

// For returns a context whose queries have a purpose.
func For(ctx context.Context, p Purpose) context.Context {
	return context.WithValue(ctx, purposeKey{}, p)
}

// PurposeOf returns the purpose that For has set, or Operation.
func PurposeOf(ctx context.Context) Purpose {
	p, _ := ctx.Value(purposeKey{}).(Purpose)
	return p
}

type stateKey struct{}

// ForState returns a context whose statements write the state table. They pile up behind a backup's lock.
func ForState(ctx context.Context) context.Context { return context.WithValue(ctx, stateKey{}, true) }

// WritesState reports whether a context comes from ForState.
func WritesState(ctx context.Context) bool { return ctx.Value(stateKey{}) != nil }

// shares counts connections by their purpose.
type shares [purposes]int

// Plan divides the side connections to one server among the purposes.
type Plan struct {
	size int
	// kept connections are not given to another purpose.
	kept, most shares
}

// PlanOf returns the plan of the primary monitor or of a secondary, for the primary or for another server.
func PlanOf(leads, primary bool) Plan {
	p := Plan{size: 1 + Reserve, most: shares{Operation: Reserve, Ping: 2, WriteProbe: 1, Safety: 1, Check: 2, Scan: 1}}
	switch {
	case !leads:
		p.size = 1
	case primary:
		p.kept = shares{Operation: 1, Ping: 1, WriteProbe: 1, Safety: 1}
	default:
		p.kept = shares{Operation: 2, Safety: 1, Check: 1}
	}
	return p
}

// overdraft is the number of connections beyond the plan's size that it takes to keep the reservations. Only overdue
// queries outside the reservations justify any. A secondary reserves nothing, and so never has one.
func (p Plan) overdraft(used, overdue shares) int {
	if p.kept == (shares{}) {
		return 0
	}
	needed, displaced := 0, 0
	for purpose, n := range used {
		needed += max(n, p.kept[purpose])
		displaced += min(overdue[purpose], max(n-p.kept[purpose], 0))
	}
	return min(max(needed-p.size, 0), displaced)
}

// admits reports whether there is one more connection for a purpose.
func (p Plan) admits(used, overdue shares, purpose Purpose) bool {
	free, promised := p.size, 0
	for other, n := range used {
		free -= n
		promised += max(p.kept[other]-n, 0)
	}
	if used[purpose] >= p.kept[purpose] {
		return used[purpose] < p.most[purpose] && free > promised
	}
	if purpose < Check {
		free += p.overdraft(used, overdue)
	}
	// Until the other queries end or are overdue, too few may be left for all promises. The last connection is for operations.
	return free > 1 || free == 1 && (purpose == Operation || used[Operation] > 0)
}
