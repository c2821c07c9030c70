package allowance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// Urgency says what a write may wait for. Every write waits for a lock that would block it anyway.
type Urgency uint8

// Values of Urgency, in ascending order.
const (
	// Routine is for rows that the primary stores too, and on which no confirmed commit depends.
	Routine Urgency = iota
	// Urgent is for the progress of an operation, and does not wait for a long transaction. The rows are committed at once.
	// super_read_only returns when that transaction's statement ends, and the server holds back all other writers until then.
	Urgent
	// Critical does not wait for writes to non-transactional tables either. A stopped applier can be repaired, but a failover
	// that lacks evidence can lose confirmed commits.
	Critical
)

// Reasons for which a Gate postpones a write.
var (
	ErrPostponed        = errors.New("the write is postponed")
	ErrLocked           = fmt.Errorf("%w, because a backup or another client holds a lock", ErrPostponed)
	ErrLongTransaction  = fmt.Errorf("%w, because the server is applying a long transaction", ErrPostponed)
	ErrNonTransactional = fmt.Errorf("%w, because it could stop the parallel appliers, which are writing to non-transactional tables",
		ErrPostponed)

	errSuperseded = errors.New("a newer write has been sent")
)

const (
	// longTransaction is how long a write waits for the transactions that are being applied.
	longTransaction = 500 * time.Millisecond
	// quietPeriod is how long the appliers must not have written to a non-transactional table. A steady writer shows within glance.
	quietPeriod = time.Second
	glance      = 100 * time.Millisecond
)

// Gate decides when a table of the state schema may be written on a MySQL replica. Its zero value is ready for concurrent use.
//
// Such a write turns super_read_only off and on. Turning it on takes the global read lock, which waits for the running statements,
// and deadlocks with parallel appliers that keep the commit order. MySQL then retries a transaction, unless that has changed
// a non-transactional table: the applier stops with error 3030, and the table has a row too many.
//
// The package comment says why the write is needed, and why it does not stop the applier instead.
type Gate struct {
	mu      sync.Mutex
	tickets uint64
	servers map[string]passage
}

// passage is what a Gate remembers of one server.
type passage struct {
	// ticket and counters are those of the last write that was admitted.
	ticket   uint64
	counters counters
	// postponed is why a later write was not.
	postponed error
}

// Preflight returns the check that precedes one write of a table; nil if the server needs none. primary may be nil.
func (g *Gate) Preflight(sv, primary *topology.Server, table string, urgency Urgency) Preflight {
	if sv.Flavor != topology.MySQL {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tickets++
	server, ticket, known := sv.Name, g.tickets, g.servers[sv.Name].counters
	if sv.Writable() || awaitsFailover(sv, primary) {
		return func(context.Context, Query) error { return g.record(server, ticket, known, nil) }
	}
	return func(ctx context.Context, query Query) error {
		found, err := replica{query, table}.awaitQuiet(ctx, urgency, known)
		return g.record(server, ticket, found, err)
	}
}

// awaitsFailover reports whether a replica has nothing left to apply from a failed primary. A check would prolong the outage.
func awaitsFailover(sv, primary *topology.Server) bool {
	mayApply := func(link topology.Replication) bool {
		return link.SourceServerID != primary.ServerID || sv.Unapplied(&link) > 0
	}
	failed := primary != nil && !primary.Up() && primary.Evidence != topology.Unparsed
	return failed && !slices.ContainsFunc(sv.Replication, mayApply)
}

// record notes the outcome of a check. Checks differ in length, so it keeps an older write from following a newer one.
func (g *Gate) record(server string, ticket uint64, found counters, err error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.servers[server]
	switch {
	case ticket < p.ticket:
		return errSuperseded
	case err == nil:
		p = passage{ticket: ticket, counters: found}
	case errors.Is(err, ErrPostponed):
		p.postponed = err
	}
	if g.servers == nil {
		g.servers = map[string]passage{}
	}
	g.servers[server] = p
	return err
}

// Postponed returns why the last write to a server was postponed, or nil. A check can outlast the patience of its caller.
func (g *Gate) Postponed(server string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.servers[server].postponed
}

// awaitQuiet returns no error if the replica may be written now. known are the counters at the last such moment.
func (r replica) awaitQuiet(ctx context.Context, urgency Urgency, known counters) (counters, error) {
	first, err := r.look(ctx, "0")
	if err != nil || !first.sealed || urgency == Critical {
		return known, err
	}
	last := first
	await := func(wait string) error {
		if last, err = r.look(ctx, wait); err == nil && last.mayDeadlock && last.wroteNonTransactional(first.counters) {
			return ErrNonTransactional
		}
		return err
	}
	for _, pause := range first.pauses(urgency, known) {
		if err := await(sleep(pause)); err != nil {
			return known, err
		}
	}
	// Twice, because the end of a long transaction is often the beginning of the next.
	for i := 0; i < 2 && urgency == Routine && last.applying != ""; i++ {
		if err := await(awaitCommit(last.applying, longTransaction)); err != nil {
			return known, err
		}
	}
	return last.counters, nil
}

// pauses returns the intervals at which to look for writes to non-transactional tables. An operation does not wait long
// for its write, which must not arrive during the promotion.
func (a activity) pauses(urgency Urgency, known counters) []time.Duration {
	if a.irreversible < known.irreversible || a.harmless < known.harmless { // the server has restarted
		known = counters{}
	}
	switch {
	case !a.mayDeadlock || a.irreversible == known.irreversible:
		return nil
	case urgency == Routine && a.wroteNonTransactional(known):
		return []time.Duration{glance, quietPeriod - glance}
	}
	return []time.Duration{glance}
}
