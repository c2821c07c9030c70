package planning

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const (
	// markEvery is the shortest time between two marks of a replica's progress.
	markEvery = time.Second
	// rateWindow is the shortest time over which an apply rate is measured. One slow second raises the estimate by half at most.
	rateWindow = 3 * markEvery
)

// unmeasuredApply is assumed for each transaction of a replica that has not shown a rate yet.
const unmeasuredApply = 5 * time.Millisecond

// ApplyRates is how fast replicas work off their backlogs, by name. It is never changed.
type ApplyRates map[string]applyRate

type applyRate struct {
	// marks begin with the newest, and end with the first that is a window older.
	marks []applyMark
	// perSecond is zero until it is known, and while one transaction takes longer than a window.
	perSecond float64
	// stalled is set in the second case.
	stalled bool
	trend   lagTrend
}

type applyMark struct {
	applied gtid.Position
	at      time.Duration
}

// after takes in an observation. Only a replica with a backlog is measured: any other shows how fast its source writes.
func (old ApplyRates) after(servers []topology.Server) ApplyRates {
	rates := maps.Clone(old)
	for i := range servers {
		s := &servers[i]
		r, known := old[s.Name]
		now := applyMark{s.SlavePos, s.SentAt}
		switch {
		case !s.Up() || unapplied(s) == 0:
			delete(rates, s.Name)
		case !known:
			if rates == nil {
				rates = ApplyRates{}
			}
			rates[s.Name] = applyRate{marks: []applyMark{now}}
		case applierStopped(s): // a failover starts it again
			rates[s.Name] = applyRate{marks: []applyMark{now}, perSecond: r.perSecond}
		case now.at-r.marks[0].at >= markEvery:
			r.trend = r.trend.after(relayGap(s), now.at)
			rates[s.Name] = r.marked(now)
		}
	}
	return rates
}

// marked adds a mark, and measures the rate once the marks span a window.
func (r applyRate) marked(now applyMark) applyRate {
	r.marks = append([]applyMark{now}, r.marks...)
	if k := slices.IndexFunc(r.marks, func(m applyMark) bool { return now.at-m.at >= rateWindow }); k >= 0 {
		done := gtid.Backlog(now.applied, r.marks[k].applied)
		r.perSecond, r.stalled = float64(done)/(now.at-r.marks[k].at).Seconds(), done == 0
		r.marks = r.marks[:k+1]
	}
	return r
}

func applierStopped(s *topology.Server) bool {
	return slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.SQL == "No" && s.Unapplied(&r) > 0 })
}

func unapplied(s *topology.Server) (n uint64) {
	for i := range s.Replication {
		n += s.Unapplied(&s.Replication[i])
	}
	return n
}

// catchUpTime estimates from the measured rate how long server i needs for its backlog.
func (c Cluster) catchUpTime(i int) (_ time.Duration, measured bool) {
	rate := c.ApplyRates[c.Servers[i].Name].perSecond
	if rate <= 0 {
		return 0, false
	}
	return time.Duration(min(float64(unapplied(&c.Servers[i]))/rate, 1<<30) * float64(time.Second)), true
}

// expectedCatchUp is catchUpTime, or a guess without a rate. The reported lag is the age of the backlog, which after a rejoin is
// the server's absence. So it only limits the guess, unless the replica is held up by one transaction.
func (c Cluster) expectedCatchUp(i int) time.Duration {
	if takes, measured := c.catchUpTime(i); measured {
		return takes
	}
	s, link := &c.Servers[i], c.linkFrom(i, c.Primary)
	guess := time.Duration(min(unapplied(s), 1<<30)) * unmeasuredApply
	if link == nil || link.SecondsBehind != topology.Yes {
		return guess
	}
	age := time.Duration(min(link.Seconds, 1<<30)) * time.Second
	if c.ApplyRates[s.Name].stalled {
		return age
	}
	return min(guess, age)
}
