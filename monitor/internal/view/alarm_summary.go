package view

import (
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// alarmSummary is the subject of an alarm. The cause comes last, because a long subject is cut.
func (v AlarmView) alarmSummary(cause Diagnosis, reminds bool) string {
	summary := v.gravity() + ": " + v.asClause(cause.Happened)
	if reminds {
		return "Daily reminder. " + summary
	}
	return summary
}

func (v AlarmView) allClearSummary(in report.Incident) string {
	return "Resolved: " + v.asClause(in.Happened)
}

// gravity is alarmHeadline in a few words.
func (v AlarmView) gravity() string {
	switch {
	case v.lacksAllReplicas():
		return "No writes"
	case v.lacksWriter() && v.mayBeCutOff():
		return v.Monitor.Name + " sees no working primary"
	case v.lacksWriter():
		return "No writes"
	case v.unprotected() && v.Readiness.State == readiness.Unknown:
		return "Failover readiness unknown"
	case v.unprotected():
		return "Not ready for a failover"
	}
	return "Needs attention"
}

// asClause undoes diagnoser.sentence. A name keeps its capital.
func (v AlarmView) asClause(sentence string) string {
	text := strings.TrimSuffix(sentence, ".")
	word, _, _ := strings.Cut(text, " ")
	if word == "" || v.server(word) != nil {
		return text
	}
	if lower := strings.ToLower(text[:1]) + text[1:]; v.diagnoser().capital(lower) == text {
		return lower
	}
	return text
}
