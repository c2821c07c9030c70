package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// searchLimit is how long after the promotion a run waits for the search. Some repairs are suspended meanwhile.
const searchLimit = 15 * time.Second

// firstEvent is the offset that a repointed replica shows, without a file name, until its source sends something.
const firstEvent = 4

// search follows a new primary that reads its binary log to find the positions of its replicas. They are connected
// meanwhile, but acknowledge nothing.
type search struct {
	ongoing bool
	// committed is what a MySQL primary had committed at since, the first look after its promotion.
	committed gtid.Set
	since     time.Duration
}

// observe reports whether primary i has enough semi-sync replicas, and has yet to reach their positions.
func (h *search) observe(c Cluster, i int, now time.Duration) bool {
	p := &c.Servers[i]
	committed := p.CurrentPos.Set().ForUUID(p.UUID)
	if h.since == 0 {
		h.committed, h.since = committed, now
	}
	connected, need := topology.Acknowledgers(c.Servers, c.Graph, i), p.SemiSync.Acknowledgements()
	// MySQL names the file in the heartbeats that it sends during the search, but it also shows that its first commit waits.
	var waiting gtid.Set
	if h.committed.Contains(committed) {
		waiting = p.Committing.ForUUID(p.UUID)
	}
	reached := slices.DeleteFunc(slices.Clone(connected), func(j int) bool {
		link := c.linkFrom(j, i)
		return link.ReadFile == "" && link.ReadPos == firstEvent || !link.Received.Set().Contains(waiting)
	})
	h.ongoing = len(connected) >= need && len(reached) < need
	return h.ongoing
}
