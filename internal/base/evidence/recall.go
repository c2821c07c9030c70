package evidence

import (
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// MayRecall reports whether the silent target of a switchover, which was stored at plannedAt, has confirmed no commit so far.
// Its replicas may then return to the read-only primary. The answer lasts only once their IO threads are stopped.
func (f Facts) MayRecall(target int, plannedAt time.Duration, t Tenure) bool {
	if !f.SemiSync().Blocks() || !t.Led && f.rivals(f.SemiSync()) != "" {
		return false
	}
	for _, i := range f.Graph.Replicas(target, false) {
		s := &f.Servers[i]
		if !s.Up() || len(s.Replication) != 1 {
			return false
		}
		keptRelayLog := s.Replication[0].SQL == "Yes" && !BootOf(s).StartedAfterRecord(plannedAt)
		if !keptRelayLog || !topology.HasAll(f.Servers, f.Primary, i) {
			return false
		}
	}
	return true
}
