package store

import (
	"maps"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
)

// ApplierChecks returns the options for new channels.
func (r *PrimaryRow) ApplierChecks(servers []topology.Server) attach.Checks {
	return r.checks.Observe(servers)
}

// recordChecks stores a change at once, because the next monitor may find no channel that shows the options.
func (r *PrimaryRow) recordChecks(servers []topology.Server) {
	if now := r.checks.Observe(servers); now != nil {
		r.checks = now
	} else if len(r.checks) > 0 {
		r.checks = attach.Checks{} // unlike nil, this tells the other monitors to forget the options
	}
	if !maps.Equal(r.checks, r.value.Checks) {
		r.save()
	}
}
