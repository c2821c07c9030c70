package monitor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/assess"
	"github.com/lockstep-ha/lockstep/monitor/internal/checks"
	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
	"github.com/lockstep-ha/lockstep/monitor/internal/runner"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// viewBuilder makes the view of each tick. The view gets its health and its diagnoses later, each time that it is read: see View.at.
type viewBuilder struct {
	*parts
	drains  *drains
	ticks   uint64
	checked bool // the background checks have answered, and all peers have been read, once
	lag     topology.LagTracker
	// movedAt is when the current primary last changed; zero for never.
	movedAt time.Duration
}

// blank is the view of a monitor that knows nothing, for one reason.
func (b *viewBuilder) blank(reason string) *View {
	v := &View{
		Cluster: b.cfg.Cluster, ClusterID: b.cfg.ClusterID, Reason: reason, Monitor: b.self(), TakenAt: b.env.Clock.Wall(),
		Faults: []FaultView{}, Notes: []string{}, Ports: []PortView{},
		Operations: OperationsView{AutoFailover: b.env.Policy.AutoFailover, AutoRejoin: b.env.Policy.AutoRejoin,
			Joining: []string{}, Rebuilding: []RebuildView{}, Rejected: map[string]string{}},
	}
	v.Monitor.Reason, v.Readiness = reason, readiness.Blocked(view.NotChecked(reason))
	v.Monitors, v.Holder = listMonitors(&b.cfg, b.instance, &snapshot.Snapshot{}, nil), HolderNone
	for _, s := range b.servers {
		v.Servers = append(v.Servers, ServerView{Name: s.Name, Address: s.Address, State: []string{}, Evidence: topology.NotAsked.String(),
			Votes: s.Votes, Promotion: string(s.Promotion), Site: s.Site, Replication: []ReplicationView{}})
	}
	return v
}

// resize gives the last view the new servers, because the next tick reads it by their positions.
func (b *viewBuilder) resize(kept func(server string) bool) {
	v, servers := *b.view.Load(), b.blank("").Servers
	for _, s := range v.Servers {
		if kept(s.Name) {
			servers[slices.Index(b.env.Servers, s.Name)] = s
		}
	}
	if v.Servers = servers; v.Primary != nil && !kept(v.Primary.Name) {
		v.Primary, v.Reason = nil, "the server list has changed"
	}
	b.view.Store(&v)
}

func (b *viewBuilder) self() MonitorView {
	t := b.timing
	return MonitorView{
		Name: b.cfg.Name, Version: b.cfg.Version, Passive: b.cfg.Passive,
		Majority: election.Tally{Mode: b.cfg.Quorum},
		Timing: TimingView{
			IntervalMS: t.Interval.Milliseconds(), TimeoutMS: t.Timeout.Milliseconds(), WaitTimeoutMS: t.WaitTimeout.Milliseconds(),
			NoticeMS: t.Notice.Milliseconds(), LeaseMS: t.Lease.Milliseconds(), SettleMS: t.Settle.Milliseconds(),
			Failcount: t.Failcount, SafeFailcount: t.SafeFailcount,
			FailoverAfterMS: t.FailoverAfter().Milliseconds(), FailoverWorstMS: t.FailoverWorst().Milliseconds(),
			SilentAfterMS: t.SilentAfter().Milliseconds(),
		},
	}
}

