package routing

import (
	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/topology"
)

// replicationOf is what a follower of locks knows about the commits of a primary. It cannot see what a replica has received.
func replicationOf(seen []sighting, primary int) commits.Replication {
	p := &seen[primary].server
	r := commits.Replication{
		SemiSync: p.SemiSync.PrimaryOn, Lossless: p.SemiSync.Weakness() == "", Logged: p.BinlogPos, LoggedAt: instant(p.SentAt),
	}
	for i := range seen {
		if s := &seen[i].server; i != primary && s.Up() && s.ReadOnly == topology.Yes && s.SemiSync.ReplicaOn {
			r.AddApplied(s.SlavePos, s.ServerID)
		}
	}
	return r
}
