package store

import (
	"maps"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
)

// RolloversRow stores the evidence.Rollover of the servers that have reached one.
type RolloversRow struct {
	single[map[string]evidence.Rollover]
	noted map[string]evidence.Rollover
}

// Get returns the newest value.
func (r *RolloversRow) Get() map[string]evidence.Rollover { return r.value }

// Note notes what this monitor knows, which includes the result of Get.
func (r *RolloversRow) Note(known map[string]evidence.Rollover) { r.noted = known }

// Record records what has been noted. The table must have been read.
func (r *RolloversRow) Record() {
	if r.noted != nil && !maps.Equal(r.noted, r.value) {
		r.write(r.noted)
	}
}
