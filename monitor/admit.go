package monitor

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// maxRaises is how often max_connections is doubled at most.
const maxRaises = 4

// admit lets replicas connect to a primary whose connections are all in use: max_connections is raised until
// they are. Where commits wait for a replica, as on a server that was promoted under load, no connection
// would ever be free again.
func (m *Monitor) admit(ctx context.Context, h *hands) {
	i := snapshot.Index(h.s.Servers, m.publisher.Primary().Current)
	wanted := m.env.Policy.AutoRejoin || m.ops.current != nil
	m.lower(ctx, h, func(server string) bool { return server != m.publisher.Primary().Current || !wanted })
	if i < 0 || !h.s.Servers[i].Writable() || m.store.State().Paused || !wanted {
		return
	}
	p := &h.s.Servers[i]
	var retry []operation.Call
	connected := true
	for _, j := range h.s.Graph.Replicas(i, false) {
		sv, link := &h.s.Servers[j], topology.LinkTo(h.s.Servers, h.s.Graph, i, j)
		if !sv.Up() || sv.Maintenance || link == nil || link.IO == "No" || link.IO != "Yes" && link.IOErrno != 0 && !link.NoConnectionLeft() {
			continue
		}
		connected = connected && link.IO == "Yes"
		if link.NoConnectionLeft() {
			retry = append(retry, m.connectNow(*sv, link.Name))
		}
	}
	switch {
	case connected:
		delete(m.ops.raises, p.Name)
		m.lower(ctx, h, func(server string) bool { return server == p.Name })
		return
	case len(retry) == 0 || m.ops.raises[p.Name] >= maxRaises || h.Now() < m.ops.fenceAt["connections "+p.Name] || h.Verify(ctx) != nil:
		return
	}
	m.ops.raises[p.Name]++
	m.ops.fenceAt["connections "+p.Name] = h.Now() + m.timing.Settle
	n := m.connections(ctx, h, p.Name)
	if n == 0 {
		return
	}
	r := store.RaisedLimit{Server: p.Name}
	if k := slices.IndexFunc(m.store.State().Raised, func(r store.RaisedLimit) bool { return r.Server == p.Name }); k >= 0 {
		r = m.store.State().Raised[k]
	}
	if n != r.Set {
		r.Was = n // a person may have set it meanwhile
	}
	r.Set = 2 * n // noted first: the answer may be lost, and this monitor killed
	m.store.SetRaised(r)
	m.writeState(ctx, h)
	if a := m.setConnections(ctx, h, p.Name, fmt.Sprintf("SET GLOBAL max_connections=%d", r.Set), "all connections of the primary are in use, and replicas cannot connect"); a.Err == nil {
		h.Execute(ctx, retry)
	}
	m.store.RetryWrite() // the primary had no connection for that
}

// lower takes back what admit has set, and nothing that a person has set since.
// The original value is kept until the server has answered.
func (m *Monitor) lower(ctx context.Context, h *hands, due func(server string) bool) {
	for _, r := range m.store.State().Raised {
		i := snapshot.Index(h.s.Servers, r.Server)
		if !due(r.Server) || i < 0 || !h.s.Servers[i].Up() || h.Verify(ctx) != nil {
			continue
		}
		n := m.connections(ctx, h, r.Server)
		if n == 0 || n == r.Set && m.setConnections(ctx, h, r.Server, fmt.Sprintf("SET GLOBAL max_connections=%d", r.Was), "it is set back").Err != nil {
			continue
		}
		m.store.SetRaised(store.RaisedLimit{Server: r.Server})
	}
}

// connections is max_connections of a server, 0 where it does not say.
func (m *Monitor) connections(ctx context.Context, h *hands, server string) (n uint64) {
	a := h.Execute(ctx, []operation.Call{{Server: server, SQL: "SELECT @@global.max_connections AS n", Limit: m.timing.Timeout, Reads: true}})[0]
	if a.Err == nil && len(a.Tables) > 0 && len(a.Tables[0].Rows) > 0 {
		n, _, _ = a.Tables[0].Row(0).Uint("n")
	}
	return n
}

func (m *Monitor) setConnections(ctx context.Context, h *hands, server, sql, why string) operation.Answer {
	a := h.Execute(ctx, []operation.Call{{Server: server, SQL: sql, Limit: m.timing.Timeout}})[0]
	m.log.Warn().Str("event", "max_connections_set").Str("server", server).Str("statement", sql).AnErr("error", a.Err).Msg(why)
	return a
}
