package act

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// planFor plans a request, and checks a new primary against the recorded one, which the planners do not know.
func (l *Leader) planFor(ctx context.Context, x *executor.Executor, c operation.Cluster, r operation.Request) (operation.Plan, error) {
	plan, err := l.planner.Plan(ctx, x, c, r)
	if err != nil || (plan.Kind != operation.Failover && plan.Kind != operation.Switchover) {
		return plan, err
	}
	facts := evidence.Facts{Servers: c.Servers, Graph: c.Graph, Primary: c.Primary}
	for _, reason := range facts.MaySupersede(c.Index(plan.To), l.store.State().Primary) {
		if !r.Force {
			refusal := operation.Refusal{Code: reason.Code, Text: reason.Text, Remedy: reason.Remedy, Force: true}
			return operation.Plan{}, &operation.RefusedError{Kind: plan.Kind, Refusals: []operation.Refusal{refusal}}
		}
		plan.Overrides, plan.Lossy = append(plan.Overrides, reason.Text), true
	}
	return plan, nil
}
