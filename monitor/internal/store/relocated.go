package store

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// RecordRelocation records that an operator wants a replica below a source. Earlier placements of that replica
// stay, since the move may fail.
func (st *Store) RecordRelocation(p operation.Placement) {
	if !slices.Contains(st.state.Relocated, p) {
		st.setRelocated(append(slices.Clone(st.state.Relocated), p))
	}
}

// forgetRelocations drops the placements of and below the primary. A replica that its next demotion leaves
// behind is not there on purpose.
func (st *Store) forgetRelocations(primary string) {
	outdated := func(p operation.Placement) bool { return p.Replica == primary || p.Source == primary }
	if slices.ContainsFunc(st.state.Relocated, outdated) {
		st.setRelocated(slices.DeleteFunc(slices.Clone(st.state.Relocated), outdated))
	}
}

func (st *Store) setRelocated(placements []operation.Placement) {
	st.state.Relocated = placements
	st.set(rowRelocated, placements)
}
