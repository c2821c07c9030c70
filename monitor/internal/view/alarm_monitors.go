package view

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

// A fault of the monitors (report.OfMonitors) can last for months. Other problems therefore get their alarms and all-clears as if
// that fault were not there.

// ApartFromMonitors returns a concluded view without the faults of the monitors, and a sentence about those; "" if there are none.
func ApartFromMonitors(v *View) (rest *View, remains string) {
	ofMonitors := func(f FaultView) bool { return report.Is(f.Code, report.OfMonitors) }
	first := slices.IndexFunc(v.Faults, ofMonitors)
	if first < 0 {
		return v, ""
	}
	rest = new(*v)
	rest.Faults = slices.DeleteFunc(slices.Clone(v.Faults), ofMonitors)
	rest.conclude()
	if n := len(v.Faults) - len(rest.Faults); n > 1 {
		return rest, fmt.Sprintf("%d warnings remain, which lockstepctl explain shows. The first: %s.", n, v.Faults[first].Text)
	}
	return rest, "One warning remains: " + v.Faults[first].Text + "."
}

// ListConcerns returns what keeps a concluded view from being OK, from the most to the least urgent kind.
func (v AlarmView) ListConcerns() []Concern {
	rest, _ := ApartFromMonitors(v.View)
	out := AlarmView{rest}.otherConcerns()
	if v.lacksWriter() || v.inTransition() {
		return out
	}
	out = append(out, v.daemonConcerns()...)
	if i := slices.IndexFunc(v.Diagnoses, func(d Diagnosis) bool { return d.Code == report.CodeLastMonitor }); i >= 0 {
		out = append(out, Concern{report.Concern{Key: report.LastMonitorKey}, v.Diagnoses[i]}) // the fault has had its grace
	}
	return out
}

// allClearBesideMonitors ends an alarm while faults of the monitors remain, and keeps their all-clear owed if they were reported.
func (v AlarmView) allClearBesideMonitors(alarm *report.Alarm, concerns []Concern) (m report.Message, due bool) {
	in := alarm.Incident
	if !in.CauseEnded() || len(v.faultsWith(in.Code)) > 0 || v.inTransition() {
		return m, false
	}
	rest, remains := ApartFromMonitors(v.View)
	if remains == "" || rest.Health != HealthOK {
		return m, false
	}
	alarm.Incident = report.Incident{}
	if i := slices.IndexFunc(concerns, func(c Concern) bool { return slices.Contains(in.Told, c.Key) }); i >= 0 {
		d := concerns[i].cause
		alarm.Incident = report.Incident{Told: in.Told, At: v.TakenAt, Code: d.Code, Happened: d.Happened}
	}
	return report.Message{AllClear: true, Code: in.Code, Server: in.Server, Summary: v.allClearSummary(in),
		Text: v.allClearText(in, remains)}, true
}
