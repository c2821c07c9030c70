package monitor

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// These rules say when the fleet saves round trips. docs/design/connections.md explains why that is safe.

// mayReuseCheck reports whether a very recent answer of a server may verify its lock. A promotion relies on a commit block
// as it is now, so the server with the block is always asked.
func (p *parts) mayReuseCheck(server string) bool {
	run := p.runner.Current()
	return run != nil && (run.Turned() || run.Blocking() != server)
}

// expectsStatements reports whether clients wait, or are about to wait, for the statements of an operation.
func (m *Monitor) expectsStatements(s *snapshot.Snapshot) bool {
	if m.runner.Current() != nil {
		return m.runner.Disrupting()
	}
	return m.elector.leads() && failoverNear(m.failover.Verdict(), s.Now, s.Timing.Timeout)
}

// failoverNear is true around the instants at which a failover can begin. A refused failover thus causes no lasting logins.
func failoverNear(v operation.Verdict, now, margin time.Duration) bool {
	near := func(at time.Duration) bool { return at != 0 && (at-now).Abs() < margin }
	return v.Failed && (near(v.Since) || near(v.At) || near(v.RevokeAt))
}
