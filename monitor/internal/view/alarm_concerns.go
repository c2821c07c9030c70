package view

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// The keys of the concerns about the whole cluster.
const (
	keyNotReady  = "not ready"
	keyBlocked   = "blocked"    // worse than a verdict that is only unknown
	keyNoPrimary = "no primary" // worse than a primary that stalls
)

// Other keys are a code and a server. A server that is out of service has one of these instead of a code, because it passes
// through several faults on its way back.
const (
	keyOut      = "out"
	keyTakenOut = "taken out"
	// keyOutOfReach has told the operator that the server runs, so its death deserves another alarm.
	keyOutOfReach = "out of reach"
)

func isOutageKey(key string) bool { return key == report.OutageKey || key == keyNoPrimary }

// stallGrace lets a backup release its lock, or another replica begin to acknowledge.
const stallGrace = 5 * time.Second

// restartStallGrace applies instead during an announced restart, which disturbs the other servers too.
const restartStallGrace = 30 * time.Second

func concernKey(code, server string) string { return code + ":" + server }

// Concern has the diagnosis with which its alarm begins.
type Concern struct {
	report.Concern
	cause Diagnosis
}

// AlarmView decides what in a diagnosed view deserves an alarm, and words that alarm. It only reads the view: the timers are in
// report.Alarm.
type AlarmView struct{ *View }

// ForAlarm returns a view as lockstepctl status shows it.
func ForAlarm(v *View) AlarmView {
	status := AlarmView{new(v.WithReport())}
	if status.Health == "" {
		status.conclude()
	}
	return status
}

func (v AlarmView) diagnoser() diagnoser { return diagnoser(v) }

// otherConcerns is ListConcerns for a view without the faults of the monitors.
func (v AlarmView) otherConcerns() (out []Concern) {
	if v.lacksWriter() {
		return v.outageConcerns()
	}
	if v.Health == HealthOK || v.inTransition() {
		return nil
	}
	for _, d := range v.Diagnoses {
		if !v.isOnlyBlocker(d) {
			out = append(out, Concern{v.concernOf(d), d})
		}
	}
	if v.unprotected() {
		if certain := v.blockersWhere(func(b readiness.Blocker) bool { return !report.IsUnverifiable(b.Code) }); len(certain) > 0 {
			out = append(out, v.readinessConcern(keyBlocked, certain))
		}
		out = append(out, v.readinessConcern(keyNotReady, v.Readiness.Blockers))
	}
	if len(out) == 0 { // no warning may stay unheard
		out = append(out, Concern{report.Concern{Key: string(HealthWarning), Grace: report.WorkGrace}, v.firstDiagnosis()})
	}
	return out
}

func (v AlarmView) outageConcerns() []Concern {
	c := Concern{report.Concern{Key: report.OutageKey, Grace: v.outageGrace()}, v.firstDiagnosis()}
	if v.primaryStalls() {
		return []Concern{c}
	}
	return []Concern{c, {report.Concern{Key: keyNoPrimary, Grace: c.Grace}, c.cause}}
}

func (v AlarmView) primaryStalls() bool {
	return v.Health == HealthCritical && v.Primary != nil && !v.Operations.Failed
}

// mayBeCutOff reports whether other monitors may have the primary that this monitor lacks.
func (v AlarmView) mayBeCutOff() bool {
	return !v.Monitor.Primary || v.facts.Outage.PrimaryAlive || v.outageUnconfirmed()
}

func (v AlarmView) firstDiagnosis() Diagnosis {
	if len(v.Diagnoses) == 0 {
		return Diagnosis{Happened: "The cluster is not healthy.", Action: "Run lockstepctl explain --verbose"}
	}
	return v.Diagnoses[0]
}

// lacksWriter also covers a primary that is down and does not count as failed yet.
func (v AlarmView) lacksWriter() bool {
	downPrimary := func(s ServerView) bool { return v.isPrimary(&s) && slices.Contains(s.State, topology.LabelDown) }
	return v.Health == HealthCritical || slices.ContainsFunc(v.Servers, downPrimary)
}

func (v AlarmView) unprotected() bool { return v.Standby == nil && v.failoverBlocked() }

// inTransition reports whether the primary or the primary monitor is changing, so that the diagnoses are incomplete.
func (v AlarmView) inTransition() bool {
	return v.switchingOver() || v.Monitor.Role == election.Settling
}

func (v AlarmView) isOnlyBlocker(d Diagnosis) bool {
	if s := v.server(d.Server); v.hasFault(d.Server, d.Code) || s != nil && v.diagnoser().diagnoseServer(s).Code == d.Code {
		return false
	}
	return slices.ContainsFunc(v.Readiness.Blockers, func(b readiness.Blocker) bool { return b.Code == d.Code && b.Server == d.Server })
}

