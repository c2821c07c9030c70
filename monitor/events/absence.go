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
type absence struct {
	alarm
	since, downAt time.Time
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
	switch {
	case has(s, topology.LabelRunning):
		if b.now.Sub(a.downAt) < steadyAfter {
			return
		}
		if a.raised {
			tell(ReplicaReturned, s.Name+" is running again. "+failoverOutlook(v))
		}
		*a = absence{}
	case !has(s, topology.LabelDown): // it refuses the monitor's login, which is a fault
	case workedOn(v, s):
		a.since, a.downAt = b.now, b.now
	default:
		a.since, a.downAt = cmp.Or(a.since, b.now), b.now
		if a.due(v) && a.overdue(s, b.now) && s.Name != b.d.primary {
			a.raise(v)
			tell(ReplicaDown, fmt.Sprintf("%s has been down for at least %s: %s. %s",
				s.Name, human.Duration(b.now.Sub(a.since).Truncate(time.Second)), cmp.Or(s.Detail, s.Evidence), failoverOutlook(v)))
		}
	}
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
