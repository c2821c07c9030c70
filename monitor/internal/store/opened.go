package store

import (
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// OpenedRow stores State.Opened. Once such a replica is read-only again, nothing else tells its writes from errant ones.
type OpenedRow struct{ single[[]string] }

// Record notes the replicas that are writable while no primary serves, and forgets them when a primary serves again.
// It reports whether it has added a replica.
func (r *OpenedRow) Record(s *snapshot.Snapshot) (added bool) {
	if s.Serving() {
		if len(r.value) > 0 {
			r.set([]string{})
		}
		return false
	}
	state := &r.st.state
	for i := range s.Servers {
		sv := &s.Servers[i]
		if sv.Writable() && state.Primary != "" && sv.Name != state.Primary && !slices.Contains(state.OpenedOrPromoted(), sv.Name) {
			r.set(append(slices.Clone(r.value), sv.Name))
			added = true
		}
	}
	return added
}

// OpenedOrPromoted names the servers that may have taken the writes of applications, according to any row.
func (s *State) OpenedOrPromoted() []string {
	names := slices.AppendSeq(slices.Clone(s.Opened), maps.Keys(s.Replaced))
	return append(names, s.Intent.To, s.Move.To)
}
