package view

import (
	"errors"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

const codeReportUnreadable = "report_unreadable"

// ErrNoLeader is why a secondary that sees no primary monitor has no report.
var ErrNoLeader = errors.New("it does not see which monitor holds the majority of the locks")

// ReportView says whether a secondary's view includes what the primary monitor knows.
type ReportView struct {
	// Monitor is the name of the primary monitor; "" if that is unknown.
	Monitor string `json:"monitor"`
	Known   bool   `json:"known"`
	// Recent is true if this monitor has seen the primary monitor lead so briefly that it may still refuse operations.
	Recent bool `json:"recent,omitempty"`
	// Reason says what is missing, and why; "" if nothing is.
	Reason string `json:"reason,omitempty"`
}

// Received is the primary monitor's report in a secondary's view, or why there is none.
type Received struct {
	Report *report.Report
	Err    error
	Until  time.Duration
	Recent bool
}

// WithReport returns the view that the HTTP API and the metrics show. In a secondary it adds the primary monitor's faults,
// blockers, running operations and diagnosis of an outage. They are a few seconds old: display them, and do not act on them.
func (v View) WithReport() View {
	r, err := v.facts.Received.Report, v.facts.Received.Err
	if r == nil && err == nil {
		return v
	}
	if r != nil && r.HasFindings() && v.Primary != nil && r.Primary != v.Primary.Name { // the primary lock travels faster
		err = report.ErrUnread
	}
	v.facts.Received, v.Report = Received{}, &ReportView{Monitor: v.holderName(), Known: err == nil, Recent: v.facts.Received.Recent}
	if err != nil {
		v.lackReport(err)
	} else {
		v.reported = r
		v.addReportedProblems(r)
		v.addReportedOperations(r)
		v.Report.Recent = v.Report.Recent && v.Operations.Running == nil // only a settled monitor operates
	}
	if v.Report.Reason != "" {
		v.Notes = append(slices.Clip(v.Notes), v.Report.Reason)
	}
	if v.Outage != nil || v.gap.open {
		v.Readiness = v.Readiness.Without(readiness.CodeOutage) // its remedy may change
	}
	v.conclude()
	return v
}

// lackReport says why the view is incomplete. That is a fault only if the primary monitor has something to tell, which
// may be that it cannot fail over.
func (v *View) lackReport(err error) {
	v.Report.Reason = "this monitor cannot show the faults and operations of the primary monitor: " + err.Error()
	if !errors.Is(err, report.ErrAbsent) && !errors.Is(err, report.ErrUnread) && !errors.Is(err, ErrNoLeader) {
		v.Report.Reason = "the report of the primary monitor " + v.Report.Monitor + " cannot be read: " + err.Error()
		f := FaultView{Code: codeReportUnreadable, Text: v.Report.Reason, Remedy: "run lockstepctl explain" + v.where()}
		v.Faults = append(slices.Clip(v.Faults), f)
		v.Readiness = v.Readiness.With(readiness.Blocker{Code: f.Code, Text: f.Text, Remedy: f.Remedy})
	}
}

// addReportedProblems prefers this monitor's own finding of a problem, which is newer and has the full text.
func (v *View) addReportedProblems(r *report.Report) {
	var faults []FaultView
	for _, p := range r.Faults {
		if !v.hasFault(p.Server, p.Code) {
			faults = append(faults, FaultView{Code: p.Code, Server: p.Server, Text: p.Text, Remedy: p.Remedy})
		}
	}
	v.Faults = append(slices.Clip(v.Faults), faults...)
	own := v.Readiness.Blockers
	for _, p := range r.Blockers {
		if !slices.ContainsFunc(own, func(b readiness.Blocker) bool { return b.Code == p.Code && b.Server == p.Server }) {
			v.Readiness = v.Readiness.With(readiness.Blocker{Code: p.Code, Server: p.Server, Text: p.Text, Remedy: p.Remedy})
		}
	}
	if r.Shortened {
		v.Report.Reason = "the primary monitor " + v.Report.Monitor + " knows more than fits into its report: run lockstepctl explain there"
	}
}

func (v *View) addReportedOperations(r *report.Report) {
	o := &v.Operations
	if run := r.Running; run.Kind != "" {
		o.Running = &RunningView{ID: run.ID, Kind: operation.Kind(run.Kind), From: run.From, To: run.To,
			Step: run.Step, Detail: run.Detail, Remedy: run.Remedy}
	}
	if r.Outage.Failed {
		o.Failed, o.Pending = true, r.Outage.Pending
	}
	o.Joining, o.Rebuilding = append([]string{}, r.Joining...), slices.Clone(o.Rebuilding)
	for _, p := range r.Rebuilds {
		if i := slices.IndexFunc(o.Rebuilding, func(b RebuildView) bool { return b.Server == p.Server }); i >= 0 {
			b := &o.Rebuilding[i]
			b.Running, b.Step, b.Doing, b.Percent, b.ElapsedMS = true, p.Step, p.Doing, ClonePointer(p.Percent), p.ElapsedMS
		}
	}
}
