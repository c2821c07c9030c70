package store

import "github.com/lockstep-ha/lockstep/topology"

// Failover is the last failover. It starts the cooldown, which an acknowledgement ends.
type Failover struct {
	From         string `json:"from"`
	To           string `json:"to"`
	Acknowledged bool   `json:"acknowledged"`
}

// Acknowledge acknowledges the last failover, and reports whether there was one to acknowledge.
func (st *Store) Acknowledge() bool {
	if st.state.FailoverAt == 0 || st.state.Failover.Acknowledged {
		return false
	}
	st.state.Failover.Acknowledged = true
	st.set(rowFailover, st.state.Failover)
	return true
}

type pauseRow struct {
	Paused bool `json:"paused"`
}

// SetPaused pauses or resumes automatic operations.
func (st *Store) SetPaused(on bool) {
	st.state.Paused = on
	st.set(rowPause, pauseRow{on})
}

// Override holds the settings of a server that an operator has changed at run time.
type Override struct {
	Maintenance *bool  `json:"maintenance,omitempty"`
	Drain       *bool  `json:"drain,omitempty"`
	Promotion   string `json:"promotion,omitempty"`
}

// SetOverride replaces the run-time settings of a server.
func (st *Store) SetOverride(server string, o Override) {
	st.state.Overrides[server] = o
	st.set(rowServer+server, o)
}

func (o Override) apply(s *topology.Settings) {
	if o.Maintenance != nil {
		s.Maintenance = *o.Maintenance
	}
	if o.Drain != nil {
		s.Drain = *o.Drain
	}
	if o.Promotion != "" {
		s.Promotion = topology.Promotion(o.Promotion)
	}
}

// HoldsUnshared reports whether another monitor that took over now would miss something: a write that is still
// being retried, or a pause or run-time setting that cannot be written at all.
func (st *Store) HoldsUnshared() bool {
	if len(st.stale) < len(st.env.Servers) {
		return false
	}
	for _, o := range st.state.Overrides {
		if o != (Override{}) {
			return true
		}
	}
	return st.state.Paused || (st.Persistent() && st.Problem() == "")
}
