package monitor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
	"github.com/lockstep-ha/lockstep/monitor/internal/rebuild"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// maxRecords bounds the history that a monitor keeps.
const maxRecords = 100

// operations is what the loop remembers of operations. It is owned by the
// goroutine of Run.
type operations struct {
	detector operation.Detector
	verdict  operation.Verdict
	// current moves the primary; joins bring servers to it, by name.
	current *operation.Run
	// lingering are some that have ended: a server may go on with what they have sent.
	lingering []*operation.Run
	// blocking is one that has ended and has left commits blocked.
	blocking *operation.Run
	// enabling are events of the primary that an operation has left disabled.
	enabling *operation.Enabling
	raises   map[string]int
	// moved is the operation that has moved the primary last, or tried to.
	moved *operation.Run
	joins map[string]*operation.Run
	// retryAt is the earliest instant of the next automatic failover after one that
	// failed; joinAt the same for each server.
	retryAt time.Duration
	joinAt  map[string]time.Duration
	// reconnectAt is the earliest instant at which the IO thread of a server is restarted again.
	reconnectAt map[string]time.Duration
	// fenceAt is the earliest instant at which read_only is set on a server again.
	fenceAt map[string]time.Duration
	fenced  fenced
	// minorityAt is the earliest instant of the next attempt to fence without a majority.
	minorityAt time.Duration
	// refused is why a server is not joined.
	refused map[string]operation.Refusal
	// writable is why a server that should be read-only is not.
	writable map[string]string
	// strayAt is since when a server has been where it does not belong.
	strayAt map[string]time.Duration
	// resumed is with which primary and from where a server was last told to replicate.
	resumed map[string]string
	// former are the servers that this monitor has moved the primary away from.
	former map[string]bool
	// stopped are those on which an operation that failed may have stopped replication, or may do so
	// until an instant.
	stopped map[string]time.Duration
	// drained are those of them that had applied all by then.
	drained map[string]bool
	// powerless are servers that have refused a step for a missing privilege, and when: grants are read
	// anew with a new connection only.
	powerless map[string]time.Duration
	// blank are those that have been the primary without a single transaction, and have none.
	blank map[string]bool
	// before are the servers as the tick before saw them.
	before         []topology.Server
	fencing        fencing
	lowDiskMoved   bool
	lowDiskMovedAt time.Duration
	// acting is true while this monitor is the settled primary monitor; last is what
	// it has acted with.
	acting bool
	last   *hands
	serial int
	closed []operation.Record
	// semiSyncFailed is true if the last attempt to restore semi-sync failed.
	semiSyncFailed bool
	// notYet is why no failover is started though the primary has failed.
	notYet string
	logged map[string]int
	// count is how many operations have ended, published how many of them other
	// goroutines can see.
	count, published int
}

func newOperations() operations {
	return operations{raises: map[string]int{}, joins: map[string]*operation.Run{}, joinAt: map[string]time.Duration{}, fenceAt: map[string]time.Duration{}, reconnectAt: map[string]time.Duration{},
		writable: map[string]string{}, strayAt: map[string]time.Duration{}, resumed: map[string]string{}, former: map[string]bool{}, stopped: map[string]time.Duration{}, drained: map[string]bool{}, powerless: map[string]time.Duration{}, blank: map[string]bool{},
		refused: map[string]operation.Refusal{}, logged: map[string]int{}}
}

// resign drops what is only valid while this monitor leads.
func (o *operations) resign() {
	o.acting, o.notYet, o.semiSyncFailed, o.enabling, o.moved = false, "", false, nil, nil
	clear(o.refused)
	clear(o.raises)
	clear(o.writable)
	clear(o.resumed)
	clear(o.strayAt)
	clear(o.joinAt)
	clear(o.fenceAt)
	clear(o.reconnectAt)
}

