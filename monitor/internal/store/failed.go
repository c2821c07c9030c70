package store

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// failedRows have the servers that a failover has replaced, until they rejoin, where the policy deposes none. Such a server
// is never healed, but its tables are checked after a crash.
type failedRows struct{ perServer[storedFailure] }

type storedFailure struct {
	Failed   bool `json:"failed"`
	Outdated bool `json:"outdated,omitempty"`
}

func (r *failedRows) apply(server string, v storedFailure, at time.Duration) {
	if delete(r.st.state.failed, server); v.Failed {
		r.st.state.failed[server] = Deposed{At: at, Outdated: v.Outdated}
	}
}

func (r *failedRows) add(servers []topology.Server, name string) {
	if i := snapshot.Index(servers, name); i >= 0 {
		r.set(name, storedFailure{true, servers[i].Evidence == topology.Outdated})
	}
}

func (r *failedRows) review(s *snapshot.Snapshot, primary int) {
	for i, name := range r.st.env.Servers {
		_, failed := r.st.state.failed[name]
		if failed && (i == primary && s.Serving() || slices.Contains(s.Graph.Below(primary, true), i)) {
			r.set(name, storedFailure{})
		}
	}
}

// FailedOver names the servers that a failover has replaced and that have not rejoined, in no order.
func (s *State) FailedOver() []string {
	return slices.AppendSeq(slices.Collect(maps.Keys(s.Deposed)), maps.Keys(s.failed))
}
