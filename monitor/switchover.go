package monitor

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// plannedGap is the time without a primary that a switchover is allowed. It is no outage.
type plannedGap struct {
	// from is the primary that the switchover replaces; "" if there is no switchover.
	from string
	// seenAt is when the switchover last showed, and overdueAt when it has withheld the primary for too long.
	seenAt, overdueAt time.Duration
	// open is true if the switchover explains why this view has no primary, and it does so before closesAt.
	open     bool
	closesAt time.Duration
}

// trackSwitchover carries a switchover from view to view. limit is switchover_timeout.
func (v *View) trackSwitchover(previous *View, now, limit time.Duration) {
	g, t := previous.gap, v.Monitor.Timing
	tick := time.Duration(t.IntervalMS+t.TimeoutMS) * time.Millisecond
	if from := v.switchingFrom(); from != "" {
		g.from, g.seenAt = from, now
	}
	// The next primary may be published a tick after the switchover has ceased to show.
	if g.from == "" || now-g.seenAt >= tick {
		return
	}
	v.gap = plannedGap{from: g.from, seenAt: g.seenAt}
	// A switchover that is to end an outage, or that has gone wrong once, excuses nothing.
	if v.Primary != nil || previous.outage.ongoing && !g.open {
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
func (v *View) switchingFrom() string {
	switch run := v.Operations.Running; {
	case run != nil && run.Kind == operation.Switchover:
		return run.From
	case v.Drain != nil:
		return v.Drain.Server
	}
	return ""
}

// switchingOver reports whether the view has no primary only because a switchover goes to plan.
func (v *View) switchingOver() bool { return v.gap.open && !v.Operations.Failed && !v.outageReported() }

func (v *View) diagnoseSwitchover() Diagnosis {
	d := Diagnosis{Code: readiness.CodeNoPrimary, Server: v.gap.from, Happened: "A switchover from " + v.gap.from + " is in progress.",
		Means: "Writes pause until the next primary is published.", Action: "Wait.", passes: true}
	if r := v.Operations.Running; r != nil && v.reported == nil { // a reported step is out of date
		d.Happened = v.sentence(r.progress())
	}
	return d
}
