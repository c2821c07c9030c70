package failover

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/receipts"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A dead primary without replicas has no candidate, so an operator makes another server writable and no failover runs.
// The evidence about the dead primary ends when that server takes its place. This file keeps the verdict for healing.

// heirs are the servers that have every commit which a dead primary has confirmed.
type heirs struct {
	of    string
	names []string
}

// TrackHeirs asks the question of a failover for each server, while the recorded primary is dead and has no replicas.
func (c *Controller) TrackHeirs(cluster *operation.Cluster) {
	recorded := cluster.Index(cluster.RecordedPrimary)
	if recorded < 0 || !deadAndAlone(cluster, recorded) {
		c.heirs = heirs{}
		return
	}
	if recorded != cluster.Primary {
		return
	}
	facts := evidence.Facts{
		Now: cluster.Now, Servers: cluster.Servers, Graph: cluster.Graph, Primary: recorded, Gaps: receipts.ToEvidence(cluster.Gaps),
		Had: cluster.Had, Unacknowledged: cluster.Unacknowledged, Recorded: cluster.SemiSync,
	}
	c.heirs = heirs{of: cluster.RecordedPrimary}
	for i := range cluster.Servers {
		if i != recorded && facts.MayLead(i).OK() {
			c.heirs.names = append(c.heirs.names, cluster.Servers[i].Name)
		}
	}
}

// deadAndAlone reports whether a server refuses connections, and all others show that they cannot acknowledge its commits.
func deadAndAlone(c *operation.Cluster, dead int) bool {
	for i := range c.Servers {
		if sv := &c.Servers[i]; i != dead && (!sv.Up() || !sv.ReplicationKnown) {
			return false
		}
	}
	return c.Servers[dead].Evidence == topology.Refused && len(c.Graph.Replicas(dead, false)) == 0
}

// DeposeBypassed lets the recorded primary be healed as after a failover, if one of its heirs serves in its place.
func (c *Controller) DeposeBypassed(s *snapshot.Snapshot) {
	if s.Serving() && c.heirs.of == c.store.State().Primary && slices.Contains(c.heirs.names, s.Primary.Current) {
		c.store.Deposed.Depose(s.Servers, c.heirs.of)
	}
}
