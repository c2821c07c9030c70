package monitor

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/act"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// barredFor is how long a primary must have kept new clients out before its replacement is offered. That is several times as long
// as the fault of one slow login stays, and shorter than the grace of an alarm.
const barredFor = report.FaultGrace / 2

// barring is a time in which a primary has kept new clients out without a break.
type barring struct {
	server string
	since  time.Duration
}

// mayPass takes in a view, and reports whether waiting may still end what keeps clients from its primary.
func (b *barring) mayPass(v *View, now time.Duration) bool {
	if v.Primary == nil || !slices.ContainsFunc(v.Faults, func(f FaultView) bool { return f.Server == v.Primary.Name && barsClients(f) }) {
		*b = barring{}
		return false
	}
	if b.server != v.Primary.Name {
		*b = barring{v.Primary.Name, now}
	}
	return now-b.since < barredFor
}

func barsClients(f FaultView) bool { return report.Lookup(f.Code).Effect == report.BarsClients }

// completeRemedies adds to the manual steps of each fault and blocker the operation that the catalog offers and the planner accepts.
// findings are the faults as their checks have reported them, and mayPass is the result of barring.mayPass.
func completeRemedies(v *View, a act.Adviser, findings []snapshot.Fault, mayPass bool) {
	for i, f := range v.Faults {
		remedy, offered := a.Advise(withCases(v, f, findings, mayPass))
		if offered && !report.Lookup(f.Code).IsCommand(remedy, f.Server) { // a diagnosis says where to run a single command
			remedy += view.Where(v)
		}
		v.Faults[i].Remedy = remedy
	}
	for i, b := range v.Readiness.Blockers {
		problem := withCases(v, FaultView(b), findings, mayPass)
		if b.Server == "" && awaitsFailover(v) {
			problem.Case |= report.FailoverRefused
		}
		v.Readiness.Blockers[i].Remedy, _ = a.Advise(problem)
	}
	for i := range v.Servers {
		if s := &v.Servers[i]; !v.Operations.AutoRejoin && v.Primary != nil && !view.IsPrimary(v, s) && view.Detached(s) {
			if remedy, offered := a.Advise(snapshot.Fault{Code: snapshot.CodeNotJoined, Server: s.Name}); !offered {
				view.FactsOfServer(s).InsteadOfRejoin = remedy
			}
		}
	}
}

// awaitsFailover reports whether the failure of the primary is confirmed, and a monitor could carry out a forced failover.
func awaitsFailover(v *View) bool {
	return v.Operations.Failed && !view.FactsOf(v).Outage.TooEarly && v.Holder != HolderNone
}

// withCases returns a problem with the circumstances that its check and the view know.
func withCases(v *View, f FaultView, findings []snapshot.Fault, mayPass bool) snapshot.Fault {
	problem := findingOf(f)
	if i := slices.IndexFunc(findings, func(found snapshot.Fault) bool { return faultView(found) == f }); i >= 0 {
		problem = findings[i]
	}
	if takesCommands(v) {
		problem.Case |= report.Commandable
	}
	if mayPass && barsClients(f) {
		problem.Case |= report.Recent
	}
	if view.NeedsRebuild(v, f.Server) {
		problem.Case |= report.DataFault
	}
	return problem
}

func findingOf(f FaultView) snapshot.Fault {
	return snapshot.Fault{Code: f.Code, Server: f.Server, Text: f.Text, Remedy: f.Remedy}
}

func faultView(f snapshot.Fault) FaultView {
	return FaultView{Code: f.Code, Server: f.Server, Text: f.Text, Remedy: f.Remedy}
}

// takesCommands reports whether there is a primary monitor that can run operations.
func takesCommands(v *View) bool {
	return slices.ContainsFunc(v.Monitors, func(p PeerView) bool { return p.Primary && p.Operates })
}

// placeGrants says where the statements belong that give the monitor's account what it
// lacks: on the primary, from where they reach the others. Where only a replica lacks it,
// they belong there, and not into its binary log: with transactions of its own it could not
// replicate any more. What is said can be pasted as it is.
func placeGrants(faults []FaultView, servers []topology.Server, primary int) {
	lacks := func(f FaultView) bool {
		return f.Code == topology.CodeMissingPrivilege || f.Code == topology.CodeCannotOperate
	}
	if writable := func(s topology.Server) bool { return s.Writable() }; primary < 0 {
		primary = slices.IndexFunc(servers, writable) // without the privileges none may be chosen
		if primary >= 0 && slices.ContainsFunc(servers[primary+1:], writable) {
			primary = -1
		}
	}
	name := ""
	if primary >= 0 {
		name = servers[primary].Name
	}
	onPrimary := slices.IndexFunc(faults, func(f FaultView) bool { return lacks(f) && f.Server == name })
	statements := ""
	if onPrimary >= 0 {
		statements = faults[onPrimary].Remedy
	}
	for i := range faults {
		f := &faults[i]
		switch at := snapshot.Index(servers, f.Server); {
		case !lacks(*f) || f.Remedy == "" || at < 0:
		case f.Server == name, f.Remedy == statements: // status may show only the fault of a replica
			f.Remedy += fmt.Sprintf("; -- on %s, the primary: it reaches the others by replication", name)
		default:
			f.Remedy = accounts.Unlogged(f.Remedy, &servers[at])
		}
	}
}