// assess looks for a failed primary. It runs in every tick, whatever the role.
func (m *Monitor) assess(s *snapshot.Snapshot) {
	since := s.Now
	if s.Election.Role != election.Secondary && s.Election.Since != 0 {
		since = s.Election.Since
	}
	if s.Election.Tally.Mode == election.None {
		since = 0
	}
	c := m.sight(s)
	if s.Election.Role == election.Secondary && m.publisher.Primary().Advertised == "" {
		// Nobody says which server it is, as where somebody else has taken the primary lock:
		// what replicas receive is remembered all the same.
		if seen := topology.ChoosePrimary(s.Servers, s.Graph, ""); seen.Name != "" {
			c.Primary = snapshot.Index(s.Servers, seen.Name)
		}
	}
	locked := false
	if c.Primary >= 0 && s.Election.Tally.Mode != election.None {
		l := s.Rows[c.Primary].PrimaryLock
		locked = l.State == locks.Other && !l.Forged() // nobody follows that of a person
	}
	m.ops.verdict = m.ops.detector.Look(operation.Sight{Cluster: c, Timing: s.Timing, Mode: s.Election.Tally.Mode, MajoritySince: since, Policy: m.env.Policy,
		Locked: locked, Patient: len(m.d.cfg.TrustedLockUsers) > 0 || m.mayFence(s)})
}

// operate is step 6 of a tick: what a primary monitor changes on the servers. It
// returns after what time the next tick should begin, zero for an interval.
func (m *Monitor) operate(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot) (again time.Duration) {
	h := m.hands(fleet, s)
	defer m.record()
	defer func() { m.letGo(ctx, h) }()
	m.checks.Errant.Observe(s)
	m.forgetStopped(s)
	m.noteBlank(s)
	defer func() { m.ops.before = s.Servers }()
	notPrimary := func(Command) (Reply, error) {
		return Reply{}, fmt.Errorf("%w: %s; %s", ErrNotPrimaryMonitor, s.Election.Reason, primaryMonitor(s))
	}
	if s.Election.Role != election.Primary && !s.Election.Quick {
		m.fenceReturning(fleet, s, false)
		m.abandon(h, s)
		m.answer(notPrimary)
		m.fenceMinority(ctx, fleet, s)
		m.store.Read(ctx, h.Executor, m.ops.current != nil)
		m.ops.resign()
		m.store.ForgetUnshared()
		return 0
	}
	if !m.ops.acting {
		m.ops.acting = true
		m.store.Invalidate() // what others have done since counts
	}
	m.ops.last = h
	if s.Election.Quick {
		// A majority that has not settled replaces a dead primary, and no more.
		m.fenceReturning(fleet, s, false)
		m.store.Read(ctx, h.Executor, m.ops.current != nil)
		m.answer(notPrimary)
		m.failover(ctx, h)
		return env.Soonest(env.Soonest(again, m.advance(ctx, h)), m.urgent(s))
	}
	m.fenceReturning(fleet, s, true)
	m.store.Read(ctx, h.Executor, m.ops.current != nil)
	if run := m.ops.current; run != nil && run.Turned() && run.Plan.To != m.publisher.Primary().Current {
		run.Abandon(h, m.publisher.Primary().Current+" is the primary now")
		m.finish(h.Now())
	}
	m.answer(func(c Command) (Reply, error) { return m.command(ctx, h, c) })
	if m.store.Unknown(s) {
		// Only an operator's commands run: the table may hold a pause or a server in maintenance.
		m.failover(ctx, h)
		return m.advance(ctx, h)
	}
	rebuild.ReviewOrphans(m.env, m.store, h.Snapshot, func(server string) *operation.Run { return m.ops.joins[server] })
	m.failover(ctx, h)
	m.leaveLowDisk(ctx, h)
	chosen := m.publisher.Primary().Current
	if m.store.State().EventsPending != "" && m.ops.current != nil && m.ops.current.Plan.Kind == operation.Failover {
		// Before what follows the promotion, which the next primary monitor may have to end. In a switchover that
		// would wait for the former primary, whose commits are blocked.
		m.writeState(ctx, h)
	}
	again = env.Soonest(again, m.advance(ctx, h))
	if m.foreground() || m.publisher.Primary().Current != chosen {
		// What this tick has seen is older than the new primary.
		return env.Soonest(again, m.urgent(s))
	}
	m.admit(ctx, h)
	m.enforce(ctx, h)
	m.reconnect(ctx, h)
	m.resume(ctx, h)
	if e := m.ops.enabling; e != nil && !e.Waits() {
		again = env.Soonest(again, env.MinGap)
	}
	m.store.RecordPrimary(h.Snapshot)
	again = env.Soonest(again, m.rejoin(ctx, h))
	m.writeState(ctx, h)
	return env.Soonest(again, m.urgent(s))
}

