package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// maxDiagnoses keeps an alarm readable, and within the limits of an environment variable.
const maxDiagnoses = 8

const workAdvice = "If this work is still going on, let it finish. Otherwise run lockstepctl explain, which names the next step."

// alarmText has a headline, and a paragraph for each diagnosis, beginning with the cause.
func (v alarmView) alarmText(cause Diagnosis, reminds bool) string {
	paragraphs := []string{v.alarmHeadline()}
	if v.hasFault("", codeTooFewServers) && v.Operations.Paused == "" { // it may have missed a pause just before the servers stopped
		paragraphs = append(paragraphs, "If an operator has stopped the servers on purpose, as for a restore, do not start them.")
	}
	if reminds {
		paragraphs[0] += " This is the daily reminder."
	}
	all := append([]Diagnosis{cause}, slices.DeleteFunc(slices.Clone(v.Diagnoses), cause.readsLike)...)
	for _, d := range all[:min(len(all), maxDiagnoses)] {
		if v.mayUndoWork(d) {
			d.Action, d.Command = "", ""
		}
		paragraphs = append(paragraphs, d.String())
	}
	if len(all) > maxDiagnoses {
		paragraphs = append(paragraphs, fmt.Sprintf("lockstepctl explain shows %d more.", len(all)-maxDiagnoses))
	}
	if slices.ContainsFunc(all, v.mayUndoWork) {
		paragraphs = append(paragraphs, sentences(v.pauseReminder(), workAdvice))
	}
	return strings.Join(paragraphs, "\n\n")
}

func (v alarmView) pauseReminder() string {
	if v.Operations.Paused == "" {
		return ""
	}
	return "An operator has paused Lockstep, and may be working on the servers."
}

// mayUndoWork reports whether a remedy could spoil planned work, of which the reader of an alarm may know nothing.
func (v alarmView) mayUndoWork(d Diagnosis) bool {
	s := v.server(d.Server)
	return v.Operations.Paused != "" || s != nil && v.isTakenOut(s) && !report.Is(d.Code, report.NeverPlanned)
}

func (v alarmView) alarmHeadline() string {
	switch {
	case v.lacksWriter() && v.mayBeCutOff():
		return "The monitor " + v.Monitor.Name + " sees no working primary."
	case v.lacksWriter():
		return "The cluster takes no writes."
	case v.unprotected() && v.Readiness.State == readiness.Unknown:
		return "It is not known whether a failover is possible."
	case v.unprotected() && slices.ContainsFunc(v.Readiness.Blockers, v.isUnplanned):
		return "The cluster is not ready for a failover."
	case v.unprotected():
		return "No failover is possible."
	}
	return "The cluster needs attention."
}

func (v alarmView) allClearText(in report.Incident) string {
	state := "It is a standby, and needs no primary."
	if v.Primary != nil {
		state = "The primary is " + v.Primary.Name + "."
	}
	if v.Readiness.Ready {
		state += " A failover is possible."
	}
	return fmt.Sprintf("The cluster is healthy.\n\n%s\n\nThis ends the alarm of %s: %s",
		state, in.At.UTC().Format(time.DateTime+" MST"), in.Happened)
}
