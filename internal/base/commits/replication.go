package commits

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Replication is what the last probes say about a primary and its replicas.
type Replication struct {
	// SemiSync is true if the primary side is on. Lossless and Alone stand in for those of Status.
	SemiSync, Lossless, Alone bool
	// Logged is what the primary had logged at LoggedAt or later.
	Logged   gtid.Position
	LoggedAt time.Time
	// Received has a position for each replica whose transactions a failover keeps.
	Received []gtid.Position
}

// AddApplied counts what a replica has applied, for a caller who cannot see what it has received. Call it after setting Logged.
func (r *Replication) AddApplied(applied gtid.Position, serverID uint64) {
	for g := range applied.All() {
		if logged, ok := r.Logged.Get(g.Domain); ok && uint64(g.Server) == serverID && g != logged {
			return // a write on the replica has raised the sequence number
		}
	}
	r.Received = append(r.Received, applied)
}

// Has reports whether a replica has all that is in a position of the primary.
func (r *Replication) Has(logged gtid.Position) bool {
	return slices.ContainsFunc(r.Received, func(p gtid.Position) bool { return gtid.Backlog(logged, p) == 0 })
}
