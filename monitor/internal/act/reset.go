package act

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// resetFault describes a reset-replication that has begun to delete histories and is not finished. Nothing else may
// happen meanwhile: after a write or a failover, the servers without a history could only be rebuilt.
func (l *Leader) resetFault(s *snapshot.Snapshot) (f snapshot.Fault, unfinished bool) {
	in := l.store.State().Intent
	awaited, unfinished := in.UnfinishedReset(s.Servers)
	if !unfinished {
		return f, false
	}
	f = snapshot.Fault{Code: evidence.CodeReadOnlyPrimary, Server: in.To,
		Text:   "a reset-replication to " + in.To + " has begun to delete binary logs and is not finished: writes are blocked",
		Remedy: "make no server writable; the primary monitor repeats the reset, and lockstepctl history shows what holds it up"}
	if len(awaited) > 0 {
		f.Remedy = fmt.Sprintf("bring back %s, and the primary monitor finishes the reset; to go on without a server, "+
			"run lockstepctl call reset-replication SERVER --force with one that answers, and rebuild the missing one", human.List(awaited, "and"))
	}
	return f, true
}

// finishReset repeats an unfinished reset until it succeeds.
func (l *Leader) finishReset(ctx context.Context, x *executor.Executor) (again time.Duration) {
	s, in := x.Snapshot, l.store.State().Intent
	if l.runner.Current() == nil && !s.Election.Quick && !l.store.Unknown(s) && x.Now() >= l.term.resetAt {
		r := operation.Request{Kind: operation.ResetReplication, RequestedBy: in.RequestedBy}
		if plan, err := l.planRestOfReset(ctx, x, r); err == nil {
			l.start(ctx, x, plan, r)
		}
	}
	if again = l.advance(ctx, x); l.runner.Current() == nil {
		l.runner.Persist(ctx, x)
	}
	return again
}

// planRestOfReset plans a request during an unfinished reset. Only an override can change its servers or its primary.
func (l *Leader) planRestOfReset(ctx context.Context, x *executor.Executor, r operation.Request) (operation.Plan, error) {
	in, c := l.store.State().Intent, l.planner.Cluster(x.Snapshot)
	awaited, _ := in.UnfinishedReset(c.Servers)
	r.To = cmp.Or(r.To, in.To)
	switch same := r.To == in.To && len(awaited) == 0; {
	case r.Kind != operation.ResetReplication, !same && !r.Force:
		f, _ := l.resetFault(x.Snapshot)
		return operation.Plan{}, refusedFor(r.Kind, f)
	case !same:
		return l.plan(ctx, x, r)
	}
	c.Servers = slices.Clone(c.Servers)
	for i := range c.Servers {
		if _, takesPart := in.Histories[c.Servers[i].Name]; !takesPart {
			c.Servers[i].Evidence = topology.NotAsked // its data has not been checked
		}
	}
	r.Force = true // the checks compare GTIDs, and were made before any was deleted
	plan, err := l.planner.Plan(ctx, x, c, r)
	plan.Overrides, plan.Reason = in.Overrides, fmt.Sprintf("this completes %s of monitor %s; %s", in.ID, in.Monitor, plan.Reason)
	return plan, err
}
