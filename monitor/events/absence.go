package events

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// absenceGrace lets a service manager restart a server that has crashed.
	absenceGrace = time.Minute
	// steadyAfter is how long a server must run to have returned. A crash loop is therefore one absence, and the report of
	// the return describes the cluster after the rejoin.
	steadyAfter = 30 * time.Second
	// probeSkew is how much earlier another monitor may have seen a server go down.
	probeSkew = 5 * time.Second
)

// absence is what is remembered of a server from when it goes down until it has returned.
type absence struct {
	// alarm is that of ReplicaOverdue, and downRaised is true after the immediate ReplicaDown.
	alarm
	downRaised    bool
	since, downAt time.Time
	// seenBefore is false if the server has been away since the monitor started, and so for an unknown time.
	seenBefore bool
	// inherited is true if another primary monitor may have reported the absence, and may stop before it reports the return.
	// downInherited is the same for an absence that can only have had the immediate event.
	inherited, downInherited bool
}

// overdue reports whether a server's grace has ended. Repeated announcements do not prolong it.
func (a *absence) overdue(s view.ServerView, now time.Time) bool {
	if s.Restarting {
		return now.Sub(a.since) >= report.RestartGrace
	}
	return now.Sub(a.since) >= absenceGrace
}

// absence reports a server that stays away beyond its grace, and its return. A primary that is not replaced is an outage instead.
func (b *batch) absence(s view.ServerView, tell func(name, reason string)) {
	v, a := &b.v, &b.d.servers[s.Name].absence
	switch {
	case has(s, topology.LabelRunning):
		if b.now.Sub(a.downAt) >= steadyAfter {
			b.endAbsence(s, a)
		}
	case !has(s, topology.LabelDown): // it refuses the monitor's login, which is a fault
	case workedOn(v, s):
		a.since, a.downAt, a.seenBefore = b.now, b.now, true
	default:
		a.since, a.downAt = cmp.Or(a.since, b.now), b.now
		if ledByAnother(v) && (!a.seenBefore || a.overdue(s, b.now.Add(probeSkew))) {
			a.inherited = true
		}
		if a.due(v) && a.overdue(s, b.now) && s.Name != b.d.primary {
			a.raise(v)
			tell(ReplicaOverdue, fmt.Sprintf("%s has been down for at least %s: %s. %s",
				s.Name, human.Duration(b.now.Sub(a.since).Truncate(time.Second)), cmp.Or(s.Detail, s.Evidence), failoverOutlook(v)))
		}
	}
}

// endAbsence reports the return of a server whose absence this monitor has reported, or a former primary monitor may have.
func (b *batch) endAbsence(s view.ServerView, a *absence) {
	v := &b.v
	tellReturn := func(code string) {
		b.add(ReplicaReturned, func(e *Event) {
			e.Server, e.Code, e.Reason = s.Name, code, s.Name+" is running again. "+failoverOutlook(v)
		})
	}
	switch {
	case a.raised, v.Monitor.Primary && a.inherited && !s.Restarting:
		tellReturn("")
	case a.downRaised, v.Monitor.Primary && (a.inherited || a.downInherited):
		tellReturn(ReplicaDown)
	}
	next := absence{seenBefore: true, downAt: a.downAt}
	if mayTakeOver := !v.Monitor.Primary && b.now.Sub(a.downAt) < steadyAfter+takeoverTime(v.Monitor.Timing); mayTakeOver {
		next.inherited, next.downInherited = a.raised || a.inherited, a.downRaised || a.downInherited
	}
	*a = next
}

func ledByAnother(v *view.View) bool {
	return !v.Monitor.Primary && slices.ContainsFunc(v.Monitors, func(peer view.PeerView) bool { return peer.Primary })
}

// failoverOutlook says whether the cluster would survive the failure of its primary.
func failoverOutlook(v *view.View) string {
	if v.Readiness.Ready {
		return "An automatic failover is possible."
	}
	var reasons []string
	for _, blocker := range v.Readiness.Blockers {
		reasons = append(reasons, blocker.Text)
	}
	if v.Readiness.State == readiness.Unknown {
		return "It is not known whether an automatic failover is possible: " + strings.Join(reasons, "; ") + "."
	}
	return "The cluster is not ready for an automatic failover: " + strings.Join(reasons, "; ") + "."
}
