package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

// The fault last_monitor gets one alarm and no reminder, and can last for months. Other problems therefore get their alarms and
// all-clears as if that fault were not there.

// ApartFromSpares returns a concluded view without the fault last_monitor, and a sentence about that fault; "" if there is none.
func ApartFromSpares(v *View) (rest *View, remains string) {
	found := v.faultsWith(report.CodeLastMonitor)
	if len(found) == 0 {
		return v, ""
	}
	rest = new(*v)
	rest.Faults = slices.DeleteFunc(slices.Clone(v.Faults), func(f FaultView) bool { return f.Code == report.CodeLastMonitor })
	rest.conclude()
	return rest, "One warning remains: " + found[0].Text + "."
}

// ListConcerns returns what keeps a concluded view from being OK.
func (v AlarmView) ListConcerns() []Concern {
	rest, _ := ApartFromSpares(v.View)
	out := AlarmView{rest}.otherConcerns()
	if d, found := v.sparesDiagnosis(); found && !v.lacksWriter() && !v.inTransition() {
		out = append(out, Concern{report.Concern{Key: report.LastMonitorKey}, d}) // the fault has had its grace
	}
	return out
}

func (v AlarmView) sparesDiagnosis() (d Diagnosis, found bool) {
	if i := slices.IndexFunc(v.Diagnoses, func(d Diagnosis) bool { return d.Code == report.CodeLastMonitor }); i >= 0 {
		return v.Diagnoses[i], true
	}
	return d, false
}

// allClearBesideSpares ends the alarm of other problems while the fault last_monitor remains, and keeps that fault's all-clear owed.
func (v AlarmView) allClearBesideSpares(alarm *report.Alarm) (m report.Message, due bool) {
	in := alarm.Incident
	d, found := v.sparesDiagnosis()
	others := slices.ContainsFunc(in.Told, func(key string) bool { return key != report.LastMonitorKey })
	if !found || !in.Open() || in.Code == report.CodeLastMonitor || others || v.inTransition() {
		return m, false
	}
	rest, remains := ApartFromSpares(v.View)
	if rest.Health != HealthOK {
		return m, false
	}
	if alarm.Incident = (report.Incident{}); len(in.Told) > 0 {
		alarm.Raise(v.TakenAt, report.Problem{Code: d.Code, Text: d.Happened})
	}
	return report.Message{AllClear: true, Code: in.Code, Server: in.Server, Summary: v.allClearSummary(in),
		Text: v.allClearText(in, remains)}, true
}
