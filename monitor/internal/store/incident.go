package store

import (
	"maps"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

// IncidentRow stores what the primary monitor has told operators, so that its successor neither repeats the alarm nor omits
// the all-clear. It is not part of State, which decisions read.
type IncidentRow struct{ Row[report.Incident] }

// Set changes the row. Unlike other changes, it waits for a server into which a backup is being loaded.
func (r *IncidentRow) Set(in report.Incident) {
	loading := maps.Clone(r.st.restores.emptiedAt)
	r.set(in)
	r.st.restores.emptiedAt = loading
}

// Known reports whether the row has been read or set since the store was last reset.
func (r *IncidentRow) Known() bool {
	_, known := r.st.rows[r.name]
	return known
}