// noteBlank notes whether the primary has ever had a transaction: one that has had none may come
// back empty, and another one that does was installed anew.
func (m *Monitor) noteBlank(s *snapshot.Snapshot) {
	for i := range s.Servers {
		sv := &s.Servers[i]
		switch {
		case !sv.Up() || !s.Rows[i].Answered:
		case !sv.CurrentPos.IsEmpty() || !sv.BinlogState.IsEmpty():
			delete(m.ops.blank, sv.Name)
		case sv.Name == m.publisher.Primary().Current:
			m.ops.blank[sv.Name] = true
		}
	}
}

// gate says whether automatic failover may run.
func (m *Monitor) gate(s *snapshot.Snapshot) failover.Gate {
	return failover.Gate{
		Disabled: !m.env.Policy.AutoFailover, StateUnknown: m.store.Unknown(s), Paused: m.store.State().Paused,
		Cooldown: m.blocked(s.Now), RateLimit: m.brake.check(m.cluster, s.Now),
	}
}

// urgent is how soon to look again while the primary has failed and this monitor
// is to replace it.
func (m *Monitor) urgent(s *snapshot.Snapshot) time.Duration {
	v := m.ops.verdict
	switch {
	case !v.Failed || !m.gate(s).Open():
		return 0
	case v.Dead && s.Now < v.At:
		return max(min(v.At-s.Now, 20*time.Millisecond), env.MinGap)
	case v.Almost:
		return 20 * time.Millisecond
	case v.At != 0 && s.Now < v.At-m.headStart():
		return max(min(v.At-m.headStart()-s.Now, s.Timing.Interval/4), env.MinGap)
	}
	return s.Timing.Interval / 4
}

// foreground reports whether an operation is under way that has not had its effect.
func (m *Monitor) foreground() bool {
	return m.ops.current != nil && !m.ops.current.Turned() && !m.ops.current.Ended()
}

// answer takes the waiting command, if any.
func (m *Monitor) answer(f func(Command) (Reply, error)) {
	select {
	case a := <-m.inbox:
		if !a.taken.CompareAndSwap(false, true) {
			return // whoever asked does not wait for it any more
		}
		r, err := f(a.cmd)
		m.record()
		a.reply <- answered{r, err}
	default:
	}
}

// abandon ends everything under way: the majority is gone.
func (m *Monitor) abandon(h *hands, s *snapshot.Snapshot) {
	why := "the majority was lost: "
	if s.Election.Role == election.Settling {
		why = "this monitor has stood still, or lost the majority for a moment: it "
	}
	for _, r := range m.running() {
		r.Abandon(h, why+s.Election.Reason)
	}
	m.finish(h.Now())
}

// wrapUp takes back, when the monitor stops, what an operation has begun and not
// ended. What follows a promotion is left to the next primary monitor.
func (m *Monitor) wrapUp(ctx context.Context) {
	h := m.ops.last
	if h == nil || !m.ops.acting {
		return
	}
	m.lower(ctx, h, func(string) bool { return true }) // the next primary monitor raises it again where it has to
	if len(m.running()) == 0 {
		m.writeState(ctx, h)
		return
	}
	if m.foreground() {
		m.ops.current.Stop()
		m.ops.current.Advance(ctx, m.sight(h.s), h)
	}
	for _, r := range m.running() {
		if !r.Ended() {
			r.Abandon(h, "the monitor is stopping")
		}
	}
	m.finish(h.Now())
	m.writeState(ctx, h) // such as that a rebuild is over
	m.record()
}

func (m *Monitor) running() []*operation.Run {
	var out []*operation.Run
	if m.ops.current != nil {
		out = append(out, m.ops.current)
	}
	for _, s := range m.d.servers {
		if r := m.ops.joins[s.Name]; r != nil {
			out = append(out, r)
		}
	}
	return out
}

// unsettledFor is how long replicas may take to follow a new primary before it is a fault.
const unsettledFor = 3 * time.Second

// unsettled reports whether replicas may be disconnected because of an operation.
func (m *Monitor) unsettled() bool {
	return slices.ContainsFunc(m.running(), func(r *operation.Run) bool {
		since := r.Record.StartedAt
		if r.Record.TurnedAt != nil {
			since = *r.Record.TurnedAt
		}
		return r == m.ops.current && !r.Turned() || m.clock.Wall().Sub(since) < unsettledFor
	})
}

