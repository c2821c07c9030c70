package planinput

import (
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// MayGoAlone reports whether one server of a pair may confirm commits without the other, once the row "alone" names it.
func (p *Planner) MayGoAlone(s *snapshot.Snapshot) bool { return p.WhyNotAlone(s) == "" }

// WhyNotAlone says why no server may; "" if one may.
func (p *Planner) WhyNotAlone(s *snapshot.Snapshot) string {
	switch policy := &p.Env.Policy; {
	case policy.NoAcknowledger != "" && policy.NoAcknowledger != operation.NoAcknowledgerAsync:
		return `no_acknowledger is "wait"`
	case policy.LeaveSemiSync:
		return "move_semi_sync is false"
	case policy.StateSchema == "-":
		return "state_schema is empty"
	}
	return s.ForeignMonitor
}
