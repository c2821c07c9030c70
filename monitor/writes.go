package monitor

import (
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// stalled marks the primary as failed if write probes say so.
func (m *Monitor) stalled(servers []topology.Server) {
	if i, detail := m.checks.Writes.Stalled(servers); i >= 0 && (!servers[i].SemiSync.Waits() || !m.awaitsReplica(servers, i, m.checks.Logins.Works(servers[i].Name))) {
		servers[i].Evidence, servers[i].Detail = topology.WriteFailed, detail
	}
}

// awaitsReplica reports whether commits on the primary may wait only until a server replicates from
// it: there is none that could take its place, or one is about to be joined, which is done only to a
// primary that has not failed.
func (m *Monitor) awaitsReplica(servers []topology.Server, primary int, loginWorks bool) bool {
	g := topology.NewGraph(servers)
	if len(g.Replicas(primary, false)) == 0 {
		return true
	}
	if !m.env.Policy.AutoRejoin || m.store.State().Paused {
		return false
	}
	c := operation.Cluster{Servers: servers, Graph: g, Primary: primary, LoginWorks: loginWorks}
	for j := range servers {
		s := &servers[j]
		_, refused := m.ops.refused[s.Name]
		if j != primary && s.Up() && s.ReadOnly == topology.Yes && !s.Maintenance && !refused && (len(g.Sources(j)) == 0 || operation.LoginOutdated(c, j)) {
			return true
		}
	}
	return false
}

// outdated marks a primary as failed that lacks transactions which a replica has,
// and that was started again, or is read-only, or is not offered while nothing
// replicates from it: it must not go on from where it is. One that replicates can
// seem to be behind for one answer.
func (m *Monitor) outdated(servers []topology.Server) {
	i := snapshot.Index(servers, m.mem.chosen)
	if i < 0 || !servers[i].Up() {
		return
	}
	graph := topology.NewGraph(servers)
	if graph.IsReplica(i) {
		return // another monitor has made it a replica
	}
	moving := m.foreground() && m.ops.current.Plan.Kind != operation.Failover
	works := servers[i].ReadOnly != topology.Yes && (m.mem.offered == servers[i].Name || m.mem.promoted == servers[i].Name || len(graph.Below(i, true)) > 0)
	if !m.mem.unproven && (moving || works) {
		return
	}
	if ahead := aheadBefore(lately(servers, i, m.clock.Now(), m.timing), m.before, i); ahead != "" {
		servers[i].Evidence, servers[i].Detail = topology.Outdated, ahead
	}
}