// failover starts an automatic failover where one is due, and says why not.
func (m *Monitor) failover(ctx context.Context, h *hands) {
	m.ops.notYet = ""
	v, now := m.ops.verdict, h.Now()
	if !v.Failed || m.foreground() {
		return
	}
	policy := m.env.Policy
	switch gate := m.gate(h.s); {
	case !gate.Open():
		m.ops.notYet = gate.Reason()
	case v.At == 0 || v.At-now > m.headStart() || (h.s.Election.Quick && !v.Dead):
		m.ops.notYet = v.Reason
	case now < m.ops.retryAt:
		m.ops.notYet = fmt.Sprintf("the last attempt failed; the next is in %v", (m.ops.retryAt - now).Round(time.Millisecond))
	case v.Dead && now < v.At:
		m.ops.notYet = v.Reason
	default:
		m.lookForLocks(ctx, h)
		m.checks.Binlogs.RefreshCandidates(ctx, h.Executor)
		r := operation.Request{Kind: operation.Failover, Automatic: true, NotBefore: v.At}
		plan, err := operation.PlanFailover(m.sight(h.s), policy, r)
		if err != nil {
			m.ops.notYet = err.Error()
			return
		}
		if m.ops.notYet = m.brake.take(m.cluster, now); m.ops.notYet != "" {
			return
		}
		plan.Reason = v.Reason + "; " + plan.Reason
		m.begin(ctx, h, plan, r)
	}
}

// lookAtPrimary notes what speaks against a switchover on the primary: transactions that could still be
// committed there after it, and a session that has locked it.
func (m *Monitor) lookAtPrimary(ctx context.Context, h *hands) {
	i := snapshot.Index(h.s.Servers, m.publisher.Primary().Current)
	if i < 0 || !h.s.Servers[i].Up() {
		return
	}
	sv := &h.s.Servers[i]
	sql, prepared := dialect.Of(*sv).PreparedTransactions(), true
	if sql == "" {
		sql, prepared = dialect.Of(*sv).WriteLock(), false
	}
	a := h.Execute(ctx, []operation.Call{{Server: sv.Name, SQL: sql, Limit: m.timing.Timeout, Reads: true, Patience: m.timing.Interval / 4}})[0]
	switch {
	case !prepared:
		sv.Locked = mariadb.GaveUpWaiting(a.Code)
	case len(a.Tables) > 1:
		sv.Prepared = uint64(len(a.Tables[1].Rows))
	case len(a.Tables) > 0: // the account may not list them
		sv.Prepared, _, _ = a.Tables[0].Row(0).Uint("prepared") // else none is known
	}
}

// lookForLocks notes which of the servers that could be promoted a session has locked, as a
// backup does, and where a client has the primary lock. One that does not say so at once is taken to be free.
func (m *Monitor) lookForLocks(ctx context.Context, h *hands) {
	var calls []operation.Call
	for _, i := range h.s.Graph.Replicas(snapshot.Index(h.s.Servers, m.publisher.Primary().Current), false) {
		if l := h.s.Rows[i].PrimaryLock; l.Forged() {
			h.s.Servers[i].ForgedLock = l.Holder.ConnectionID
		}
		if sv := h.s.Servers[i]; sv.Up() {
			calls = append(calls, operation.Call{Server: sv.Name, SQL: dialect.Of(sv).WriteLock(), Limit: m.timing.Timeout, Reads: true, Patience: m.timing.Interval / 4})
		}
	}
	for k, a := range h.Execute(ctx, calls) {
		h.s.Servers[snapshot.Index(h.s.Servers, calls[k].Server)].Locked = mariadb.GaveUpWaiting(a.Code) || (len(a.Tables) > 0 && len(a.Tables[0].Rows) > 0)
	}
}

// headStart is how long before a failover may promote it begins with what can be
// taken back: an IO thread whose source does not answer takes a second to stop.
func (m *Monitor) headStart() time.Duration { return min(1500*time.Millisecond, m.timing.Notice/2) }

