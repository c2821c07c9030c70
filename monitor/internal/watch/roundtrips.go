package watch

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// Between sites, a failover takes as long as its sequential round trips. These rules say when the fleet saves some:
//
//   - A recent answer verifies the lock. The lease counts from when that query was sent, and the statement's guard from the server's
//     time in its answer. The result equals a verification followed by a pause, which the timing allows for.
//   - Spare connections log in ahead. A batch on a spare has the same guard as on a new connection, and spares end with the lock
//     connection. If the server has closed a spare unnoticed, the batch counts as a lost answer.

// mayReuseCheck reports whether a very recent answer of a server may verify its lock. A promotion relies on a commit block
// as it is now, so the server with the block is always asked.
func (p *Parts) mayReuseCheck(server string) bool {
	run := p.Runner.Current()
	return run != nil && (run.Turned() || run.Blocking() != server)
}

// expectsStatements reports whether clients wait, or are about to wait, for the statements of an operation.
func (w *Watcher) expectsStatements(s *snapshot.Snapshot) bool {
	if w.Runner.Current() != nil {
		return w.Runner.Disrupting()
	}
	return w.elector.leads() && failoverNear(w.Failover.Verdict(), s.Now, s.Timing.Timeout)
}

// failoverNear is true around the instants at which a failover can begin. A refused failover thus causes no lasting logins.
func failoverNear(v planning.Verdict, now, margin time.Duration) bool {
	near := func(at time.Duration) bool { return at != 0 && (at-now).Abs() < margin }
	return v.Failed && (near(v.Since) || near(v.At) || near(v.RevokeAt))
}
