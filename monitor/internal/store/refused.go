package store

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// RefusedRow has the error of each server that lastingly refuses to replicate. It is stored because the monitor that has seen
// the refusal can fail together with the primary, and the next monitor must not rely on that server's acknowledgements.
type RefusedRow struct{ single[map[string]uint64] }

// Record adds the refusals that lasting reports. A refusal ends when the server receives again, or is the primary.
func (r *RefusedRow) Record(s *snapshot.Snapshot, lasting func(*topology.Server) uint64) {
	next := map[string]uint64{}
	for i := range s.Servers {
		sv := &s.Servers[i]
		if code := cmp.Or(lasting(sv), r.value[sv.Name]); code != 0 && !attach.Receives(sv) && sv.Name != s.Primary.Current {
			next[sv.Name] = code
		}
	}
	if !maps.Equal(next, r.value) {
		r.set(next)
	}
}

// Amend returns the servers with a fault for each refusal, which the planners read.
func (r *RefusedRow) Amend(servers []topology.Server) []topology.Server {
	for i := range servers {
		if code := r.value[servers[i].Name]; code != 0 && !attach.Receives(&servers[i]) {
			f := topology.Fault{Code: report.CodeRejoinFailed,
				Text: fmt.Sprintf("%s cannot start to replicate (error %d)", servers[i].Name, code)}
			servers = snapshot.Amend(servers, i, func(sv *topology.Server) { sv.Faults = append(slices.Clip(sv.Faults), f) })
		}
	}
	return servers
}