func (v AlarmView) concernOf(d Diagnosis) report.Concern {
	c := report.Concern{Key: concernKey(d.Code, d.Server), Grace: report.FaultGrace, Recurs: true}
	switch s := v.server(d.Server); {
	case report.Is(d.Code, report.NeverPlanned):
	case d.Code == evidence.CodeSuspended && v.worksOnReplica():
		c.Grace = report.WorkGrace
	case s == nil:
		if d.Code == readiness.CodePaused {
			c.Grace = report.WorkGrace
		}
	case v.isOut(s) && v.isTakenOut(s):
		c.Key, c.Follows, c.Grace = concernKey(keyTakenOut, s.Name), []string{concernKey(keyOut, s.Name)}, v.graceOf(s)
	case v.isOut(s) && s.outOfReach():
		c.Key, c.Follows, c.Grace = concernKey(keyOutOfReach, s.Name), []string{concernKey(keyOut, s.Name)}, v.graceOf(s)
	case v.isOut(s):
		c.Key, c.Grace = concernKey(keyOut, s.Name), v.graceOf(s)
	case !v.hasFault(d.Server, d.Code): // it lags or is drained
		c.Follows = []string{concernKey(keyOut, s.Name), concernKey(keyTakenOut, s.Name), concernKey(keyOutOfReach, s.Name)}
		c.Grace, c.Recurs = report.WorkGrace, false
		if s.troubles().Has(replica.Drained) && s.facts.Filter == "" && s.Unfit == "" {
			c.Grace = report.HarmlessWorkGrace
		}
	}
	return c
}

// isOut reports whether a server other than the primary does not work as a replica.
func (v AlarmView) isOut(s *ServerView) bool {
	if v.isPrimary(s) {
		return false
	}
	return s.silent() || s.detached() || v.keptOut(s.Name) || v.isTakenOut(s)
}

// isTakenOut reports whether an operator or an operation has taken a server out of service until further notice.
func (v AlarmView) isTakenOut(s *ServerView) bool {
	rebuilding := replica.FromLabels(s.State).Has(replica.Rebuilding) && !v.hasFault(s.Name, codeRebuildUnfinished)
	return rebuilding || slices.Contains(s.State, topology.LabelMaintenance)
}

// graceOf is how long a server may be out of service, if a failover does not need it.
func (v AlarmView) graceOf(s *ServerView) time.Duration {
	switch {
	case v.isTakenOut(s):
		return report.HarmlessWorkGrace
	case s.Restarting, s.isBeingAdded(), v.Operations.Paused != "", slices.Contains(s.State, topology.LabelBackup):
		return report.WorkGrace
	}
	return report.FaultGrace
}

// worksOnReplica reports whether planned work explains why the primary confirms commits alone.
func (v AlarmView) worksOnReplica() bool {
	partner := v.server(v.Operations.Partner)
	return partner != nil && v.graceOf(partner) > report.FaultGrace
}

func (s *ServerView) isBeingAdded() bool { return s.facts.Barred.Code == string(members.Joining) }

// readinessConcern has the longer grace if planned work explains every blocker.
func (v AlarmView) readinessConcern(key string, blockers []readiness.Blocker) Concern {
	blocker, grace := blockers[0], report.WorkGrace
	if i := slices.IndexFunc(blockers, v.isUnplanned); i >= 0 {
		blocker, grace = blockers[i], report.FaultGrace
	}
	cause := v.diagnoser().diagnoseBlocker(blocker)
	if i := slices.IndexFunc(v.Diagnoses, func(d Diagnosis) bool {
		return FaultView{Code: d.Code, Server: d.Server}.restatedBy(blocker) || v.diagnoser().leadsTo(v.server(d.Server), blocker)
	}); i >= 0 {
		cause = v.Diagnoses[i]
	}
	return Concern{report.Concern{Key: key, Grace: grace}, cause}
}

func (v AlarmView) isUnplanned(b readiness.Blocker) bool {
	if v.Operations.Paused != "" || report.Is(b.Code, report.Routine) || b.Code == readiness.CodeNotChecked {
		return false
	}
	if b.Code == evidence.CodeSuspended {
		return !v.worksOnReplica()
	}
	return !slices.ContainsFunc(v.Servers, func(s ServerView) bool {
		return v.graceOf(&s) > report.FaultGrace && (b.Server == s.Name || v.diagnoser().leadsTo(&s, b))
	})
}

// outageGrace is that of the event outage, or less if no failover will help a primary that blocks writes.
func (v AlarmView) outageGrace() time.Duration {
	o := &v.Operations
	gated := o.Paused != "" || o.Blocked != "" || v.Holder == HolderCannotFailOver
	switch {
	case v.Monitor.Primary && v.isolated() && v.facts.Supply.Unheard != "": // no failover on this side can end that
		return time.Duration(v.Monitor.Timing.IntervalMS) * time.Millisecond
	case v.mayBeCutOff():
	case v.Drain != nil, o.Failed && o.Running == nil && gated, v.primaryStalls() && v.facts.Supply.Unheard != "":
		return time.Duration(v.Monitor.Timing.IntervalMS) * time.Millisecond
	case v.primaryStalls() && o.Running == nil:
		if slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.Restarting }) {
			return restartStallGrace
		}
		return stallGrace
	}
	return v.takeoverTime()
}

