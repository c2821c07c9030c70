package backend

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
)

// SetAllClear names the servers on which this monitor's costly checks have found nothing. The following probes tell
// the other monitors, which see it as locks.Row.AllClear. It is for package monitor.
func (f *Fleet) SetAllClear(servers []string) {
	for _, p := range f.probers {
		p.givesAllClear.Store(slices.Contains(servers, p.srv.Name))
	}
}

// allClearColumns take or release the lock that stands for the all-clear, and show its holder.
func (p *prober) allClearColumns(last locks.Row) []string {
	name := "'" + p.names.Marker + "_clear'"
	holder := "IS_USED_LOCK(" + name + ")"
	admitted := !p.shutOut() && !p.trials.get().inDoubt() && len(p.unansweredFaults()) == 0
	change := "RELEASE_LOCK(" + name + ")"
	if p.givesAllClear.Load() && last.ServerLock.State == locks.Self && admitted {
		change = "IF(" + holder + ",0,GET_LOCK(" + name + ",0))"
	}
	return []string{change + " AS c_changed", holder + " AS c_holder"}
}

// readAllClear believes only the trusted holder of the server lock: any account can take a lock.
func (p *prober) readAllClear(answer sqlrows.Row, row *locks.Row) {
	id, _, _ := answer.Uint("c_holder")
	holder := row.ServerLock.Holder
	row.AllClear = row.ServerLock.State == locks.Other && holder.ConnectionID == id && holder.Trusted && !holder.Former
	if !row.AllClear {
		p.unclearAt.Store(int64(p.f.cfg.Now()))
	}
}
