package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// fences reports whether servers beside the primary are set read-only.
func (m *Monitor) fences() bool {
	return m.env.Policy.AutoRejoin || m.env.Policy.EnforceReadOnly
}

// fenceReturning has the servers that do not answer set read-only in the first
// round trip of their next connection, for as long as this monitor may act.
func (m *Monitor) fenceReturning(fleet *executor.Fleet, s *snapshot.Snapshot, act bool) {
	f := fleet.Connect
	if f == nil {
		return
	}
	var names []string
	if primary := snapshot.Index(s.Servers, m.publisher.Primary().Current); act && primary >= 0 && s.Servers[primary].Writable() {
		for i := range s.Servers {
			sv := &s.Servers[i]
			wanted := (m.fences() && !sv.Maintenance) || sv.Rebuilding != ""
			if i != primary && !sv.Up() && sv.EverSeen && wanted && sv.SameAs == "" {
				names = append(names, sv.Name)
			}
		}
	}
	f.Fence(names, s.Election.Lease)
}

// enforce sets read_only as the policy says: on every server beside the primary,
// and off on the primary.
func (m *Monitor) enforce(ctx context.Context, h *hands) {
	primary := snapshot.Index(h.s.Servers, m.publisher.Primary().Current)
	if primary < 0 || !h.s.Servers[primary].Up() {
		return
	}
	p := &h.s.Servers[primary]
	for name := range m.ops.writable {
		if i := snapshot.Index(h.s.Servers, name); i < 0 || !h.s.Servers[i].Writable() {
			delete(m.ops.writable, name)
		}
	}
	m.enforceSemiSync(ctx, h, primary)
	m.restoreSemiSync(ctx, h, primary)
	var calls []operation.Call
	enforced := (m.env.Policy.EnforceWritable || m.env.Policy.FenceOnLostMajority) && !m.store.State().Paused
	if (enforced || m.store.State().Move.Unfinished() && m.store.State().Move.From == p.Name) && p.ReadOnly == topology.Yes && !h.s.Graph.IsReplica(primary) && !m.anotherWritable(h.s, primary) &&
		m.replaced(h.s, primary) == "" { // else a person has to choose
		calls = append(calls, operation.Call{Server: p.Name, SQL: strings.Join(append(m.lostSemiSync(p, h.s.Rows[primary].Session), dialect.Of(*p).SetWritable()), ";"), Limit: m.timing.Timeout})
	}
	m.send(ctx, h, "writable", calls)
	calls = nil
	if link := m.leftover(h, primary); link != nil {
		d := dialect.Of(*p)
		forget := strings.Join(append(d.Hurried(d.StopReplica(link.Name)), d.ForgetSource(link.Name)), ";")
		calls = append(calls, operation.Call{Server: p.Name, SQL: forget, Limit: m.timing.Timeout + p.StopTakes, Aside: true, Patience: m.timing.Interval / 4})
	}
	m.send(ctx, h, "leftover", calls)
	calls = nil
	if m.fences() {
		wait := m.timing.FenceWait()
		below := h.s.Graph.Below(primary, false)
		for i := range h.s.Servers {
			sv := &h.s.Servers[i]
			if sv.Writable() && (p.ReadOnly != topology.No || m.publisher.Primary().Advertised != p.Name) && !slices.Contains(below, i) && !topology.HasAll(h.s.Servers, primary, i) {
				continue // which of the two is to be the primary is for a person to say
			}
			if i == primary || !sv.Up() || sv.ReadOnly == topology.Unknown || sv.Sealed() || sv.Maintenance || sv.SameAs != "" || m.ops.joins[sv.Name] != nil || h.Now() < m.ops.fenceAt["read_only "+sv.Name] {
				continue
			}
			if !sv.Writable() && h.Now() < m.store.State().WroteAt+m.timing.Settle {
				continue // super_read_only is off while the state is written
			}
			if !sv.Writable() && sv.Rebuilding != "" {
				continue // a clone needs super_read_only to be off
			}
			call := operation.Call{Server: sv.Name, SQL: dialect.Of(*sv).SetReadOnly(wait), Limit: wait + m.timing.Timeout, Wait: wait, Patience: m.timing.Interval / 4}
			if m.waitsForItself(*sv) {
				call.SQL = mariadb.SemiSyncOffForReplication + ";" + call.SQL
			}
			calls = append(calls, call)
		}
	}
	m.send(ctx, h, "read_only", calls)
}

