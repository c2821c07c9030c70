package events

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// absenceGrace lets a service manager restart a server that has crashed.
	absenceGrace = time.Minute
	// steadyAfter is how long a server must run to have returned. A crash loop is therefore one absence, and the report of
	// the return describes the cluster after the rejoin.
	steadyAfter = 30 * time.Second
)

// absence is what is remembered of a server from when it goes down until it has returned.
//
// Every monitor reports an absence, but most hooks listen only to the primary monitor. A monitor that takes over
// therefore repeats its report, unless another has led for long enough to have made its own.
type absence struct {
	since, downAt, reportedAt time.Time
	// heard is true once a primary monitor has reported it.
	heard bool
}

// overdue reports whether a server's grace has ended. Repeated announcements do not prolong it.
func (a *absence) overdue(s monitor.ServerView, now time.Time) bool {
	if s.Restarting {
		return now.Sub(a.since) >= store.RestartGrace
	}
	return now.Sub(a.since) >= absenceGrace
}

// absence reports a server that stays away beyond its grace, and its return. A primary that is not replaced is an outage instead.
func (b *batch) absence(s monitor.ServerView, tell func(name, reason string)) {
	v, a := &b.v, &b.d.servers[s.Name].absence
	reported := !a.reportedAt.IsZero()
	switch {
	case has(s, topology.LabelRunning):
		if b.now.Sub(a.downAt) < steadyAfter {
			return
		}
		if reported {
			tell(ReplicaReturned, s.Name+" is running again. "+failoverOutlook(v))
		}
		*a = absence{}
	case !has(s, topology.LabelDown): // it refuses the monitor's login, which is a fault
	case workedOn(v, s):
		a.since, a.downAt = b.now, b.now
	default:
		a.since, a.downAt = cmp.Or(a.since, b.now), b.now
		a.heard = a.heard || reported && b.ledByAnotherSince(a.reportedAt)
		if untold := !reported || v.Monitor.Primary && !a.heard; untold && a.overdue(s, b.now) && s.Name != b.d.primary {
			a.reportedAt, a.heard = b.now, v.Monitor.Primary
			tell(ReplicaDown, fmt.Sprintf("%s has been down for at least %s: %s. %s",
				s.Name, human.Duration(b.now.Sub(a.since).Truncate(time.Second)), cmp.Or(s.Detail, s.Evidence), failoverOutlook(v)))
		}
	}
}

// noteLeader keeps the time since which one other monitor has had the majority.
func (b *batch) noteLeader() {
	leader := ""
	for _, peer := range b.v.Monitors {
		if peer.Primary && !b.v.Monitor.Primary {
			leader = peer.Name
		}
	}
	if leader != b.d.leader {
		b.d.leader, b.d.leaderSince = leader, b.now
	}
}

// ledByAnotherSince reports whether another monitor has led for a whole grace after an instant. A dead one seems to lead for a while.
func (b *batch) ledByAnotherSince(t time.Time) bool {
	return b.d.leader != "" && min(b.now.Sub(t), b.now.Sub(b.d.leaderSince)) >= absenceGrace+takeoverTime(b.v.Monitor.Timing)
}

// failoverOutlook says whether the cluster would survive the failure of its primary.
func failoverOutlook(v *monitor.View) string {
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
