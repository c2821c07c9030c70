package store

import (
	"maps"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// OwnValuesRow stores, by server, the operator's values of variables that a monitor changes for max_catch_up. An entry
// outlasts the change, so a further overload causes no writes.
type OwnValuesRow[T comparable] struct {
	single[map[string]T]
}

// Record saves the operator's values of a server.
func (r *OwnValuesRow[T]) Record(server string, own T) {
	next := map[string]T{}
	maps.Copy(next, r.value)
	next[server] = own
	r.set(next)
}

// Shared reports whether a monitor that takes over would read the row: the primary has it, and so have most of the
// servers that are up.
func (r *OwnValuesRow[T]) Shared(s *snapshot.Snapshot) bool {
	up, current := 0, 0
	for i := range s.Servers {
		if sv := &s.Servers[i]; sv.Up() {
			up++
			if !r.st.stale[sv.Name] {
				current++
			}
		}
	}
	return r.st.Persistent() && !r.st.stale[s.Primary.Current] && 2*current > up
}
