package view

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/topology"
)

// markLastResort sets ServerView.LastResort. It uses only what this monitor has probed itself.
func (v *View) markLastResort() {
	servesReads := func(s ServerView) bool { return v.isPrimary(&s) && !replica.FromLabels(s.State).Has(replica.Offline) }
	// A switchover ends in a moment, and a reader would stay on the lagging replica long after that.
	if v.Drain != nil || slices.ContainsFunc(v.Servers, servesReads) {
		return
	}
	candidates := make([]replica.Candidate, len(v.Servers))
	for i := range v.Servers {
		candidates[i] = v.Servers[i].asCandidate(v.Monitor.Timing.LeaseMS)
	}
	for i, chosen := range replica.LastResort(candidates) {
		v.Servers[i].LastResort = chosen
	}
}

func (s *ServerView) asCandidate(leaseMS int64) replica.Candidate {
	c := replica.Candidate{Problems: replica.Check(s.State, s.ProbeAgeMS, leaseMS) | s.facts.Marks.Problems}
	c.ChangedRows = s.facts.ChangedRows
	if s.LagMS != nil {
		c.Lag = topology.Lag{Known: true, Behind: time.Duration(*s.LagMS) * time.Millisecond, Least: s.LagAtLeast, Source: s.LagSource}
	}
	if s.Unfit != "" {
		c.Problems |= replica.Drained
	}
	c.Delayed = slices.ContainsFunc(s.Replication, func(r ReplicationView) bool { return r.DelaySeconds > 0 })
	c.Applies = s.Source != "" && slices.Contains(s.State, topology.LabelReadOnly) &&
		!slices.ContainsFunc(s.Replication, func(r ReplicationView) bool { return r.SQL != "Yes" })
	return c
}
