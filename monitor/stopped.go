package monitor

import (
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// forgetStopped forgets that an operation may have stopped the replication of a server once
// that is seen to run, whoever has started it: if it stops after that, somebody wants it so.
func (m *Monitor) forgetStopped(s *snapshot.Snapshot) {
	if s.Election.Role != election.Primary || s.Primary.Advertised != "" {
		clear(m.ops.drained) // a primary may have gone on since, without them
	}
	for i, sv := range s.Servers {
		holder := s.Rows[i].ServerLock
		if holder.State == locks.Other && holder.Holder.Former {
			continue // a connection that is yet to end may stop it
		}
		until, ok := m.ops.stopped[sv.Name]
		if !ok || !sv.Up() || !s.Rows[i].Answered {
			continue
		}
		state := func(io, sql string) bool {
			return slices.ContainsFunc(sv.Replication, func(r topology.Replication) bool { return r.IO == io && r.SQL == sql })
		}
		switch {
		case state("No", "No"):
			m.ops.stopped[sv.Name] = 0
		case s.Now >= until && state("Yes", "Yes"):
			delete(m.ops.stopped, sv.Name)
			delete(m.ops.drained, sv.Name)
		}
	}
}

// noteHalted has the servers joined again that a run has left with their replication stopped.
func (m *Monitor) noteHalted(r *operation.Run) {
	for _, s := range r.Halted() {
		m.ops.stopped[s] = 0
	}
}
