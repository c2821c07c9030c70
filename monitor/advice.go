package monitor

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/act"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// completeRemedies adds to the manual steps of each fault and blocker the operation that the catalog offers and the planner accepts.
// findings are the faults as their checks have reported them.
func (v *View) completeRemedies(a act.Adviser, findings []snapshot.Fault) {
	for i, f := range v.Faults {
		remedy, offered := a.Advise(v.withCases(f, findings))
		if offered && !report.Lookup(f.Code).IsCommand(remedy, f.Server) { // a diagnosis says where to run a single command
			remedy += v.where()
		}
		v.Faults[i].Remedy = remedy
	}
	for i, b := range v.Readiness.Blockers {
		problem := v.withCases(FaultView(b), findings)
		if b.Server == "" && v.awaitsFailover() {
			problem.Case |= report.FailoverRefused
		}
		v.Readiness.Blockers[i].Remedy, _ = a.Advise(problem)
	}
	for i := range v.Servers {
		if s := &v.Servers[i]; !v.Operations.AutoRejoin && v.Primary != nil && !v.isPrimary(s) && s.detached() {
			if remedy, offered := a.Advise(snapshot.Fault{Code: snapshot.CodeNotJoined, Server: s.Name}); !offered {
				s.insteadOfRejoin = remedy
			}
		}
	}
}

// awaitsFailover reports whether the primary has failed, and a monitor could carry out a forced failover.
func (v *View) awaitsFailover() bool { return v.Operations.Failed && v.Holder != HolderNone }

// withCases returns a problem with the circumstances that its check and the view know.
func (v *View) withCases(f FaultView, findings []snapshot.Fault) snapshot.Fault {
	problem := f.finding()
	if i := slices.IndexFunc(findings, func(found snapshot.Fault) bool { return faultView(found) == f }); i >= 0 {
		problem = findings[i]
	}
	if v.takesCommands() {
		problem.Case |= report.Commandable
	}
	if v.needsRebuild(f.Server) {
		problem.Case |= report.DataFault
	}
	return problem
}

func (f FaultView) finding() snapshot.Fault {
	return snapshot.Fault{Code: f.Code, Server: f.Server, Text: f.Text, Remedy: f.Remedy}
}

func faultView(f snapshot.Fault) FaultView {
	return FaultView{Code: f.Code, Server: f.Server, Text: f.Text, Remedy: f.Remedy}
}
