package store

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

// Failover is the last failover. It starts the cooldown, which an acknowledgement ends.
type Failover struct {
	From         string `json:"from"`
	To           string `json:"to"`
	Acknowledged bool   `json:"acknowledged"`
}

// FailoverRow stores State.Failover.
type FailoverRow struct{ single[Failover] }

// Acknowledge acknowledges the last failover, and reports whether there was one to acknowledge.
func (r *FailoverRow) Acknowledge() bool {
	if r.st.state.FailoverAt == 0 || r.st.state.Failover.Acknowledged {
		return false
	}
	r.st.state.Failover.Acknowledged = true
	r.write(r.st.state.Failover)
	return true
}

// AwaitsAck reports whether a failover, or a fault that one has left behind, has yet to be acknowledged.
func (st *Store) AwaitsAck() bool {
	return st.state.FailoverAt != 0 && !st.state.Failover.Acknowledged || len(st.Exposed.value)+len(st.Unchecked.faults()) > 0
}

// Terms are the reason and the time limit of a pause or a maintenance.
type Terms = statetable.Terms

// PauseRow stores State.Paused and State.PauseTerms.
type PauseRow struct {
	single[statetable.Pause]
	// pausedOn are the servers whose copies held a pause at the last read.
	pausedOn []string
	// announced is the last version that a primary monitor has reported as postponed.
	announced uint64
}

func (r *PauseRow) apply(v statetable.Pause, at time.Duration) {
	r.st.state.Paused, r.st.state.PauseTerms = v.Paused, v.From(at)
}

// Set pauses automatic operations without terms, or resumes them. Even a repeated pause is stored, because
// evidence.PlannedStop takes its version to be newer than any backup.
func (r *PauseRow) Set(on bool) {
	if v := (statetable.Pause{Paused: on}); on || !repeats(r.st, r.name, v) {
		r.set(v)
	}
}

// Begin pauses automatic operations. The terms replace those of an earlier pause.
func (r *PauseRow) Begin(t Terms) { r.set(statetable.Pause{Paused: true, Terms: t}) }

// Override holds the settings of a server that an operator has changed at run time.
type Override = statetable.Override

// OverrideRows store State.Overrides.
type OverrideRows struct{ perServer[Override] }

func (r *OverrideRows) apply(server string, o Override, at time.Duration) {
	o.Terms = o.Terms.From(at)
	r.st.state.Overrides[server] = o
}

// Set replaces the run-time settings of a server. A time limit counts from the row's time, so it is never a repetition.
func (r *OverrideRows) Set(server string, o Override) {
	o.Terms = o.Terms.Rest(r.st.env.Clock.Now())
	if o.Terms.Limited() || !repeats(r.st, r.prefix+server, o) {
		r.set(server, o)
	}
}
