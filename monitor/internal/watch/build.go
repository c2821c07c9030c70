package watch

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/runner"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// Builder makes the view of each tick, which the Actor completes.
type Builder struct {
	*Parts
	drains *drains
	ticks  uint64
	lag    topology.LagTracker
	// movedAt is when the current primary last changed; zero for never.
	movedAt time.Duration
}

// blank is the view of a monitor that knows nothing, for one reason.
func (b *Builder) blank(reason string) *view.View {
	v := &view.View{
		Cluster: b.Config.Cluster, ClusterID: b.Config.ClusterID, Reason: reason, Monitor: b.self(), TakenAt: b.Env.Clock.Wall(),
		Faults: []view.FaultView{}, Notes: []string{}, Ports: []view.PortView{},
		Operations: view.OperationsView{AutoFailover: b.Env.Policy.AutoFailover, AutoRejoin: b.Env.Policy.AutoRejoin,
			Joining: []string{}, Rebuilding: []view.RebuildView{}, Rejected: map[string]string{}},
	}
	v.Monitor.Reason, v.Readiness = reason, readiness.Blocked(view.NotChecked(reason))
	v.Monitors, v.Holder = listMonitors(&b.Config, b.instance, &snapshot.Snapshot{}, nil), view.HolderNone
	for _, s := range b.Servers {
		v.Servers = append(v.Servers,
			view.ServerView{Name: s.Name, Address: s.Address, State: []string{}, Evidence: topology.NotAsked.String(),
				Votes: s.Votes, Promotion: string(s.Promotion), Site: s.Site, Replication: []view.ReplicationView{}})
	}
	return v
}

// resize gives the last view the new servers, because the next tick reads it by their positions.
func (b *Builder) resize(kept func(server string) bool) {
	v, servers := *b.Views.Load(), b.blank("").Servers
	for _, s := range v.Servers {
		if kept(s.Name) {
			servers[slices.Index(b.Env.Servers, s.Name)] = s
		}
	}
	if v.Servers = servers; v.Primary != nil && !kept(v.Primary.Name) {
		v.Primary, v.Reason = nil, "the server list has changed"
	}
	b.Views.Store(&v)
}

func (b *Builder) self() view.MonitorView {
	t := b.Timing
	return view.MonitorView{
		Name: b.Config.Name, Version: b.Config.Version, Passive: b.Config.Passive,
		Majority: election.Tally{Mode: b.Config.Quorum},
		Timing: view.TimingView{
			IntervalMS: t.Interval.Milliseconds(), TimeoutMS: t.Timeout.Milliseconds(), WaitTimeoutMS: t.WaitTimeout.Milliseconds(),
			NoticeMS: t.Notice.Milliseconds(), LeaseMS: t.Lease.Milliseconds(), SettleMS: t.Settle.Milliseconds(),
			Failcount: t.Failcount, SafeFailcount: t.SafeFailcount,
			FailoverAfterMS: t.FailoverAfter().Milliseconds(), FailoverWorstMS: t.FailoverWorst().Milliseconds(),
			SilentAfterMS: t.SilentAfter().Milliseconds(),
		},
	}
}

// build begins the view of a tick, and returns the position of its primary. took is the instant at which the answers were in.
func (b *Builder) build(s *snapshot.Snapshot, o advertise.Offer, began, took time.Duration) (*view.View, int) {
	b.ticks++
	primary := snapshot.Index(s.Servers, o.Name)
	now := b.Env.Clock.Now()
	v := &view.View{
		Cluster: b.Config.Cluster, ClusterID: b.Config.ClusterID, Reason: o.Reason, Monitor: b.self(), Tick: b.ticks,
		TakenAt: b.Env.Clock.Wall(),
		TickMS:  float64((now - began).Microseconds()) / 1000, Servers: make([]view.ServerView, len(s.Servers)), Faults: []view.FaultView{},
		Notes: []string{},
	}
	*view.FactsOf(v) = view.Facts{Deadline: o.Deadline, Lease: s.Election.Lease, SettledAt: s.Election.SettledAt}
	v.Monitor.Role, v.Monitor.Reason, v.Monitor.Majority = s.Election.Role, s.Election.Reason, s.Election.Tally
	v.Monitor.Primary = s.Election.Role != election.Secondary
	v.Monitors = listMonitors(&b.Config, b.instance, s, b.Rosters)
	if v.Holder = holderAbility(v.Monitors); v.Holder == view.HolderNone && untrustedMajority(s) {
		v.Holder = view.HolderUnknown
	}
	if primary >= 0 {
		sv := &s.Servers[primary]
		v.Primary = &view.Endpoint{Name: sv.Name, Address: sv.Address}
		view.FactsOf(v).Pledged = s.Rows[primary].Pledged
		if o.ReadLease.Limited {
			view.FactsOf(v).ReadLease, view.FactsOf(v).HeldFrom = new(o.ReadLease.Until), o.ReadLease.HeldFrom
		}
		b.lag.Observe(sv, s.Timing.Interval)
		v.Notes = append(v.Notes, guarantees(sv, b.Config.Quorum)...)
	}
	b.addServers(v, s, primary, took)
	b.drains.addTraffic(v, s)
	v.Operations = b.operationsView(s)
	view.TrackPrimary(v, b.Views.Load(), now, b.Config.LagLimit)
	return v, primary
}

// Sight returns the input of the forecast of a failover. It is called once in a tick.
func (b *Builder) Sight(s *snapshot.Snapshot) planning.Sight {
	sight := b.Failover.Sight(s, b.Planner.Cluster(s))
	sight.Primary = snapshot.LikelyPrimary(s.Servers, s.Primary.Current)
	b.place.measure(s.Servers)
	sight.Leader = b.place.leader(s, sight.Primary, b.Config.Site, view.FactsOf(b.Views.Load()).Received.Report)
	return sight
}

// AddMonitorFaults adds the faults of the monitors themselves: their number, their ports, their daemons and their paths to the servers.
func (b *Builder) AddMonitorFaults(v *view.View, s *snapshot.Snapshot) {
	v.Faults = append(v.Faults, tooManyMonitors(s.Rows, b.Rosters)...)
	v.Faults = append(v.Faults, pairQuorum(b.Config.Quorum, b.Given.list(), b.List)...)
	v.Faults = append(v.Faults, b.drains.traffic.Faults...)
	b.addDaemonFaults(v)
	addBrokenPaths(v, b.reach.daemons, s.Servers)
}

// Disrupted reports whether replicas may be disconnected because of an operation, which on a secondary is another monitor's.
func (b *Builder) Disrupted(s *snapshot.Snapshot) bool {
	repointing := b.movedAt != 0 && s.Now-b.movedAt < runner.ReconnectTime
	return b.Runner.Disrupting() || (s.Election.Role == election.Secondary && (repointing || b.Views.Load().Drain != nil))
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