// build makes the view of a tick. took is the instant at which the answers were in.
func (b *viewBuilder) build(s *snapshot.Snapshot, o advertise.Offer, began, took time.Duration) *View {
	b.ticks++
	primary := snapshot.Index(s.Servers, o.Name)
	now := b.env.Clock.Now()
	v := &View{
		Cluster: b.cfg.Cluster, ClusterID: b.cfg.ClusterID, Reason: o.Reason, Monitor: b.self(), Tick: b.ticks, TakenAt: b.env.Clock.Wall(),
		TickMS: float64((now - began).Microseconds()) / 1000, Servers: make([]ServerView, len(s.Servers)), Faults: []FaultView{}, Notes: []string{},
	}
	*view.FactsOf(v) = view.Facts{Deadline: o.Deadline, Lease: s.Election.Lease, SettledAt: s.Election.SettledAt}
	v.Monitor.Role, v.Monitor.Reason, v.Monitor.Majority = s.Election.Role, s.Election.Reason, s.Election.Tally
	v.Monitor.Primary = s.Election.Role != election.Secondary
	v.Monitors = listMonitors(&b.cfg, b.instance, s, b.rosters)
	if v.Holder = holderAbility(v.Monitors); v.Holder == HolderNone && untrustedMajority(s) {
		v.Holder = HolderUnknown
	}
	if primary >= 0 {
		sv := &s.Servers[primary]
		v.Primary = &Endpoint{Name: sv.Name, Address: sv.Address}
		b.lag.Observe(sv, s.Timing.Interval)
		v.Notes = append(v.Notes, guarantees(sv, b.cfg.Quorum)...)
	}
	b.addServers(v, s, primary, took)
	b.drains.addTraffic(v, s)
	placeGrants(v.Faults, s.Servers, primary)
	adviseOnDenials(v, s.Servers, b.servers)
	findings := b.addFindings(v, s, primary)
	v.Operations = b.operationsView(s)
	v.Operations.Pending = view.PendingReason(v)
	v.Faults = append(v.Faults, slices.Concat(passwordFaults(s.Servers, b.env.Policy.ReplicationPassword), b.tooFew(s))...)
	v.Faults = append(v.Faults, tooManyMonitors(s.Rows, b.rosters)...)
	v.Faults = append(v.Faults, pairQuorum(b.cfg.Quorum, b.given.list(), b.list)...)
	v.Faults = append(v.Faults, b.drains.traffic.Faults...)
	addBrokenPaths(v, b.reach.daemons, s.Servers)
	b.assess(v, s)
	b.addBacklog(v, s, primary)
	v.Notes = append(v.Notes, b.cautions(s)...)
	b.addStandby(v, s)
	completeRemedies(v, b.leader.Adviser(s), findings)
	view.BlamePaths(v)
	b.trackOutage(v, s)
	view.FactsOf(v).LacksRebuildMethod = len(b.env.Policy.RebuildCommand) == 0 && b.env.Policy.RebuildUser == "" && !b.planner.CustomRebuild
	return v
}

// addFindings adds the faults and notes of the other parts. The checks come last, because they refute some faults.
func (b *viewBuilder) addFindings(v *View, s *snapshot.Snapshot, primary int) []snapshot.Fault {
	report := checks.Report{Notes: v.Notes, Transient: b.disrupted(s), Members: b.list.Servers}
	for _, f := range v.Faults {
		report.Faults = append(report.Faults, findingOf(f))
	}
	report.Faults = slices.Concat(report.Faults, b.leader.Faults(s), b.members.Faults(s))
	report.Notes = append(report.Notes, b.listNotes()...)
	if slices.ContainsFunc(v.Monitors, func(p PeerView) bool { return p.Operates }) {
		report.Faults = append(report.Faults, b.store.WatcherFaults()...)
	}
	b.checks.Report(s, &report)
	v.Faults, v.Notes, view.FactsOf(v).Supply = v.Faults[:0], report.Notes, report.Supply
	for _, f := range report.Faults {
		v.Faults = append(v.Faults, faultView(f))
	}
	if primary >= 0 && b.env.Policy.ReplicationUser != "" {
		v.Notes = append(v.Notes, topology.UnprovenNames(s.Servers, s.Graph, primary)...)
	}
	view.FactsOf(v).Asking = report.Pending || discovering(b.rosters)
	b.checked = b.checked || !view.FactsOf(v).Asking && anyUp(s.Servers)
	return report.Faults
}

// anyUp is false in a tick that can ask nothing, and so has no outstanding answers either.
func anyUp(servers []topology.Server) bool {
	return slices.ContainsFunc(servers, func(sv topology.Server) bool { return sv.Up() })
}

// assess adds the verdict on what would happen if the primary died now. The view must have its faults.
func (b *viewBuilder) assess(v *View, s *snapshot.Snapshot) {
	sight := b.failover.Sight(s, b.planner.Cluster(s))
	sight.Primary = snapshot.LikelyPrimary(s.Servers, s.Primary.Current)
	b.place.measure(s.Servers)
	sight.Leader = b.place.leader(s, sight.Primary, b.cfg.Site, view.FactsOf(b.view.Load()).Received.Report)
	view.FactsOf(v).Leader = report.Leader(sight.Leader)
	unchecked := b.checks.Failed(s.Servers)
	if !b.checked && anyUp(s.Servers) {
		unchecked = "the monitor has not finished its first checks of the servers"
	}
	if b.routingOnly {
		unchecked = "this monitor only routes, and does not check the servers"
	}
	lookups := lookupFaults(dialer.System, b.cfg.Name, s.Servers)
	v.Faults = append(v.Faults, lookups...)
	blockers := append(lookupBlockers(lookups, s.Servers), takeoverBlockers(b.reach.daemons, s, sight.Primary)...)
	if f, lingers := b.store.Pause.Lingering(s); lingers {
		blockers = append(blockers, readiness.Blocker{Code: f.Code, Server: f.Server, Text: f.Text, Remedy: f.Remedy})
	}
	addReadiness(v, assess.Input{
		Sight: sight, Voters: voters(s.Servers, s.Rows), ListStored: b.list.Version > 0, Monitors: blockers,
		UnknownAcknowledgers: b.checks.Acks.UnknownClients(), LoginUnverified: b.checks.Logins.Unverified(),
		Startups: b.store.Startups.Get(), EpochKept: sight.Primary >= 0 && b.store.Epoch.Kept(s.Servers, s.Servers[sight.Primary].Site),
	}, b.failover.Gate(s, s.Now), unchecked)
}