// send runs the calls of one repair and sets its timers.
func (m *Monitor) send(ctx context.Context, h *hands, repair string, calls []operation.Call) {
	if len(calls) == 0 {
		return
	}
	if err := h.Verify(ctx); err != nil {
		return
	}
	for i, a := range h.Execute(ctx, calls) {
		name, on := calls[i].Server, repair == "writable"
		if repair == "leftover" && !errors.Is(a.Err, operation.ErrNotSent) {
			m.ops.fenceAt[repair+" "+name] = h.Now() + m.timing.Settle
			m.log.Warn().Str("event", "leftover_removed").Str("server", name).AnErr("error", a.Err).Msg("a replication connection that is not used was removed from the primary: it would replicate from there later")
			continue
		}
		if errors.Is(a.Err, operation.ErrNotSent) {
			continue // it is tried as soon as the server's lock is this monitor's
		}
		m.ops.fenceAt[repair+" "+name] = h.Now() + m.timing.Interval
		if a.Err == nil {
			delete(m.ops.writable, name)
			m.log.Warn().Str("event", "read_only_enforced").Str("server", name).Bool("writable", on).Msg("read_only was set as the policy says")
			continue
		}
		// Others wait behind a read_only that waits: the next try is far away.
		m.ops.fenceAt[repair+" "+name] = h.Now() + m.timing.Settle
		if !on {
			m.ops.writable[name] = fmt.Sprintf("%s could not be set read-only: %v%s", name, a.Err, m.waiting(ctx, h, h.s.Servers[snapshot.Index(h.s.Servers, name)]))
		}
		m.log.Warn().Str("event", "read_only_failed").Str("server", name).Bool("writable", on).AnErr("error", a.Err).Msg("read_only could not be set")
	}
}

// replaced says why the primary, which is read-only, may not be the one any more whose data is to be
// kept, "" for no reason.
func (m *Monitor) replaced(s *snapshot.Snapshot, primary int) string {
	if source := topology.FollowsOutside(s.Servers, s.Graph, primary); source != "" {
		return "it replicates from " + source + ", which is no server of the cluster"
	}
	if ahead := cmp.Or(topology.Overtaken(s.Servers, primary), topology.Ahead(s.Servers, primary, false)); ahead != "" || m.publisher.Primary().Led {
		return ahead
	}
	return topology.BehindSilent(s.Servers, s.Graph, primary)
}

// resumeEvents enables the scheduled events that replication has disabled on the primary, or a
// switchover, where the operation that moved the primary was cut short. It reports whether nothing is
// left to do.
func (m *Monitor) resumeEvents(ctx context.Context, h *hands, p topology.Server) bool {
	if m.env.Policy.LeaveEvents {
		return true
	}
	if h.Verify(ctx) != nil {
		return false
	}
	if m.ops.enabling == nil || m.ops.enabling.Server() != p.Name {
		m.ops.enabling = operation.EnableEvents(h, p, m.ops.moved)
	}
	ended, names, warnings, err := m.ops.enabling.Advance(ctx, h)
	if !ended {
		return false
	}
	m.ops.enabling = nil
	if names != "" || err != nil || len(warnings) > 0 {
		m.log.Warn().Str("event", "events_enabled").Str("server", p.Name).Str("names", names).Strs("warnings", warnings).AnErr("error", err).
			Msg("scheduled events were enabled: the operation that moved the primary was cut short")
	}
	return !errors.Is(err, executor.ErrMajorityLost) && !errors.Is(err, operation.ErrNotSent) // else it would fail in the same way again
}

// waitsForItself reports whether a server that could not be set read-only may be one
// on which what is replicated waits for a semi-sync acknowledgement that nobody gives,
// as where its my.cnf has the primary side on. read_only waits for that, and so would
// STOP SLAVE.
func (m *Monitor) waitsForItself(sv topology.Server) bool {
	return sv.Flavor == topology.MariaDB && m.ops.writable[sv.Name] != "" && sv.SemiSync.PrimaryOn && !m.env.Policy.LeaveSemiSync &&
		slices.ContainsFunc(sv.Replication, func(l topology.Replication) bool { return l.SQL == "Yes" })
}

