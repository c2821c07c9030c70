package evidence

import (
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Shutdowns follows the commits that were waiting on one MySQL server when it was shut down, until another server has them.
// A shutdown confirms them, and they stay confirmed when the server starts again. The zero value is ready.
type Shutdowns struct{ missing gtid.Set }

// Observe takes in one tick for server i.
func (d *Shutdowns) Observe(servers []topology.Server, i int) {
	s := &servers[i]
	if s.ShutDown && MeantLossless(s.SemiSync) {
		d.missing = d.missing.Union(s.Committing.ForUUID(s.UUID))
	}
	if d.missing.IsEmpty() {
		return
	}
	if answers(s) && !s.ShutDown {
		d.missing = d.missing.Intersect(s.BinlogState.Set()) // they were rolled back, or an operator has removed them
	}
	for j := range servers {
		other := &servers[j]
		if j == i || other.SameAs != "" || len(other.Replication) > 0 && !MayAcknowledge(other) {
			continue // a failover may give up what only an asynchronous replica has
		}
		d.missing = d.missing.Subtract(other.BinlogState.Set())
		for _, channel := range other.Replication {
			d.missing = d.missing.Subtract(channel.Received.Set())
		}
	}
}

// Missing are those that are on no other server, as far as is known.
func (d *Shutdowns) Missing() gtid.Set { return d.missing }
