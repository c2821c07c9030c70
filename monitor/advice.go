package monitor

import (
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/act"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// vetRemedies passes every remedy of a complete view through the adviser.
func (v *View) vetRemedies(a act.Adviser) {
	var hypothetical []operation.Kind
	if !v.Operations.Failed { // a blocker then tells what would help after a failure, and offerFailover has asked already
		hypothetical = []operation.Kind{operation.Failover}
	}
	for i := range v.Faults {
		v.Faults[i].Remedy = a.Vet(v.Faults[i].Remedy, hypothetical...)
	}
	for i := range v.Readiness.Blockers {
		v.Readiness.Blockers[i].Remedy = a.Vet(v.Readiness.Blockers[i].Remedy, hypothetical...)
	}
	for i := range v.Servers {
		if s := &v.Servers[i]; !v.Operations.AutoRejoin && v.Primary != nil && !v.isPrimary(s) && s.detached() {
			if remedy := a.Vet(rejoinCommand(s.Name)); remedy != rejoinCommand(s.Name) {
				s.insteadOfRejoin = remedy
			}
		}
	}
}

func rejoinCommand(server string) string { return "lockstepctl rejoin " + human.ShellWord(server) }