// enforceSemiSync turns the primary side of semi-synchronous replication off on
// replicas: with it on, as my.cnf may have it after a restart, what a replica
// applies waits for an acknowledgement that nobody gives. On a read-only server
// that replicates from the primary no client's commit waits for one.
func (m *Monitor) enforceSemiSync(ctx context.Context, h *hands, primary int) {
	if !m.fences() || m.env.Policy.LeaveSemiSync {
		return
	}
	var calls []operation.Call
	for _, i := range h.s.Graph.Below(primary, true) {
		sv := h.s.Servers[i]
		if sv.Up() && sv.ReadOnly == topology.Yes && sv.SemiSync.PrimaryOn && !sv.Maintenance && m.ops.joins[sv.Name] == nil && len(h.s.Graph.Below(i, true)) == 0 && h.Now() >= m.ops.fenceAt["semi_sync "+sv.Name] {
			calls = append(calls, operation.Call{Server: sv.Name, SQL: dialect.Of(sv).SemiSyncPrimaryOff(), Limit: m.timing.Timeout, Patience: m.timing.Interval / 4})
		}
	}
	if len(calls) == 0 || h.Verify(ctx) != nil {
		return
	}
	for i, a := range h.Execute(ctx, calls) {
		if errors.Is(a.Err, operation.ErrNotSent) {
			continue
		}
		m.ops.fenceAt["semi_sync "+calls[i].Server] = h.Now() + m.timing.Settle
		m.log.Warn().Str("event", "semi_sync_enforced").Str("server", calls[i].Server).AnErr("error", a.Err).
			Msg("the primary side of semi-sync was turned off on a replica")
	}
}

const commitsWait = "commits wait there for a semi-sync acknowledgement"

// waiting says how many commits on a server wait for an acknowledgement: while
// they do, read_only cannot be set, and nothing else can be committed either.
func (m *Monitor) waiting(ctx context.Context, h *hands, s topology.Server) string {
	var tables []sqlrows.Table
	var err error
	if f, able := h.Fleet.Side, h.Fleet.Side != nil; able {
		// The connection that was to set it read-only may still be at that.
		tables, err = f.Look(ctx, s.Name, dialect.Of(s).WaitingCommits())
	} else {
		a := h.Execute(ctx, []operation.Call{{Server: s.Name, SQL: dialect.Of(s).WaitingCommits(), Limit: m.timing.Timeout, Reads: true}})[0]
		tables, err = a.Tables, a.Err
	}
	if err != nil || len(tables) == 0 || len(tables[0].Rows) == 0 {
		return ""
	}
	if n := tables[0].Row(0).String("Value"); n != "" && n != "0" {
		return fmt.Sprintf("; %s "+commitsWait+" that will not come, and while they do nothing else is committed; they are not ended, since that would commit them there alone", n)
	}
	return ""
}

// leftover is a connection of the primary over which it would replicate from another member when
// either is started again, nil for none: a stopped one to a server that replicates from it, which a
// promotion leaves that was cut short, or one to a server that does not answer, as a former primary
// has it that became a replica, and took over again when both had crashed.
func (m *Monitor) leftover(h *hands, primary int) *topology.Replication {
	p := &h.s.Servers[primary]
	if !m.env.Policy.AutoRejoin || m.store.State().Paused || !p.Writable() || m.ops.current != nil || h.Now() < m.ops.fenceAt["leftover "+p.Name] {
		return nil
	}
	below := h.s.Graph.Below(primary, true)
	for _, i := range h.s.Graph.Sources(primary) {
		link := topology.LinkTo(h.s.Servers, h.s.Graph, i, primary)
		stopped := link.IO == "No" && link.SQL == "No" && slices.Contains(below, i)
		silent := link.IO != "Yes" && !h.s.Servers[i].Up() && m.publisher.Primary().Advertised == p.Name
		if (stopped || silent) && gtid.Backlog(link.Received, p.SlavePos) == 0 {
			return link
		}
	}
	return nil
}

// anotherWritable reports whether something can be committed on another server than
// the primary. On one that could not be set read-only, since commits wait there for an
// acknowledgement that will not come, nothing can, where semi-sync never falls back.
func (m *Monitor) anotherWritable(s *snapshot.Snapshot, primary int) bool {
	for i := range s.Servers {
		sv := &s.Servers[i]
		stuck := sv.SemiSync.Waits() && strings.Contains(m.ops.writable[sv.Name], commitsWait)
		if i != primary && sv.Writable() && !stuck {
			return true
		}
	}
	return false
}

