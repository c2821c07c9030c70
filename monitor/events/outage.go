package events

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// outageAlarm is what is remembered of a time without a working primary.
type outageAlarm struct {
	since time.Time
	// failed are the servers that have had an outage if they turn out to be the primary.
	failed []string
	raised bool
	// fromStart is set if this monitor had never seen a primary, and paused if an operator had paused automatic operations.
	fromStart, paused bool
}

// outage raises its event if neither a switchover, a failover nor a change of the primary monitor explains the lack of a primary.
func (b *batch) outage() {
	v, o := &b.v, &b.d.outage
	switch lacks := !v.Service().Offered && v.Standby == nil || v.Operations.Failed || isDown(v, b.d.primary); {
	case !lacks:
		b.endOutage()
		*o = outageAlarm{}
	case v.Primary == nil && v.Health == view.HealthWarning: // a switchover that goes to plan
	default:
		o.since = cmp.Or(o.since, b.now)
		o.fromStart, o.paused = b.d.primary == "", o.paused || v.Operations.Paused != ""
		for _, s := range v.Servers {
			if b.mayBeFailedPrimary(s) && !slices.Contains(o.failed, s.Name) {
				o.failed = append(o.failed, s.Name)
			}
		}
		if !o.raised && b.now.Sub(o.since) >= patience(v) {
			o.raised = true
			b.add(Outage, func(e *Event) { e.Server, e.Reason = b.formerPrimary, outageText(v) })
			b.alarmIfFrozen()
		}
	}
}

// mayBeFailedPrimary reports whether a server is the primary and is down. After a reboot of all hosts, no monitor has seen
// that. The first to gain the majority then finds a read-only server without a source, which no operation is promoting.
func (b *batch) mayBeFailedPrimary(s view.ServerView) bool {
	if b.d.primary != "" {
		return s.Name == b.d.primary && isDown(&b.v, s.Name)
	}
	return b.v.Monitor.Primary && s.ReadOnly != nil && *s.ReadOnly && s.Source == "" &&
		!slices.ContainsFunc(b.ops, func(r operation.Record) bool { return r.To == s.Name })
}

// endOutage reports the end of a reported outage, or else a short outage of which no failover tells.
func (b *batch) endOutage() {
	o, primary := &b.d.outage, b.v.Primary
	tell := func(name, format string) string {
		text := fmt.Sprintf(format, primary.Name, human.Duration(b.now.Sub(o.since).Truncate(100*time.Millisecond)))
		b.add(name, func(e *Event) { e.Server, e.Reason = primary.Name, text })
		return text
	}
	switch {
	case o.raised && primary == nil:
		b.reason(OutageEnded, "The cluster is a standby, and needs no primary.")
	case o.raised:
		tell(OutageEnded, "%s is the primary. This monitor had no working primary for at least %s.")
	case primary != nil && slices.Contains(o.failed, primary.Name) && (o.fromStart || b.restartedSince(primary.Name, o.since)):
		text := tell(Outage, "%s took no writes, and has returned as the primary. The outage is over, and lasted at least %s.")
		if b.v.Monitor.Primary && !o.paused {
			b.d.pastOutage = pastOutage{text: text, summary: "the primary " + primary.Name + " took no writes", endedAt: b.now}
		}
	}
}

// restartedSince tells a server that was down from one that this monitor could not reach. noticedAt can be a probe late.
func (b *batch) restartedSince(server string, noticedAt time.Time) bool {
	t := b.v.Monitor.Timing
	return slices.ContainsFunc(b.v.Servers, func(s view.ServerView) bool {
		return s.Name == server && s.UptimeMS != nil && *s.UptimeMS <= b.now.Sub(noticedAt).Milliseconds()+t.IntervalMS+t.TimeoutMS
	})
}

func outageText(v *view.View) string {
	if v.Outage != nil {
		return v.Outage.Text
	}
	return v.Reason
}

// patience is how long an outage may last before it is an alarm of its own. There is nothing to wait for if a
// switchover is critical, or if no failover may start.
func patience(v *view.View) time.Duration {
	t, o := v.Monitor.Timing, &v.Operations
	if v.Drain != nil || o.Failed && o.Running == nil && (o.Paused != "" || o.Blocked != "" || v.Holder == view.HolderCannotFailOver) {
		return time.Duration(t.IntervalMS) * time.Millisecond
	}
	return takeoverTime(t)
}

// takeoverTime is how long another monitor needs to take over and replace a silent primary.
func takeoverTime(t view.TimingView) time.Duration {
	return report.TakeoverTime(t.FailoverWorstMS, t.SilentAfterMS, t.SettleMS)
}
