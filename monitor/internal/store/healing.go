package store

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Healing is the last automatic restart or rebuild. It starts heal_interval.
type Healing struct {
	Server string         `json:"server"`
	Action operation.Kind `json:"action"`
}

// SetHealing records an attempt.
func (st *Store) SetHealing(h Healing) {
	st.state.Healing, st.state.HealingAt = h, st.env.Clock.Now()
	st.set(rowHealing, h)
}

// deposedRow is the stored form of an entry of State.Deposed. The row's time is that of the failover.
type deposedRow struct {
	Deposed bool `json:"deposed"`
}

func (st *Store) applyDeposed(server string, v deposedRow, at time.Duration) {
	if delete(st.state.Deposed, server); v.Deposed {
		st.state.Deposed[server] = at
	}
}

func (st *Store) setDeposed(server string, deposed bool) {
	st.applyDeposed(server, deposedRow{deposed}, st.env.Clock.Now())
	st.set(rowDeposed+server, deposedRow{deposed})
}

// depose makes the server that a failover has replaced eligible for healing.
func (st *Store) depose(server string) {
	if p := &st.env.Policy; server != "" && (p.AutoRebuild || len(p.RestartCommand) > 0) {
		st.setDeposed(server, true)
	}
}

// ReviewDeposed ends that eligibility for servers that are part of the cluster again.
func (st *Store) ReviewDeposed(s *snapshot.Snapshot) {
	p, primary := s.Current()
	if len(st.state.Deposed) == 0 || p == nil {
		return
	}
	replicas := s.Graph.Below(primary, true)
	for i, name := range st.env.Servers {
		if _, deposed := st.state.Deposed[name]; deposed && ((i == primary && s.Serving()) || slices.Contains(replicas, i)) {
			st.setDeposed(name, false)
		}
	}
}
