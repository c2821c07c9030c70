package evidence

import (
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Shutdowns follows the commits that were waiting on one MySQL server when it was shut down, until another server has them.
// A shutdown confirms them, and they stay confirmed when the server starts again. The zero value is ready.
type Shutdowns struct {
	missing gtid.Set
	// down is true from a shutdown until the server is back. logged is what only it had then: no probe shows the last commits.
	down   bool
	logged gtid.Set
	// since is the instant before which a probe may be older than the evidence.
	since time.Duration
}

// Observe takes in one tick for server i.
func (d *Shutdowns) Observe(servers []topology.Server, i int) {
	s := &servers[i]
	if s.ShutDown && s.Flavor == topology.MySQL && MeantLossless(s.SemiSync) {
		d.down, d.missing = true, d.missing.Union(s.Committing.ForUUID(s.UUID))
	}
	d.settle(servers, i)
}

func (d *Shutdowns) isBack(s *topology.Server) bool {
	return answers(s) && !s.ShutDown && s.SentAt >= d.since
}

// settle drops the commits that server i no longer has, or that another server has too.
func (d *Shutdowns) settle(servers []topology.Server, i int) {
	if !d.Open() {
		return
	}
	if s := &servers[i]; d.isBack(s) {
		has := s.BinlogState.Set()
		if d.down {
			d.down, d.logged = false, has.ForUUID(s.UUID)
		}
		d.missing, d.logged = d.missing.Intersect(has), d.logged.Intersect(has) // they were rolled back, or an operator has removed them
	}
	for j := range servers {
		other := &servers[j]
		if j == i || other.SameAs != "" || len(other.Replication) > 0 && !MayAcknowledge(other) {
			continue // a failover may give up what only an asynchronous replica has
		}
		has := other.BinlogState.Set()
		for _, channel := range other.Replication {
			has = has.Union(channel.Received.Set())
		}
		d.missing, d.logged = d.missing.Subtract(has), d.logged.Subtract(has)
	}
}

// Open reports whether a shutdown may have confirmed a commit that no other server has, even one that no probe has shown.
func (d *Shutdowns) Open() bool { return d.down || !d.logged.IsEmpty() || !d.missing.IsEmpty() }
