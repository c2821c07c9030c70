package monitor

import (
	"context"
	"math"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts/passwordhash"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/act"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// parts are what the actor's pieces share. They belong to the goroutine of Run.
type parts struct {
	*watch.Watcher
	leader *act.Leader
	spares spares
}

// actor is what a monitor has beyond watching: it explains the view, raises the alarm, answers commands and changes the servers.
type actor struct {
	parts
	explainer  explainer
	alarms     alarms
	changes    changeLog
	inbox      inbox
	serverList serverList
	// takeForecast is nil except in a dry run of lockstepctl.
	takeForecast func(members.Forecast)
}

// newActor gets the operations of its monitor from find.
func newActor(w *watch.Watcher, find func(id string) (operation.Record, bool)) *actor {
	w.Env.MatchPassword = passwordhash.Match
	a := &actor{parts: parts{Watcher: w, leader: act.New(w.Planner, w.Publisher)}}
	a.leader.Obstacle = func() snapshot.Fault { return findingOf(view.Obstacle(w.Views.Load(), w.Publisher.Primary().Current)) }
	p := &a.parts
	a.explainer, a.alarms, a.changes = explainer{parts: p}, alarms{parts: p}, changeLog{log: w.Env.Log}
	a.inbox, a.serverList = inbox{parts: p, waiting: make(chan asked, maxWaiting)}, serverList{p, find}
	return a
}

// AwaitsReplica implements watch.Actor.
func (a *actor) AwaitsReplica(servers []topology.Server, primary int, loginWorks bool) bool {
	return a.leader.AwaitsReplica(servers, primary, loginWorks)
}

// Ousted implements watch.Actor.
func (a *actor) Ousted(servers []topology.Server) (i int, detail string) {
	return a.leader.Ousted(servers)
}

// MayFailOver implements watch.Actor.
func (a *actor) MayFailOver(c planning.Cluster) bool { return a.Failover.Accepts(c) }

// Complete implements watch.Actor.
func (a *actor) Complete(v *View, s *snapshot.Snapshot, primary int) {
	a.explainer.explain(v, s, primary)
}

// Report implements watch.Actor.
func (*actor) Report(v *View) report.Report { return view.OwnReport(v) }

// Publish implements watch.Actor.
func (a *actor) Publish(v *View, s *snapshot.Snapshot) {
	if a.takeForecast != nil {
		a.takeForecast(a.Members.Forecast(s))
	}
	a.alarms.review(v, s)
	a.Views.Publish(v)
	a.changes.record(v)
	a.Failover.ObserveHealth(s, view.Recovered(v))
	a.Runner.ObserveOutage(s, a.explainer.presentOutage(v, s))
}

// Act implements watch.Actor. It also answers one command.
func (a *actor) Act(ctx context.Context, x *executor.Executor) (again time.Duration) {
	s, soon := x.Snapshot, time.Duration(0)
	again = a.leader.Act(ctx, x, func() {
		a.inbox.expire(s)
		a.inbox.serve(ctx, x)
		soon = a.serverList.change(ctx, x)
	})
	return env.Soonest(again, soon, a.firstChecksPause())
}

// firstChecksPause has a passive monitor, such as that of lockstepctl, collect the answers to its first checks early. The pause grows
// while a check hangs. Without a primary there is no hurry, and some findings need two probes that are an interval apart.
func (a *actor) firstChecksPause() time.Duration {
	v := a.Views.Load()
	if !a.Config.Passive || a.RoutingOnly || a.explainer.checked || v.Primary == nil {
		return 0
	}
	return time.Duration(min(v.Tick, math.MaxInt32)) * env.MinGap
}

// ShareHistory implements watch.Actor.
func (a *actor) ShareHistory(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot) {
	a.Runner.Shared.Poll(ctx, fleet, s, a.Runner.Involves)
}

// Due implements watch.Actor.
func (a *actor) Due() time.Duration { return a.inbox.due() }

// Reconfigured implements watch.Actor.
func (a *actor) Reconfigured() { a.leader.Reconfigured() }

// Stop implements watch.Actor.
func (a *actor) Stop(ctx context.Context) { a.leader.Stop(ctx) }

// Close implements watch.Actor.
func (a *actor) Close(ctx context.Context, fleet *executor.Fleet) { a.Runner.Shared.Close(ctx, fleet) }
