package monitor

import (
	"context"
	"errors"
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// reconnect has replicas try again at once that wait before they connect to the primary: by
// default a minute (MASTER_CONNECT_RETRY), in which commits that need an acknowledgement hang.
func (m *Monitor) reconnect(ctx context.Context, h *hands) {
	primary := snapshot.Index(h.s.Servers, m.publisher.Primary().Current)
	if !m.env.Policy.AutoRejoin || m.store.State().Paused || len(m.running()) > 0 || m.publisher.Primary().Advertised != m.publisher.Primary().Current || len(m.ops.before) != len(h.s.Servers) ||
		primary < 0 || !h.s.Servers[primary].Writable() || !m.ops.before[primary].Up() {
		return
	}
	var calls []operation.Call
	for i := range h.s.Servers {
		sv, was := &h.s.Servers[i], &m.ops.before[i]
		link := topology.LinkTo(h.s.Servers, h.s.Graph, primary, i)
		if link == nil || !sv.Up() || sv.Maintenance || sv.SameAs != "" || !waits(link) || h.Now() < m.ops.reconnectAt[sv.Name] ||
			!was.Up() || len(was.Replication) != 1 || !waits(&was.Replication[0]) {
			continue
		}
		calls = append(calls, m.connectNow(*sv, link.Name))
	}
	if len(calls) == 0 || h.Verify(ctx) != nil {
		return
	}
	for i, a := range h.Execute(ctx, calls) {
		if errors.Is(a.Err, operation.ErrNotSent) {
			continue
		}
		m.ops.reconnectAt[calls[i].Server] = h.Now() + m.timing.Settle
		m.log.Info().Str("event", "reconnected").Str("server", calls[i].Server).AnErr("error", a.Err).Msg("the IO thread was restarted: it waited before it would connect to the primary")
	}
}

// connectNow restarts the IO thread of a replica.
func (m *Monitor) connectNow(sv topology.Server, connection string) operation.Call {
	d := dialect.Of(sv)
	return operation.Call{Server: sv.Name, SQL: strings.Join(append(d.Hurried(d.StopReceiving(connection)), d.StartReceiving(connection)), ";"),
		Limit: m.timing.Timeout + sv.StopTakes, Aside: true, Patience: m.timing.Interval / 4}
}

// waits reports whether an attempt of a replica to connect has failed, and it waits before the next one. One that is at its
// first, which can take long, has no error yet.
func waits(r *topology.Replication) bool {
	return r.IO == "Connecting" && r.IOErrno != 0 && !mariadb.NeedsTLS(r.IOErrno) && r.SQL == "Yes"
}
