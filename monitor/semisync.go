package monitor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// rowSemiSync is the row of what the primary side of semi-synchronous replication is set to.
const rowSemiSync = "semi-sync"

// primarySide is what the primary side of semi-synchronous replication is to be set to: what
// was seen on a primary that ran. A primary that is started again has what my.cnf says, which is
// off where a replica of the same my.cnf must not wait for itself, and would acknowledge from then
// on what nobody else has.
type primarySide struct {
	server string
	set    topology.SemiSync
	// started is when the server was started on which it was seen, as it said on the connection
	// session; zero where another monitor saw it, no later than started.
	started time.Duration
	session uint64
}

// again reports whether a server was started again since: a connection, or what a server says on it
// of its start, never goes on after that.
func (s primarySide) again(p *topology.Server, session uint64) bool {
	if s.session == 0 {
		return s.server != p.Name || p.StartedAt > s.started+restartSlack
	}
	return s.server != p.Name || s.session != session || s.started != p.StartedAt
}

type semiSyncRow struct {
	Server        string `json:"server"`
	On            bool   `json:"on"`
	TimeoutMS     int64  `json:"timeout_ms,omitempty"`
	WaitPoint     string `json:"wait_point,omitempty"`
	WaitNoReplica bool   `json:"wait_no_replica,omitempty"`
	WaitCount     int    `json:"wait_count,omitempty"`
}

func newSemiSyncRow(server string, s topology.SemiSync) semiSyncRow {
	return semiSyncRow{server, s.PrimaryOn, s.Timeout.Milliseconds(), s.WaitPoint, s.WaitNoReplica, s.WaitCount}
}

// suspended reports whether a failover has left semi-sync off on the primary for lack of replicas: the
// recorded settings are still those of its predecessor.
func (s primarySide) suspended(p *topology.Server, policy operation.Policy) bool {
	allowed := policy.NoAcknowledger == operation.NoAcknowledgerAsync && !policy.LeaveSemiSync
	off := p.SemiSync.Known && !p.SemiSync.PrimaryOn
	return allowed && off && s.set.PrimaryOn && s.server != p.Name
}

// suspendedFaults names such a primary, in every monitor.
func (s primarySide) suspendedFaults(p *topology.Server, policy operation.Policy) []FaultView {
	if !s.suspended(p, policy) {
		return nil
	}
	return []FaultView{{Code: "semi_sync_suspended", Server: p.Name,
		Text:   "semi-sync is off on " + p.Name + ", because the failover left too few replicas: another failure loses committed transactions",
		Remedy: "start or rebuild a replica; semi-sync is turned on again when it has caught up"}}
}

func (r semiSyncRow) side(at time.Duration) primarySide {
	return primarySide{server: r.Server, started: at, set: topology.SemiSync{Known: true, PrimaryOn: r.On,
		Timeout: time.Duration(r.TimeoutMS) * time.Millisecond, WaitPoint: r.WaitPoint, WaitNoReplica: r.WaitNoReplica, WaitCount: r.WaitCount}}
}

// lostSemiSync are the statements that give a primary which was started again the settings of
// the primary side that it had, none where it has them. What somebody changes on one that runs
// is what it is to have from then on.
func (m *Monitor) lostSemiSync(p *topology.Server, session uint64) []string {
	side, now := &m.shared.semiSync, p.SemiSync
	if !now.Known || m.d.cfg.Policy.LeaveSemiSync || side.suspended(p, m.d.cfg.Policy) {
		return nil
	}
	if !now.PrimaryOn && side.set.PrimaryOn && side.again(p, session) {
		return dialect.Of(*p).SemiSyncLike(side.set)
	}
	return nil
}

func (m *Monitor) recordSemiSync(p *topology.Server, session uint64) {
	side, now := &m.shared.semiSync, p.SemiSync
	if !now.Known || m.d.cfg.Policy.LeaveSemiSync || !p.Writable() || m.lostSemiSync(p, session) != nil || side.suspended(p, m.d.cfg.Policy) {
		return
	}
	had := *side
	*side = primarySide{p.Name, now, p.StartedAt, session}
	if row := newSemiSyncRow(p.Name, now); (had.set.PrimaryOn || now.PrimaryOn) && row != newSemiSyncRow(had.server, had.set) {
		m.keep(rowSemiSync, row)
	}
}

// restores reports whether a primary gets back by itself what it lost when it was started again.
func (m *Monitor) restores() bool { return m.d.cfg.Policy.EnforceWritable || m.fences() }

// restoreSemiSync gives a primary that takes writes its settings back.
func (m *Monitor) restoreSemiSync(ctx context.Context, h *hands, i int) {
	p := &h.s.servers[i]
	statements := m.lostSemiSync(p, h.s.rows[i].Session)
	resume := m.shared.semiSync.suspended(p, m.d.cfg.Policy) && i < len(m.ops.before) && m.sight(h.s).CanResumeSemiSync(m.ops.before[i].BinlogPos)
	if resume {
		statements = dialect.Of(*p).SemiSyncLike(m.shared.semiSync.set)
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
func (m *Monitor) semiSyncFault(s scene) []FaultView {
	i := indexOf(s.servers, m.mem.chosen)
	if !m.ops.acting || i < 0 || !s.servers[i].Writable() || m.restores() && !m.ops.semiSyncFailed {
		return nil
	}
	lost := strings.Join(m.lostSemiSync(&s.servers[i], s.rows[i].Session), "; ")
	if lost == "" {
		return nil
	}
	return []FaultView{{Code: "semi_sync_lost", Server: m.mem.chosen,
		Text:   fmt.Sprintf("%s was started again, and the primary side of semi-sync is off there, which was on before: it acknowledges commits that no replica has", m.mem.chosen),
		Remedy: lost + "; -- on " + m.mem.chosen}}
}