func (v AlarmView) takeoverTime() time.Duration {
	t := v.Monitor.Timing
	return report.TakeoverTime(t.FailoverWorstMS, t.SilentAfterMS, t.SettleMS)
}

// OwnConcerns selects what a secondary has to report itself. overdue is set if the primary monitor's alarm is due and not stored,
// and afterOutage if this monitor has yet to say what has become of an outage.
func (v AlarmView) OwnConcerns(all []Concern, overdue, afterOutage bool) (own []Concern) {
	leaderless := v.Holder == HolderNone || v.Holder == HolderUnknown
	for _, c := range all {
		if report.Is(c.cause.Code, report.OfMonitors) {
			if v.reportsAsSecondary(c, leaderless) {
				own = append(own, c)
			}
			continue
		}
		if isOutageKey(c.Key) && leaderless && overdue {
			c.Grace = time.Duration(v.Monitor.Timing.IntervalMS) * time.Millisecond
		}
		if afterOutage || leaderless && !v.followsFromLostPath(c) || v.escapesPrimaryMonitor(c) {
			own = append(own, c)
		}
	}
	return own
}

// followsFromLostPath reports whether a secondary has a concern only because it cannot reach some servers, while another monitor
// publishes the primary. That monitor reports the broken path, or the server if it is really down.
func (v AlarmView) followsFromLostPath(c Concern) bool {
	switch d := c.cause; {
	case v.unverifiedHolder() == "", isOutageKey(c.Key):
		return false
	case c.Key == keyNotReady, c.Key == keyBlocked:
		return len(v.blockersWhere(v.blocksForLostPath)) == len(v.Readiness.Blockers)
	default:
		return d.Code == codeDown || d.Code == report.CodeNoPath
	}
}

func (v AlarmView) blocksForLostPath(b readiness.Blocker) bool {
	// A replica that this monitor cannot probe looks like an unknown client of the primary.
	if slices.Contains([]string{readiness.CodeNoHolder, report.CodeNoPath, "unknown_acknowledger"}, b.Code) || followsFromSilence(b) {
		return true
	}
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.silent() && v.diagnoser().leadsTo(&s, b) })
}

// escapesPrimaryMonitor reports whether only this monitor has a concern, such as the expiry of its own certificate.
func (v AlarmView) escapesPrimaryMonitor(c Concern) bool {
	d, r := c.cause, v.reported
	switch {
	case isOutageKey(c.Key):
		return !v.outageReported()
	case r == nil, r.Shortened, c.Key == keyNotReady, c.Key == keyBlocked, !v.hasFault(d.Server, d.Code):
		return false
	}
	return !slices.ContainsFunc(slices.Concat(r.Faults, r.Blockers), func(p report.Problem) bool {
		return p.Code == d.Code || d.Server != "" && p.Server == d.Server
	})
}

// SituationOf is the input of an alarm's timers.
func (v AlarmView) SituationOf(concerns []Concern) report.Situation {
	s := report.Situation{Hides: v.hidesConcern}
	for _, c := range concerns {
		s.Concerns = append(s.Concerns, c.Concern)
	}
	return s
}

// hidesConcern reports whether the view would not list a concern even if it lasted.
func (v AlarmView) hidesConcern(key string) bool {
	if isOutageKey(key) {
		return false
	}
	code, server, _ := strings.Cut(key, ":")
	s := v.server(server)
	return v.lacksWriter() || v.inTransition() || s != nil && code != keyOut && v.isOut(s)
}

// NextMessage returns the message that is due, and notes it in the alarm.
func (v AlarmView) NextMessage(alarm *report.Alarm, concerns []Concern) (m report.Message, due bool) {
	i, reminds := alarm.News(), false
	if i < 0 {
		i, reminds = alarm.Reminder(v.TakenAt), true
	}
	switch in := alarm.Incident; {
	case i >= 0:
		cause := concerns[i].cause
		text, summary := v.alarmText(cause, reminds), v.alarmSummary(cause, reminds)
		if in.Outage && !v.lacksWriter() && v.Primary != nil {
			text, summary = "There is a working primary again. "+text, "The outage is over. "+summary
		}
		alarm.Raise(v.TakenAt, report.Problem{Code: cause.Code, Server: cause.Server, Text: cause.Happened})
		return report.Message{Code: cause.Code, Server: cause.Server, Text: text, Summary: summary}, true
	case alarm.Over() && v.Health == HealthOK && !v.inTransition():
		alarm.Incident = report.Incident{}
		text, summary := v.allClearText(in, ""), v.allClearSummary(in)
		return report.Message{AllClear: true, Code: in.Code, Server: in.Server, Text: text, Summary: summary}, true
	}
	return v.allClearBesideMonitors(alarm, concerns)
}