// rejoin starts what brings stray servers to the primary, where that is wanted.
func (m *Monitor) rejoin(ctx context.Context, h *hands) (again time.Duration) {
	if !m.env.Policy.AutoRejoin || m.store.State().Paused {
		clear(m.ops.refused)
		clear(m.ops.resumed) // else what was refused is neither tried again nor named
		return 0
	}
	c := m.sight(h.s)
	if c.Primary < 0 || !c.Servers[c.Primary].Writable() || m.publisher.Primary().Advertised != c.Servers[c.Primary].Name {
		return 0
	}
	only := "" // the former primary can be the one that has to acknowledge, while another cannot follow
	if run := m.ops.current; run != nil && !run.Ended() {
		if run.Plan.Kind != operation.Failover || !run.Turned() {
			return 0
		}
		only = run.Plan.From
	}
	for i, sv := range c.Servers {
		if only != "" && sv.Name != only {
			continue // the failover is at it
		}
		reason, lasting := operation.Stray(c, i)
		if reason == "" {
			delete(m.ops.strayAt, sv.Name)
			if m.ops.joins[sv.Name] == nil {
				delete(m.ops.refused, sv.Name)
			}
			continue
		}
		if m.ops.strayAt[sv.Name] == 0 {
			m.ops.strayAt[sv.Name] = max(h.Now(), 1)
		}
		if lasting && h.Now()-m.ops.strayAt[sv.Name] < m.timing.Settle {
			continue
		}
		if m.ops.joins[sv.Name] != nil || h.Now() < m.ops.joinAt[sv.Name] {
			continue
		}
		// Where it still gets nothing after that, it would fail in the same way again.
		from := c.Servers[c.Primary].Name + " " + sv.CurrentPos.String()
		if (operation.Halted(c, i) || operation.LoginOutdated(c, i)) && m.ops.resumed[sv.Name] == from {
			if r, failed := m.ops.refused[sv.Name]; failed {
				r.Remedy = "mend that, then lockstepctl call rejoin " + sv.Name
				m.ops.refused[sv.Name] = r
			}
			continue
		}
		r := operation.Request{Kind: operation.Rejoin, To: sv.Name, Automatic: true}
		plan, err := m.planRejoin(ctx, h, r)
		var refused *operation.RefusedError
		switch {
		case errors.As(err, &refused) && refused.Refusals[0].Code == "too_early":
			again = env.Soonest(again, env.MinGap)
		case errors.As(err, &refused) && refused.Refusals[0].Code == "already_joined":
			delete(m.ops.refused, sv.Name) // by now
		case errors.As(err, &refused):
			m.ops.refused[sv.Name] = refused.Refusals[0]
			m.ops.joinAt[sv.Name] = h.Now() + m.timing.Settle
		case err != nil:
			m.ops.joinAt[sv.Name] = h.Now() + m.timing.Settle
		default:
			m.ops.joins[sv.Name] = m.start(h, plan, r)
			m.ops.resumed[sv.Name] = from
			again = env.MinGap
		}
	}
	return again
}

// planRejoin plans with the server as the tick before saw it and the primary as
// this one did, so that nothing that the primary logged in between looks errant.
func (m *Monitor) planRejoin(ctx context.Context, h *hands, r operation.Request) (operation.Plan, error) {
	c := m.lookedBefore(h, r.To)
	plan, err := operation.PlanRejoin(c, m.env.Policy, r, m.checks.Binlogs.OfPrimary(ctx, h.Executor, c))
	if refused, ok := errors.AsType[*operation.RefusedError](err); ok && refused.Refusals[0].Code == "errant" {
		if text := m.checks.Errant.Explain(ctx, h.Executor, c.Servers[c.Index(r.To)], c.Servers[c.Primary].BinlogState); text != "" {
			refused.Refusals[0].Text += "; " + text
		}
	}
	return plan, err
}

// lookedBefore is what is known of the servers, with one as the tick before saw it.
func (m *Monitor) lookedBefore(h *hands, server string) operation.Cluster {
	c := m.sight(h.s)
	i := c.Index(server)
	if i >= 0 && c.Primary >= 0 && i != c.Primary {
		if len(m.ops.before) == len(c.Servers) && m.ops.before[i].Up() && c.Servers[i].Up() {
			c.Servers = slices.Clone(c.Servers)
			c.Servers[i] = m.ops.before[i]
			c.Servers[i].Settings = h.s.Servers[i].Settings
			c.Graph = topology.NewGraph(c.Servers)
		}
	}
	return c
}

// remedyNotReadOnly warns of the clean stop: it ends the sessions that wait for an
// acknowledgement, and so commits their transactions on that server alone.
const remedyNotReadOnly = "kill the server with SIGKILL (kill -9) and start it again: it drops what no replica acknowledged if it starts as a semi-sync replica " +
	"(rpl_semi_sync_slave_enabled=ON, init-rpl-role=SLAVE; MariaDB 10.5 drops nothing and has to be seeded anew), and is joined; if it does not start (\"Cannot truncate the binary log\"), rebuild it; a clean stop commits there alone what waits for an acknowledgement"

