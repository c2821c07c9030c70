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
	// Stalled is true if commits seem to wait for replicas that are gone or receive nothing. See NoteStall.
	Stalled bool

	// lacking is what the replicas have lacked since lackingAt, while Received has stayed the same.
	lacking   gtid.Position
	lackingAt time.Time
}

// NoteStall sets Stalled, given the previous value for the same primary, which may be nil. Received must not come from
// AddApplied, because a replica can take long to apply what it has acknowledged.
func (r *Replication) NoteStall(before *Replication) {
	switch unchanged := before != nil && slices.EqualFunc(r.Received, before.Received, gtid.Position.Equal); {
	case unchanged && !before.lacking.IsEmpty() && !r.Has(before.lacking):
		r.lacking, r.lackingAt = before.lacking, before.lackingAt
	case !r.Has(r.Logged):
		r.lacking, r.lackingAt = r.Logged, r.LoggedAt
	}
	// The probes of one round are not simultaneous, so only a later round proves anything.
	r.Stalled = r.Alone || !r.lacking.IsEmpty() && r.LoggedAt.Sub(r.lackingAt) >= SlowReply
}

// AddApplied counts what a replica has applied, for a caller who cannot see what it has received. Call it after setting Logged.
func (r *Replication) AddApplied(applied gtid.Position, serverID uint64) {
	for g := range applied.All() {
		logged, ok := r.Logged.Get(g.Domain)
		ownWrite, diverged := uint64(g.Server) == serverID, g.Server != logged.Server && g.Seq >= logged.Seq
		if ok && g != logged && (ownWrite || diverged) {
			return // the sequence number says nothing about the primary's transactions
		}
	}
	r.Received = append(r.Received, applied)
}

// Has reports whether a replica has all that is in a position of the primary.
func (r *Replication) Has(logged gtid.Position) bool {
	return slices.ContainsFunc(r.Received, func(p gtid.Position) bool { return gtid.Backlog(logged, p) == 0 })
}
