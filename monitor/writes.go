package monitor

import (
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

// outdated marks a primary as failed that lacks transactions which a replica has.
func (m *Monitor) outdated(servers []topology.Server) {
	switching := m.foreground() && m.ops.current.Plan.Kind != operation.Failover
	if i, detail := m.publisher.Outdated(servers, m.clock.Now(), m.timing, switching); i >= 0 {
		servers[i].Evidence, servers[i].Detail = topology.Outdated, detail
	}
}