// begin starts an operation that moves the primary. What was under way in the
// background gives way.
func (m *Monitor) begin(ctx context.Context, h *hands, plan operation.Plan, r operation.Request) *operation.Run {
	m.giveWay(h, plan)
	m.ops.enabling = nil
	var ends []operation.Call
	if plan.Kind == operation.Failover { // else the former primary takes no writes that could be acknowledged
		own := func(server string) uint64 {
			if i := snapshot.Index(h.s.Servers, server); i >= 0 && h.s.Rows[i].Answered {
				return h.s.Rows[i].Session
			}
			return 0
		}
		for _, old := range m.ops.lingering {
			ends = append(ends, old.Lingering(m.sight(h.s), own)...)
		}
	}
	if len(ends) > 0 && h.Verify(ctx) == nil {
		h.Execute(ctx, ends)
	}
	m.ops.current = m.start(h, plan, r)
	return m.ops.current
}

// giveWay ends what is under way in the background.
func (m *Monitor) giveWay(h *hands, plan operation.Plan) {
	for _, old := range m.running() {
		if !old.Aloof() {
			old.Abandon(h, "a "+string(plan.Kind)+" has begun")
		}
	}
	m.finish(h.Now())
}

// beginNoted is begin of a plan that somebody has asked for. That it may leave the
// primary read-only is noted first, where the next primary monitor finds it.
func (m *Monitor) beginNoted(ctx context.Context, h *hands, plan operation.Plan, r operation.Request) *operation.Run {
	if mv, ok := leavesReadOnly(plan); ok {
		m.giveWay(h, plan) // what that notes is older
		m.store.SetMove(store.Move{From: mv.From, To: mv.To, Ended: false})
		m.store.Write(ctx, h.Executor, max(m.timing.Interval/4, m.timing.Timeout/2)) // else it is not written before the end
	}
	return m.begin(ctx, h, plan, r)
}

func (m *Monitor) start(h *hands, plan operation.Plan, r operation.Request) *operation.Run {
	m.ops.serial++
	id := fmt.Sprintf("%s-%s-%d", h.Wall().Format("20060102T150405"), m.d.cfg.Name, m.ops.serial)
	m.log.Warn().Str("event", "operation_started").Str("id", id).Str("kind", string(plan.Kind)).Str("from", plan.From).Str("to", plan.To).
		Bool("automatic", r.Automatic).Str("reason", plan.Reason).Msg("operation started")
	return operation.Start(id, plan, m.env.Policy, r, h)
}

// advance goes on with everything under way. What has begun when the monitor is told to stop
// ends first: half a statement can be neither completed nor taken back.
func (m *Monitor) advance(ctx context.Context, h *hands) (again time.Duration) {
	ctx = context.WithoutCancel(ctx)
	c := m.sight(h.s)
	if run := m.ops.current; run != nil {
		turned := run.Turned()
		again = run.Advance(ctx, c, h)
		if run.Turned() && !turned {
			m.turn(h, run)
			again = env.MinGap
		}
	}
	for _, s := range m.d.servers {
		if r := m.ops.joins[s.Name]; r != nil && !h.s.Election.Quick {
			again = env.Soonest(again, r.Advance(ctx, c, h))
		}
	}
	m.finish(h.Now())
	return again
}

// turn makes the server that an operation has promoted the chosen primary. The
// operation has waited for as long as stale views of others can name the one before.
func (m *Monitor) turn(h *hands, run *operation.Run) {
	m.publisher.Promoted(run.Plan.To, h.Now())
	m.ops.former[run.Plan.From] = true
	delete(m.ops.former, run.Plan.To)
	m.store.RecordPromotion(h.s.Servers, run.Plan)
	h.Snapshot = h.Snapshot.WithPrimary(m.publisher.Primary())
}

