package monitor

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// suspendedFaults names such a primary, in every monitor.
func suspendedFaults(s store.SemiSync, p *topology.Server, policy operation.Policy) []FaultView {
	if !s.Suspended(p, &policy) {
		return nil
	}
	return []FaultView{{Code: "semi_sync_suspended", Server: p.Name,
		Text:   "semi-sync is off on " + p.Name + ", because the failover left too few replicas: another failure loses committed transactions",
		Remedy: "start or rebuild a replica; semi-sync is turned on again when it has caught up"}}
}

// lostSemiSync returns the statements that restore the semi-sync settings of a restarted primary.
func (m *Monitor) lostSemiSync(p *topology.Server, session uint64) []string {
	if recorded := m.store.State().SemiSync; !m.env.Policy.LeaveSemiSync && recorded.LostBy(p, session) && !recorded.Suspended(p, &m.env.Policy) {
		return dialect.Of(*p).SemiSyncLike(recorded.Settings)
	}
	return nil
}

// restores reports whether a primary gets back by itself what it lost when it was started again.
func (m *Monitor) restores() bool { return m.env.Policy.EnforceWritable || m.fences() }

// restoreSemiSync gives a primary that takes writes its settings back.
func (m *Monitor) restoreSemiSync(ctx context.Context, h *hands, i int) {
	p := &h.s.Servers[i]
	statements := m.lostSemiSync(p, h.s.Rows[i].Session)
	resume := m.store.State().SemiSync.Suspended(p, &m.env.Policy) && i < len(m.ops.before) && m.sight(h.s).CanResumeSemiSync(m.ops.before[i].BinlogPos)
	if resume {
		statements = dialect.Of(*p).SemiSyncLike(m.store.State().SemiSync.Settings)
	}
	if len(statements) == 0 || !p.Writable() {
		m.ops.semiSyncFailed = false
		return
	}
	if (!resume && !m.restores()) || h.Now() < m.ops.fenceAt[p.Name] {
		return
	}
	if h.Verify(ctx) != nil {
		return
	}
	a := h.Execute(ctx, []operation.Call{{Server: p.Name, SQL: strings.Join(statements, ";"), Limit: m.timing.Timeout}})[0]
	if errors.Is(a.Err, operation.ErrNotSent) {
		return
	}
	m.ops.semiSyncFailed = a.Err != nil
	m.ops.fenceAt[p.Name] = h.Now() + m.timing.Interval
	m.log.Warn().Str("event", "semi_sync_restored").Str("server", p.Name).AnErr("error", a.Err).
		Msg("semi-sync was turned on again on the primary")
}

// semiSyncFault names a primary that has lost them where they are not given back by themselves.
func (m *Monitor) semiSyncFault(s *snapshot.Snapshot) []FaultView {
	i := snapshot.Index(s.Servers, m.publisher.Primary().Current)
	if !m.ops.acting || i < 0 || !s.Servers[i].Writable() || m.restores() && !m.ops.semiSyncFailed {
		return nil
	}
	lost := strings.Join(m.lostSemiSync(&s.Servers[i], s.Rows[i].Session), "; ")
	if lost == "" {
		return nil
	}
	return []FaultView{{Code: "semi_sync_lost", Server: m.publisher.Primary().Current,
		Text:   fmt.Sprintf("%s was started again, and the primary side of semi-sync is off there, which was on before: it acknowledges commits that no replica has", m.publisher.Primary().Current),
		Remedy: lost + "; -- on " + m.publisher.Primary().Current}}
}
