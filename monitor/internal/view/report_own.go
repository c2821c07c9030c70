package view

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

// OwnReport is what a primary monitor with this view tells the others.
func OwnReport(v *View) report.Report {
	o := &v.Operations
	r := report.Report{Joining: o.Joining, Leader: v.facts.Leader}
	if v.Primary != nil {
		r.Primary = v.Primary.Name
	}
	var explained []FaultView
	if v.critical() && !v.switchingOver() {
		var d Diagnosis
		d, explained = diagnoser{v}.outageCause()
		r.Outage = report.Outage{Problem: report.Problem{Code: d.Code, Server: d.Server, Text: d.Happened, Remedy: d.Action},
			Means: d.Means, Command: d.Command, Passes: d.passes, Isolated: v.stop() == isolated, Failed: o.Failed, Pending: o.Pending}
	}
	if run := o.Running; run != nil {
		r.Running = report.Running{ID: run.ID, Kind: string(run.Kind), From: run.From, To: run.To,
			Step: run.Step, Detail: run.Detail, Remedy: run.Remedy}
	}
	rank := func(f FaultView) int {
		return slices.Index([]bool{slices.Contains(explained, f), f.blocksWritesOn(r.Primary),
			f.effect() == report.KeepsOut, true}, true)
	}
	for _, f := range slices.SortedStableFunc(slices.Values(v.Faults), func(a, b FaultView) int { return cmp.Compare(rank(a), rank(b)) }) {
		r.Faults = append(r.Faults,
			report.Problem{Code: f.Code, Server: f.Server, Text: f.Text, Remedy: f.Remedy, Explained: slices.Contains(explained, f)})
	}
	for _, b := range v.Readiness.Blockers {
		if report.Is(b.Code, report.Local) {
			continue
		}
		r.Blockers = append(r.Blockers, report.Problem{Code: b.Code, Server: b.Server, Text: b.Text, Remedy: b.Remedy})
	}
	for _, b := range o.Rebuilding {
		if b.Running { // without Text, which is the output of another program
			r.Rebuilds = append(r.Rebuilds,
				report.Rebuild{Server: b.Server, Step: b.Step, Doing: b.Doing, Percent: b.Percent, ElapsedMS: b.ElapsedMS})
		}
	}
	return r
}
