package backend

import (
	"time"

	"github.com/lockstep-ha/lockstep/locks"
)

// Pledge has the probes that are sent before an instant hold the pledge, and all later ones release it. It is for package monitor.
func (f *Fleet) Pledge(until time.Duration) { f.pledgeUntil.Store(int64(until)) }

// pledgeColumns take or release the pledge, and show its holder. Every probe that can renew a vote must have them.
func (p *prober) pledgeColumns(last locks.Row) []string {
	hold := last.ServerLock.State == locks.Self && p.f.cfg.Now() < time.Duration(p.f.pledgeUntil.Load())
	return []string{p.names.SetPledge(hold), p.names.PledgeColumn()}
}
