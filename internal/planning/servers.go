package planning

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// Answer is what came of statements on one server.
type Answer struct {
	// Known is false where the answer was lost: the statements may have had their
	// effect.
	Known  bool
	Tables []sqlrows.Table
	Err    error
	// Code is the error code of the server, zero for errors that are not its own.
	Code uint16
	// Connection is the id of the one on which the statements were sent, zero where not known.
	Connection uint64
	// Shut is true where a server that runs gave no connection for a call that is Aside.
	Shut bool
	// Succeeded is closed if the server confirms all statements after the call has returned. It may be nil.
	Succeeded <-chan struct{}
	// Unsent is closed if it turns out after the call has returned that nothing was sent. It may be nil.
	Unsent <-chan struct{}
}

// Call is one round trip to one server.
type Call struct {
	Server string
	SQL    string
	Limit  time.Duration
	// Reads is true for statements that change nothing but connections of the monitor's own.
	Reads bool
	// Aside is set for statements that may take longer than a lease lasts: they get a
	// connection of their own.
	Aside bool
	// Wait is how long the server itself may wait before it carries out the
	// statement: the answer may take that much longer.
	Wait time.Duration
	// Patience is how long to wait for the answer where that is less than Limit; the
	// statement goes on.
	Patience time.Duration
}

// Servers is how a Run reaches the servers.
type Servers interface {
	// Now is the clock of the observations.
	Now() time.Duration
	// Wall is the time of day, for records.
	Wall() time.Time
	// Verify asks a majority of the servers, in one parallel round trip, whether
	// the locks are still this monitor's.
	Verify(ctx context.Context) error
	// Execute makes calls in parallel, each on the connection that was verified
	// last. It returns when all have been answered or soon after they should have.
	Execute(ctx context.Context, calls []Call) []Answer
}

// ErrNotSent is in the chain of errors of statements that were not sent, since the
// server lock was not known to be held, or the lease had ended: they can be tried
// again.
var ErrNotSent = errors.New("not sent")

// execute makes calls. Where a server gives no new connection, since all are in use or the
// monitor's password was changed, what would have got one goes over that which holds the lock, though that may take longer than a lease lasts.
func execute(ctx context.Context, s Servers, calls []Call) []Answer {
	out := s.Execute(ctx, calls)
	var again []Call
	var at []int
	for i, a := range out {
		if calls[i].Aside && (a.Shut || mariadb.Classify(a.Code) == topology.TooManyConnections) {
			call := calls[i]
			call.Aside = false
			again, at = append(again, call), append(at, i)
		}
	}
	if len(again) > 0 {
		for k, a := range s.Execute(ctx, again) {
			out[at[k]] = a
		}
	}
	return out
}
