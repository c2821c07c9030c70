package view

import (
	"cmp"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// DateOutage carries the beginning of an outage from view to view. failedAt is zero unless the primary has failed.
func DateOutage(v *View, previous *View, now, failedAt time.Duration) {
	switch {
	case HealthOf(*v) != HealthCritical && !v.gap.open: // if a switchover goes wrong, the outage includes its pause
		v.facts.Outage = OutageFacts{Since: v.TakenAt.Add(v.facts.Deadline - now)}
	case previous.Tick == 0:
		v.facts.Outage = OutageFacts{Since: v.TakenAt, Ongoing: true, FromStart: true}
	case previous.facts.Outage.Ongoing:
		v.facts.Outage = OutageFacts{Since: previous.facts.Outage.Since, Ongoing: true, FromStart: previous.facts.Outage.FromStart}
	case v.isolated():
		v.facts.Outage = OutageFacts{Since: v.TakenAt.Add(v.facts.HeldFrom - now), Ongoing: true}
	default:
		v.facts.Outage = OutageFacts{Since: v.TakenAt.Add(cmp.Or(failedAt, now) - now), Ongoing: true}
	}
}

// TrackSwitchover carries a switchover from view to view. limit is switchover_timeout.
func TrackSwitchover(v *View, previous *View, now, limit time.Duration) {
	g, t := previous.gap, v.Monitor.Timing
	tick := time.Duration(t.IntervalMS+t.TimeoutMS) * time.Millisecond
	if from := switchingFrom(v); from != "" {
		g.from, g.seenAt = from, now
	}
	// The next primary may be published a tick after the switchover has ceased to show.
	if g.from == "" || now-g.seenAt >= tick {
		return
	}
	v.gap = plannedGap{from: g.from, seenAt: g.seenAt}
	// A switchover that is to end an outage, or that has gone wrong once, excuses nothing.
	if v.Primary != nil || previous.facts.Outage.Ongoing && !g.open {
		return
	}
	if v.gap.overdueAt = g.overdueAt; !g.open {
		v.gap.overdueAt = now + limit
	}
	v.gap.closesAt = min(v.gap.overdueAt, now+time.Duration(t.LeaseMS)*time.Millisecond)
	from := v.server(g.from)
	v.gap.open = now < v.gap.overdueAt && from != nil && from.Evidence == topology.Answered.String()
}

// switchingFrom names the primary that a switchover of any monitor is replacing; "" for none.
func switchingFrom(v *View) string {
	switch run := v.Operations.Running; {
	case run != nil && run.Kind == operation.Switchover:
		return run.From
	case v.Drain != nil:
		return v.Drain.Server
	}
	return ""
}

// OutageCause says what has caused the outage of a view.
func OutageCause(v *View) string {
	cause, _ := diagnoser{v}.outageCause()
	return cause.Happened
}
