package publish

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// Statuses of a server in ProxySQL.
const (
	online      = "ONLINE"
	offlineSoft = "OFFLINE_SOFT" // running transactions may finish
	drained     = "drained"      // OFFLINE_SOFT with the drainMark
)

// hostgroup has the status of each server that is not OFFLINE_HARD.
type hostgroup map[backend]string

func (h hostgroup) has(status string) bool {
	return slices.Contains(slices.Collect(maps.Values(h)), status)
}

// readersOf is the reader hostgroup for a view: the readable replicas, or else the primary. A replica that only
// lags or is drained may finish its transactions. A server without a TCP address is left out.
func readersOf(v view.View) hostgroup {
	out, fallback := hostgroup{}, online
	for _, s := range v.Servers {
		b, err := backendOf(s.Address)
		if err != nil || (v.Primary != nil && s.Name == v.Primary.Name) {
			continue
		}
		switch p := problemsOf(v, s); {
		case p.Healthy():
			out[b], fallback = online, offlineSoft
		case p.HealthyExcept(replica.Draining):
			out[b] = offlineSoft
		}
	}
	offline := func(s view.ServerView) bool {
		return s.Name == v.Primary.Name && problemsOf(v, s).Has(replica.Offline)
	}
	if v.Primary != nil && !slices.ContainsFunc(v.Servers, offline) {
		if b, err := backendOf(v.Primary.Address); err == nil {
			out[b] = fallback
		}
	}
	return out
}

// departures are the times at which planned work took servers out of the reader hostgroup.
type departures map[backend]time.Time

// soften adds the readers that planned work has just removed, as OFFLINE_SOFT: a server in maintenance, and one that
// a switchover demotes or repoints. before is the last result.
func (d *departures) soften(want, before hostgroup, v view.View, now time.Time) hostgroup {
	next := departures{}
	for _, s := range v.Servers {
		b, err := backendOf(s.Address)
		if err != nil || want[b] != "" || before[b] == "" ||
			slices.Contains(s.State, topology.LabelDown) || problemsOf(v, s).Has(replica.Rebuilding) {
			continue
		}
		since, leaving := (*d)[b]
		if !leaving && (v.Drain != nil || problemsOf(v, s).Has(replica.Maintenance)) {
			since, leaving = now, true
		}
		if leaving && now.Sub(since) < leaveTime {
			want[b], next[b] = offlineSoft, since
		}
	}
	*d = next
	return want
}

// sameServers ignores a status that is not from a drain, so that an operator can hold writes with OFFLINE_SOFT on the primary.
func sameServers(a, b hostgroup) bool {
	return maps.EqualFunc(a, b, func(x, y string) bool { return (x == drained) == (y == drained) })
}