// remedyNotReadOnlyMySQL is the same for MySQL, which commits after a crash what its
// binary log has.
const remedyNotReadOnlyMySQL = "bring a replica of it back, which acknowledges them; else kill the server with SIGKILL (kill -9) and seed it anew: it commits what no replica has acknowledged, whether it is stopped or killed"

// remedyNotSuperReadOnly is for a MySQL server that is read-only already, where no commit
// waits for an acknowledgement.
const remedyNotSuperReadOnly = "only super_read_only could not be set: a transaction or a table lock there does not end, see SHOW PROCESSLIST; it is set when that has ended"

// leftReadOnly names a primary that has been read-only for two ticks, and that nothing opens.
func (m *Monitor) leftReadOnly(s *snapshot.Snapshot) []FaultView {
	i := snapshot.Index(s.Servers, m.publisher.Primary().Current)
	if i < 0 || s.Election.Role != election.Primary || m.publisher.Primary().Advertised != "" || len(m.running()) > 0 || len(m.ops.before) != len(s.Servers) {
		return nil
	}
	for _, sv := range []topology.Server{s.Servers[i], m.ops.before[i]} {
		if !sv.Up() || sv.ReadOnly != topology.Yes {
			return nil
		}
	}
	if s.Graph.IsReplica(i) || m.anotherWritable(s, i) {
		return nil // it may be another one by now
	}
	name := m.publisher.Primary().Current
	if ahead := m.replaced(s, i); ahead != "" {
		return []FaultView{{Code: "read_only_primary", Server: name, Text: fmt.Sprintf("the primary %s is read-only, and %s: nobody can write, and nothing is opened by itself", name, ahead),
			Remedy: "choose the server whose data is to be kept (docs/runbooks/errant.md says how to compare them), and SET GLOBAL read_only=0 there"}}
	}
	return []FaultView{{Code: "read_only_primary", Server: name, Text: "the primary " + name + " is read-only: nobody can write",
		Remedy: strings.Join(append(m.lostSemiSync(&s.Servers[i], s.Rows[i].Session), "SET GLOBAL read_only=0"), "; ") + "; -- on " + name + "; enforce_writable has the monitor do that, except during a pause"}}
}

// operationFaults are what operations could not or must not do, by server.
func (m *Monitor) operationFaults(s *snapshot.Snapshot) []FaultView {
	var out []FaultView
	for _, s := range m.d.servers {
		if r, ok := m.ops.refused[s.Name]; ok {
			out = append(out, FaultView{Code: "not_joined", Server: s.Name, Text: r.Text, Remedy: r.Remedy})
		}
		if text, ok := m.ops.writable[s.Name]; ok {
			out = append(out, FaultView{Code: "not_read_only", Server: s.Name, Text: text, Remedy: m.remedyNotReadOnly(s.Name, text)})
		}
	}
	out = append(out, m.rebuildFaults()...)
	out = append(out, m.semiSyncFault(s)...)
	for _, f := range m.store.Faults(s, m.ops.acting) {
		out = append(out, FaultView(f))
	}
	return out
}

func (m *Monitor) remedyNotReadOnly(server, text string) string {
	i := snapshot.Index(m.ops.before, server)
	switch {
	case i < 0 || m.ops.before[i].Flavor != topology.MySQL:
		return remedyNotReadOnly
	case m.ops.before[i].ReadOnly == topology.Yes && !strings.Contains(text, commitsWait):
		return remedyNotSuperReadOnly
	}
	return remedyNotReadOnlyMySQL
}

// resume completes what an interrupted operation has left, and records the semi-sync settings.
func (m *Monitor) resume(ctx context.Context, h *hands) {
	primary := snapshot.Index(h.s.Servers, m.publisher.Primary().Current)
	if primary < 0 || !h.s.Servers[primary].Writable() {
		m.ops.enabling = nil // else its time would run out
	}
	if primary < 0 || !h.s.Servers[primary].Up() {
		return
	}
	p := &h.s.Servers[primary]
	if mv := m.store.State().Move; mv.From != "" && !mv.Ended && m.ops.current == nil && p.Writable() && m.resumeEvents(ctx, h, *p) {
		m.store.SetMove(store.Move{From: mv.From, To: mv.To, Ended: true}) // there is a primary: nothing else is left to mend
		if mv.To != p.Name {
			m.ops.stopped[mv.To] = h.Now() + operation.StopTakes
		}
	}
	if m.store.State().EventsPending != "" && m.ops.current == nil && p.Writable() && (m.store.State().EventsPending != p.Name || m.resumeEvents(ctx, h, *p)) {
		m.store.SetEventsPending("")
	}
}
