package view

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// NextFailoverUnknown is NextFailoverText of a monitor that has no verdict to rely on.
const NextFailoverUnknown = "It is not known whether the cluster can fail over again. Run lockstepctl explain."

// NextFailoverText says whether the cluster can fail over again, and what prevents that. The view must have been taken
// after the last failover ended.
func (v AlarmView) NextFailoverText() string {
	var causes []Diagnosis
	headline := "The cluster is not ready to fail over again:"
	switch {
	case !v.Monitor.Primary: // it may not have read what the failover has stored
		return NextFailoverUnknown
	case v.lacksWriter():
		headline, causes = v.alarmHeadline(), []Diagnosis{v.firstDiagnosis()}
	case v.Readiness.Ready:
		return "The cluster is ready to fail over again."
	case v.Readiness.State != readiness.NotReady:
		return NextFailoverUnknown
	default:
		causes = v.blockingDiagnoses()
	}
	if len(causes) == 0 {
		return "The cluster is not ready to fail over again. Run lockstepctl explain."
	}
	lines := []string{headline}
	for _, p := range v.foldForAlarm(causes[:min(len(causes), maxDiagnoses)]) {
		lines = append(lines, paragraphText(p))
	}
	if slices.ContainsFunc(causes, v.mayUndoWork) { // their remedies were left out
		lines = append(lines, "Run lockstepctl explain for the next step.")
	}
	return strings.Join(lines, "\n")
}

// blockingDiagnoses are the causes that are to blame for a blocker, without their consequences.
func (v AlarmView) blockingDiagnoses() (out []Diagnosis) {
	for _, d := range v.Diagnoses {
		if d.outlook != "" {
			d.Means = ""
			out = append(out, d)
		}
	}
	return out
}
