package advertise

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// readLeases applies follower.ReadLeases to the offers and the promotions of a monitor.
type readLeases struct {
	leases follower.ReadLeases
	// sight is that of the last tick, in which a promotion may follow.
	sight follower.Sight
	// majoritySince identifies the majority of this monitor; zero for none. vacated is snapshot.Snapshot.Vacated at its start.
	majoritySince time.Duration
	vacated       bool
}

// observe takes in a tick.
func (r *readLeases) observe(in Input) {
	r.sight = follower.Sight{
		Now: in.Now, Timing: in.Timing, Mode: in.Election.Tally.Mode,
		Servers: in.Servers, Rows: in.Rows, Graph: in.Graph, Evidence: in.evidence,
	}
	r.leases.Observe(&r.sight)
	if r.majoritySince != in.Election.Since {
		r.majoritySince, r.vacated = in.Election.Since, in.Vacated
	}
}

// attach gives the offer of that tick a read lease.
func (r *readLeases) attach(in Input, o Offer) Offer {
	if i := in.Index(o.Name); i >= 0 {
		o.ReadLease = r.leases.Renew(&r.sight, i, in.Election.Role != election.Secondary || in.Rows[i].Published())
		o.Again = env.Soonest(o.Again, o.ReadLease.Again)
	}
	return o
}

// end is from when on the successor of a server may be published, if it was promoted at an instant.
func (r *readLeases) end(former string, promotedAt time.Duration) time.Duration {
	i := snapshot.Index(r.sight.Servers, former)
	if i < 0 || r.sight.Mode == election.None {
		return 0
	}
	return r.leases.End(&r.sight, follower.Succession{
		Former: i, At: promotedAt, MajoritySince: r.majoritySince, Vacated: r.vacated,
	})
}