// finish moves what has ended into the history.
func (m *Monitor) finish(now time.Duration) {
	pause := m.timing.Settle
	m.ops.lingering = slices.DeleteFunc(m.ops.lingering, func(r *operation.Run) bool { return !r.Lingers(now) })
	for _, r := range m.running() {
		if r.Ended() && r.Lingers(now) {
			m.ops.lingering = append(m.ops.lingering, r)
		}
	}
	if r := m.ops.current; r != nil && r.Ended() {
		m.ended(r)
		if mv, ok := leavesReadOnly(r.Plan); ok && !r.Left() {
			m.store.SetMove(store.Move{From: mv.From, To: mv.To, Ended: true})
		}
		m.ops.moved = r
		if r.Turned() && r.Record.Outcome != operation.Abandoned {
			m.store.SetEventsPending("")
		}
		if r.Record.Outcome != operation.Done {
			m.ops.retryAt = now + min(pause, 5*m.timing.Interval)
		}
		if r.Blocking() != "" {
			m.ops.blocking = r
		}
		if s := r.Powerless(); s != "" {
			m.ops.powerless[s] = now
		}
		if s := r.Stopped(); s != "" {
			m.ops.stopped[s] = 0
			m.ops.drained[s] = m.env.Policy.RelayLog != operation.RelayLogProceed
		}
		m.noteHalted(r)
		m.ops.current = nil
	}
	for _, s := range m.d.servers {
		r := m.ops.joins[s.Name]
		if r == nil || !r.Ended() {
			continue
		}
		m.ended(r)
		m.noteHalted(r)
		delete(m.ops.joins, s.Name)
		if r.Record.Outcome != operation.Done && r.Record.Outcome != operation.Failed {
			delete(m.ops.resumed, s.Name) // it may not have been told anything
		}
		if r.Record.Outcome != operation.Done && r.Plan.Kind == operation.Rejoin {
			m.ops.joinAt[s.Name] = now + pause
			m.ops.refused[s.Name] = operation.Refusal{Code: "rejoin_failed", Text: "the last attempt to join it failed: " + r.Record.Detail, Remedy: "it is tried again; see the history"}
		}
	}
}

// letGo lets commits go on that an operation has left blocked. It is tried until the
// server has answered: the block lasts as long as this monitor's connection.
func (m *Monitor) letGo(ctx context.Context, h *hands) {
	r := m.ops.blocking
	if r == nil {
		return
	}
	if i := snapshot.Index(h.s.Servers, r.Blocking()); i >= 0 && !h.s.Rows[i].Answered {
		return // once it answers again, that connection and the block are gone, or it is asked
	}
	ended, err := r.LetGo(ctx, h)
	if err != nil {
		m.log.Debug().Str("event", "commits_blocked").Str("id", r.Record.ID).Str("server", r.Blocking()).AnErr("error", err).Msg("commits could not be let go on yet")
		return
	}
	m.ops.blocking = nil
	m.log.Warn().Str("event", "commits_let_go").Str("id", r.Record.ID).Str("server", r.Plan.From).Strs("ended", ended).
		Msg("an operation that ended early had left commits blocked")
}

func (m *Monitor) ended(r *operation.Run) {
	m.ops.count++
	m.ops.closed = append([]operation.Record{r.Record}, m.ops.closed...)
	if len(m.ops.closed) > maxRecords {
		m.ops.closed = m.ops.closed[:maxRecords]
	}
	e := m.log.Info()
	if r.Record.Outcome != operation.Done || len(r.Record.Warnings) > 0 {
		e = m.log.Warn()
	}
	e.Str("event", "operation_ended").Str("id", r.Record.ID).Str("kind", string(r.Record.Kind)).Str("from", r.Record.From).Str("to", r.Record.To).
		Str("outcome", r.Record.Outcome).Str("detail", r.Record.Detail).Strs("warnings", r.Record.Warnings).
		Dur("took_ms", r.Record.EndedAt.Sub(r.Record.StartedAt)).Msg("operation ended")
	delete(m.ops.logged, r.Record.ID)
}

// record makes what happened visible to other goroutines, and logs steps as they end.
func (m *Monitor) record() {
	runs := m.running()
	if len(runs) == 0 && m.ops.count == m.ops.published {
		return
	}
	var list []operation.Record
	for _, r := range runs {
		rec := r.Record
		rec.Steps = slices.Clone(rec.Steps)
		rec.Warnings = slices.Clone(rec.Warnings)
		list = append(list, rec)
		n := m.ops.logged[rec.ID]
		for n < len(rec.Steps) && rec.Steps[n].Outcome != operation.Running {
			st := rec.Steps[n]
			m.log.Info().Str("event", "operation_step").Str("id", rec.ID).Str("step", st.Name).Str("server", st.Server).Str("outcome", st.Outcome).
				Float64("took_ms", st.TookMS).Str("detail", st.Detail).Msg("step")
			n++
		}
		m.ops.logged[rec.ID] = n
	}
	m.ops.published = m.ops.count
	list = append(list, m.ops.closed...)
	m.records.Store(&list)
}
