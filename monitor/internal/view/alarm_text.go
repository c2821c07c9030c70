package view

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

// alarmText has a headline, and a paragraph for each problem, beginning with the cause.
func (v AlarmView) alarmText(cause Diagnosis, reminds bool) string {
	paragraphs := []string{v.alarmHeadline()}
	if v.mayHaveMissedPause() {
		paragraphs = append(paragraphs, "If an operator has stopped the servers on purpose, as for a restore, do not start them.")
	}
	if reminds {
		paragraphs[0] += " This is the daily reminder."
	}
	all := v.causeFirst(cause)
	for _, p := range v.foldForAlarm(all[:min(len(all), maxDiagnoses)]) {
		paragraphs = append(paragraphs, paragraphText(p))
	}
	if len(all) > maxDiagnoses {
		paragraphs = append(paragraphs, fmt.Sprintf("lockstepctl explain shows %d more.", len(all)-maxDiagnoses))
	}
	if slices.ContainsFunc(all, v.mayUndoWork) {
		paragraphs = append(paragraphs, sentences(v.pauseReminder(), workAdvice))
	}
	return strings.Join(paragraphs, "\n\n")
}

// mayHaveMissedPause reports whether an operator may have paused Lockstep just before the servers stopped.
func (v AlarmView) mayHaveMissedPause() bool {
	return v.hasFault("", CodeTooFewServers) && v.Operations.Paused == "" && !slices.ContainsFunc(v.Servers, ServerView.outOfReach)
}

// causeFirst prefers the view's own diagnosis of the cause, which may state the consequence.
func (v AlarmView) causeFirst(cause Diagnosis) []Diagnosis {
	others := slices.Clone(v.Diagnoses)
	if i := slices.IndexFunc(others, func(d Diagnosis) bool { return d.Code == cause.Code && d.Happened == cause.Happened }); i >= 0 {
		cause = others[i]
		others = slices.Delete(others, i, i+1)
	}
	return append([]Diagnosis{cause}, others...)
}

// foldForAlarm leaves out the remedies that could spoil planned work.
func (v AlarmView) foldForAlarm(all []Diagnosis) []report.Paragraph {
	told := make([]report.Diagnosis, len(all))
	for i, d := range all {
		told[i] = report.Diagnosis{Code: d.Code, Server: d.Server, Happened: d.Happened, Means: d.Means}
		if !v.mayUndoWork(d) {
			told[i].Action, told[i].Command = d.Action, d.Command
		}
	}
	if v.Primary == nil {
		return report.Fold(told, "")
	}
	return report.Fold(told, v.Primary.Name)
}

// paragraphText has a line for each cause, for the consequence and for each step. Commands are indented.
func paragraphText(p report.Paragraph) string {
	lines := slices.Clone(p.Happened)
	if len(p.Means) > 0 {
		lines = append(lines, sentences(p.Means...))
	}
	for _, step := range p.Steps {
		lines = append(lines, step.Text)
		for _, command := range step.Commands {
			lines = append(lines, "    "+command)
		}
	}
	return strings.Join(lines, "\n")
}

func (v AlarmView) pauseReminder() string {
	if v.Operations.Paused == "" {
		return ""
	}
	return "An operator has paused Lockstep, and may be working on the servers."
}

// mayUndoWork reports whether a remedy could spoil planned work, of which the reader of an alarm may know nothing.
func (v AlarmView) mayUndoWork(d Diagnosis) bool {
	s := v.server(d.Server)
	return v.Operations.Paused != "" || s != nil && v.isTakenOut(s) && !report.Is(d.Code, report.NeverPlanned)
}

func (v AlarmView) alarmHeadline() string {
	switch {
	case v.lacksAllReplicas():
		return "Applications cannot write: the primary has no replica left."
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

// allClearText begins with the warning that remains, if there is one.
func (v AlarmView) allClearText(in report.Incident, remains string) string {
	state := "It is a standby, and needs no primary."
	if v.Primary != nil {
		state = "The primary is " + v.Primary.Name + "."
	}
	if v.Readiness.Ready {
		state += " A failover is possible."
	}
	headline := "The cluster is healthy."
	if remains != "" {
		headline = "The servers are healthy. " + remains
	}
	return fmt.Sprintf("%s\n\n%s\n\nThis ends the alarm of %s: %s",
		headline, state, in.At.UTC().Format(time.DateTime+" MST"), in.Happened)
}
