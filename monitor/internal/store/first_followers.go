package store

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// LeftBelowTarget reports whether server i replicates from the target of a switchover that has not moved the primary.
// Its entry in Stops tells it from a replica that an operator has put there.
func (st *State) LeftBelowTarget(s *snapshot.Snapshot, i int) bool {
	sv, move := &s.Servers[i], st.Move
	switch {
	case !st.Stops.Has(sv.Name), move.From != s.Primary.Current, move.To == move.From:
		return false
	case !sv.Up(), sv.Maintenance, len(sv.Replication) != 1:
		return false
	}
	intended := slices.Contains(st.Relocated, operation.Placement{Replica: sv.Name, Source: move.To})
	return !intended && sv.Replication[0].Running() && slices.Contains(s.Graph.Sources(i), s.Index(move.To))
}
