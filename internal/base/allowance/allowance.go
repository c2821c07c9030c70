// Package allowance limits the connections of one daemon to one server. A Limit counts connections until the server has
// ended them, and a Queue decides whose turn it is. docs/design/connections.md has the rules.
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
	// Safety is a short status query that a failover relies on.
	Safety
	// Check is any other background query. It may hang on the binary log or the storage.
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

type cutKey struct{}

// WithCut returns a context whose queries give up their turn when they time out. Each may leave a session on the server,
// so the caller limits the attempts.
func WithCut(ctx context.Context) context.Context { return context.WithValue(ctx, cutKey{}, true) }

// Cuts reports whether a context comes from WithCut.
func Cuts(ctx context.Context) bool { return ctx.Value(cutKey{}) != nil }

type stateKey struct{}

// ForState returns a context whose statements write the state table. They pile up behind a backup's lock.
func ForState(ctx context.Context) context.Context { return context.WithValue(ctx, stateKey{}, true) }

// WritesState reports whether a context comes from ForState.
func WritesState(ctx context.Context) bool { return ctx.Value(stateKey{}) != nil }

// Plan divides the side connections to one server among the purposes.
type Plan struct {
	size int
	// kept connections are not given to another purpose.
	kept, most [purposes]int
}

// PlanOf returns the plan of the primary monitor or of a secondary, for the primary or for another server.
func PlanOf(leads, primary bool) Plan {
	p := Plan{size: 1 + Reserve, most: [purposes]int{Operation: Reserve, Ping: 2, WriteProbe: 1, Safety: 1, Check: 2, Scan: 1}}
	switch {
	case !leads:
		p.size = 1
	case primary:
		p.kept = [purposes]int{Operation: 1, Ping: 1, WriteProbe: 1, Safety: 1}
	default:
		p.kept = [purposes]int{Operation: 2, Safety: 1, Check: 1}
	}
	return p
}

// Size is the number of side connections.
func (p Plan) Size() int { return p.size }

// admits reports whether there is one more connection for a purpose.
func (p Plan) admits(used [purposes]int, purpose Purpose) bool {
	free, promised := p.size, 0
	for other, n := range used {
		free -= n
		promised += max(p.kept[other]-n, 0)
	}
	if used[purpose] < p.kept[purpose] {
		// After a change of the plan, too few may be left for all promises. The last connection is for operations.
		return free > 1 || free == 1 && (purpose == Operation || used[Operation] > 0)
	}
	return used[purpose] < p.most[purpose] && free > promised
}
