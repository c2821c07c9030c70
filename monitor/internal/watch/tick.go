package watch

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// Tick is one cycle. It returns how soon the next one should begin; zero for a whole interval.
func (w *Watcher) Tick(ctx context.Context, fleet *executor.Fleet) (again time.Duration) {
	began := w.clock.Now()
	w.adopt(fleet)
	probes, rows := w.observe(ctx, fleet)
	if w.learnList(ctx, fleet, rows, began) {
		return env.MinGap
	}
	w.refreshState(ctx, fleet, probes, rows)
	servers := w.check(ctx, fleet, probes, rows)
	rows = dropDuplicates(ctx, fleet, servers, rows)
	if ctx.Err() != nil {
		return 0
	}
	observed := w.clock.Now()
	s := w.elector.elect(ctx, fleet, servers, rows)
	s, offer := w.advertise(ctx, fleet, s, rows)
	s = w.detect(ctx, fleet, s)
	w.show(ctx, fleet, s, offer, began, observed)
	drained := w.drains.follow(ctx, fleet, s, offer.Publish, began)
	acted := w.act(ctx, fleet, s)
	w.pledge(fleet, s)
	handedOver := w.elector.handOver(ctx, fleet, s, began)
	w.actor.ShareHistory(ctx, fleet, s.WithPrimary(w.Publisher.Primary()))
	return env.Soonest(s.Election.Again, w.elector.offerPause(s, offer), drained, acted, handedOver, w.actor.Due(), w.Checks.NextCheck())
}

// observe probes all servers. A monitor that was frozen for longer than a lease starts from what it sees now.
func (w *Watcher) observe(ctx context.Context, fleet *executor.Fleet) ([]topology.Server, []locks.Row) {
	w.elector.announce(fleet, faultsToAnnounce(w.drains.traffic))
	probes, rows := w.drains.observe(ctx, fleet)
	w.Rosters = fleet.Rosters()
	if frozen := w.clock.Now() - w.lastTick; w.lastTick != 0 && frozen >= w.timing.Lease {
		w.log.Warn().Str("event", "stood_still").Dur("for", frozen).
			Msg("the monitor was frozen for longer than its leases; it is rediscovering the cluster state")
		w.rediscover()
	}
	return probes, rows
}

// rediscover drops what this monitor has concluded about the primary and the election.
func (w *Watcher) rediscover() {
	*w.Publisher = advertise.Publisher{}
	w.elector.forget()
	w.Failover.Thawed()
}

// refreshState reads the state table early if it may say that a server which looks healthy must not be used,
// or whether a lost primary will be replaced.
func (w *Watcher) refreshState(ctx context.Context, fleet *executor.Fleet, probes []topology.Server, rows []locks.Row) {
	outdated := w.justLostPrimary(probes) || w.Store.Rebuilds.Outdated(w.Previous, probes)
	if role, _ := w.Role(); role != election.Primary && outdated {
		s := &snapshot.Snapshot{Now: w.clock.Now(), Timing: w.timing, Servers: probes, Rows: rows}
		s.Election.Role = election.Secondary
		w.Store.Invalidate()
		w.Store.Read(ctx, w.executor(fleet, s), false)
	}
}

func (w *Watcher) justLostPrimary(probes []topology.Server) bool {
	name := w.Publisher.Primary().Current
	now, before := snapshot.Index(probes, name), snapshot.Index(w.Previous, name)
	return now >= 0 && before >= 0 && w.Previous[before].Up() && !probes[now].Up()
}

// detect decides whether the primary has failed, and returns the snapshot with the role that follows from that.
func (w *Watcher) detect(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot) *snapshot.Snapshot {
	fleet.Lead(w.elector.leads(), s.Primary.Current)
	w.Checks.ProbeWrites(ctx, fleet, s, w.DisturbsWrites(), w.Failover.Gate(s, s.Now).Open())
	fleet.Pulse(w.Failover.Pulse(s))
	w.Failover.Track(s, w.Checks.Acks.CountedAt())
	cluster := w.Planner.Cluster(s)
	w.Failover.TrackHeirs(&cluster)
	w.Failover.Detect(ctx, s, cluster, w.actor.MayFailOver)
	fleet.Expect(w.expectsStatements(s))
	if w.Failover.StepDown(s, w.Runner.Busy()) {
		w.clock.Wake()
	}
	return w.Failover.Expedite(s, w.Runner.Current())
}

// show builds and publishes the view.
func (w *Watcher) show(
	ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot, offer advertise.Offer, began, observed time.Duration,
) {
	w.lastTick = w.clock.Now()
	v, primary := w.Builder.build(s, offer, began, observed)
	w.addMarks(ctx, fleet, s, v)
	w.actor.Complete(v, s, primary)
	w.reports.exchange(ctx, fleet, s, v, w.actor.Report)
	w.warnOfFallbacks()
	w.actor.Publish(v, s)
	w.ticked.Store(int64(w.clock.Now()))
}

// act changes the servers as far as the role allows, and answers one command.
func (w *Watcher) act(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot) (again time.Duration) {
	w.Checks.Errant.Observe(s)
	w.Runner.Observe(s)
	w.Previous = s.Servers
	return w.actor.Act(ctx, w.executor(fleet, s))
}
