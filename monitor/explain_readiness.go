package monitor

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/assess"
	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// addReadiness completes a view with the verdict and the next primary. unchecked says why the background
// checks have not all answered yet; "" if they have.
func addReadiness(v *View, in assess.Input, gate failover.Gate, unchecked string) {
	gate.PauseTerms = v.Operations.Pause.Suffix()
	blockers := view.HolderBlockers(v, gate.Disabled)
	if gate.StateUnknown {
		blockers = append(blockers, view.NotChecked("the state table has not been read"))
	}
	in.Monitors = slices.Concat(blockers, gate.Blockers(), in.Monitors)
	for i := range in.Monitors {
		in.Monitors[i].Remedy = view.UnlessRestored(v, in.Monitors[i].Remedy)
	}
	if unchecked != "" {
		in.Monitors = append(in.Monitors, view.NotChecked(unchecked))
	}
	for _, f := range v.Faults {
		in.Faults = append(in.Faults, readiness.Blocker(f))
	}
	verdict, forecast := assess.Readiness(in)
	if gate.Disabled && v.Holder == HolderCanFailOver {
		// The holder decides with its own policy and account, which this monitor does not know.
		verdict = readiness.Blocked(in.Monitors...)
	}
	v.Readiness = verdict
	v.Operations.Next, v.Operations.Why, v.Operations.Rejected = forecast.Successor, forecast.Reason, forecast.Rejected
	view.FactsOf(v).Refusal = refusalCode(&forecast)
}

// refusalCode is the code of the first reason why a forecast has no successor; "" for none.
// The obstacles that name a server are no refusals.
func refusalCode(f *planning.Forecast) string {
	i := slices.IndexFunc(f.Obstacles, func(o planning.Obstacle) bool { return o.Server == "" })
	if f.Successor != "" || i < 0 {
		return ""
	}
	return f.Obstacles[i].Code
}

// passwordFaults names a replication password that logs in and that CHANGE MASTER rejects.
func passwordFaults(servers []topology.Server, password string) []FaultView {
	for i := range servers {
		if f := topology.UnusablePassword(servers[i].Flavor, password); f.Code != "" && servers[i].EverSeen {
			return []FaultView{{Code: f.Code, Text: f.Text, Remedy: f.Remedy}}
		}
	}
	return nil
}
