package watch

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// Actor is the part of a monitor that explains the view to operators and changes the servers. Only the loop calls it.
type Actor interface {
	// AwaitsReplica reports whether a primary that cannot commit is better served by a returning replica than by a failover.
	AwaitsReplica(servers []topology.Server, primary int, loginWorks bool) bool
	// Ousted returns the position of a primary that answers while an operator's failover replaces it, or -1.
	Ousted(servers []topology.Server) (i int, detail string)
	// MayFailOver reports whether the planner accepts an automatic failover.
	MayFailOver(planning.Cluster) bool

	// Complete finishes a view that has its servers. primary is the position of the advertised primary, or -1.
	Complete(v *view.View, s *snapshot.Snapshot, primary int)
	// Report is what a primary monitor with a view tells the other monitors.
	Report(v *view.View) report.Report
	// Publish publishes a view that has the primary monitor's report.
	Publish(v *view.View, s *snapshot.Snapshot)

	// Act changes the servers as far as the role allows, and returns how soon the next tick should begin.
	Act(ctx context.Context, x *executor.Executor) (again time.Duration)
	// ShareHistory exchanges the records of operations with the servers.
	ShareHistory(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot)
	// Due is how soon to tick for a command; zero if none waits.
	Due() time.Duration
	// Reconfigured is called when the configuration has changed.
	Reconfigured()
	// Stop undoes temporary changes before the watcher releases its locks, and Close saves the history afterwards.
	Stop(ctx context.Context)
	Close(ctx context.Context, fleet *executor.Fleet)
}

// onlooker is the Actor of a passive watcher whose view only a router reads.
type onlooker struct{ *Watcher }

var _ Actor = onlooker{}

// AwaitsReplica implements Actor.
func (onlooker) AwaitsReplica([]topology.Server, int, bool) bool { return false }

// Ousted implements Actor.
func (onlooker) Ousted([]topology.Server) (i int, detail string) { return -1, "" }

// MayFailOver implements Actor.
func (onlooker) MayFailOver(planning.Cluster) bool { return false }

// Complete implements Actor. Of a failover's forecast, a router needs only the possible successors, whose backlog slows its writes.
func (o onlooker) Complete(v *view.View, s *snapshot.Snapshot, primary int) {
	v.Readiness = readiness.Blocked(view.NotChecked(ReasonOnlyRoutes))
	if o.Env.Policy.MaxCatchUp > 0 {
		if sight := o.Builder.Sight(s); sight.Primary >= 0 {
			v.Operations.Next, v.Operations.Rejected = planning.ForecastSuccessor(sight)
		}
		o.Builder.AddBacklog(v, s, primary)
	}
	o.Builder.AddStandby(v, s)
}

// ReasonOnlyRoutes is why a monitor that only routes has no verdict.
const ReasonOnlyRoutes = "this monitor only routes, and does not check the servers"

// Report implements Actor. A passive watcher is never asked.
func (onlooker) Report(*view.View) report.Report { return report.Report{} }

// Publish implements Actor.
func (o onlooker) Publish(v *view.View, _ *snapshot.Snapshot) { o.Views.Publish(v) }

// Act implements Actor: it follows the state table, as any secondary does.
func (o onlooker) Act(ctx context.Context, x *executor.Executor) time.Duration {
	o.Store.Service.Observe(x.Snapshot)
	o.Store.Follow(ctx, x)
	return 0
}

// ShareHistory implements Actor.
func (onlooker) ShareHistory(context.Context, *executor.Fleet, *snapshot.Snapshot) {}

// Due implements Actor.
func (onlooker) Due() time.Duration { return 0 }

// Reconfigured implements Actor.
func (onlooker) Reconfigured() {}

// Stop implements Actor.
func (onlooker) Stop(context.Context) {}

// Close implements Actor.
func (onlooker) Close(context.Context, *executor.Fleet) {}