// cautions are the notes on settings and votes that leave the cluster less protected.
func (b *viewBuilder) cautions(s *snapshot.Snapshot) (notes []string) {
	p := &b.env.Policy
	if p.AutoFailover && p.WriteProbe == "" {
		notes = append(notes, "a primary that answers but cannot commit (stalled storage, no semi-sync acknowledgement) is "+
			"not replaced; set write_probe")
	}
	if p.AutoFailover && !p.EnforceWritable && !p.FenceOnLostMajority {
		notes = append(notes, `a primary that restarts read-only stays read-only; set enforce_writable = "after_restart"`)
	}
	if t := s.Election.Tally; s.Election.Role == election.Primary && t.Mode == election.MajorityOfAll && t.Held == t.Needed && t.Running < t.Total {
		notes = append(notes, fmt.Sprintf("%d of %d votes are held, and %d are needed: if one more server fails no monitor "+
			"can act, and no primary is published", t.Held, t.Total, t.Needed))
	}
	if b.timing.Unsafe() {
		notes = append(notes, fmt.Sprintf("failcount %d is below the smallest safe one, %d (allow_unsafe_failcount is set)",
			b.timing.Failcount, b.timing.SafeFailcount))
	}
	return notes
}

// disrupted reports whether replicas may be disconnected because of an operation, which on a secondary is another monitor's.
func (b *viewBuilder) disrupted(s *snapshot.Snapshot) bool {
	repointing := b.movedAt != 0 && s.Now-b.movedAt < runner.ReconnectTime
	return b.runner.Disrupting() || (s.Election.Role == election.Secondary && (repointing || b.view.Load().Drain != nil))
}

// guarantees says which setting of the primary lets an acknowledged write get
// lost, where the quorum mode could otherwise rule that out.
func guarantees(s *topology.Server, mode election.Mode) []string {
	if mode != election.MajorityOfAll || !s.SemiSync.Known && !s.SemiSync.NoPlugin {
		return nil
	}
	if weak := s.SemiSync.Weakness(); weak != "" {
		return []string{"a failover can lose acknowledged writes: on " + s.Name + " " + weak}
	}
	return nil
}

// operationsView says what the monitor does on its own.
func (b *viewBuilder) operationsView(s *snapshot.Snapshot) OperationsView {
	p := b.env.Policy
	v := OperationsView{AutoFailover: p.AutoFailover, AutoRejoin: p.AutoRejoin, Joining: b.runner.Joining(), Rejected: map[string]string{},
		Rebuilding: rebuildViews(b.store.Rebuilds.OfMembers(), b.runner, b.env.Clock.Wall()),
		Blocked:    failover.Gate{Cooldown: b.failover.Gate(s, s.Now).Cooldown}.Reason(), Failed: b.failover.Verdict().Failed}
	if state := b.store.State(); state.Paused {
		v.Pause = b.termsView(state.PauseTerms)
		v.Paused = failover.Gate{Paused: true, PauseTerms: v.Pause.Suffix()}.Reason()
	}
	if r := b.runner.Current(); r != nil {
		v.Running = &RunningView{ID: r.Record.ID, Kind: r.Plan.Kind, From: r.Plan.From, To: r.Plan.To, Remedy: r.Remedy()}
		stillStopped := r.Record.WritesStoppedAt != nil && r.Record.WritesResumedAt == nil
		view.SetCommitsWait(v.Running, r.Plan.Kind == operation.Failover && r.Record.TurnedAt != nil && stillStopped)
		if n := len(r.Record.Steps); n > 0 {
			st := r.Record.Steps[n-1]
			v.Running.Step, v.Running.Detail = st.Server+": "+st.Name, st.Detail
		}
	}
	if v.Failed {
		v.Pending = cmp.Or(b.leader.Pending(), b.failover.Verdict().Reason)
	}
	return v
}
