package planinput

import (
	"context"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// inspectRestarts marks, in the planner's copy, the possible targets of a switchover that have another transaction
// under the GTID which the primary used first after a restart. What cannot be read at once counts as equal.
func (p *Planner) inspectRestarts(ctx context.Context, x *executor.Executor, c *operation.Cluster, target string) {
	logs, primary := x.Fleet.Binlogs, &c.Servers[c.Primary]
	if logs == nil && x.Fleet.Visitor != nil { // other fleets need not be at the configured addresses
		logs = p.Binlogs
	}
	if logs == nil || !evidence.MayReuseGTIDs(primary) {
		return
	}
	ctx, cancel := task.WithTimeout(ctx, patience(x))
	defer cancel()
	firsts := slices.DeleteFunc(logs.AfterRestarts(ctx, primary), func(l evidence.Logged) bool { return uint64(l.ID.Server) != primary.ServerID })
	if len(firsts) == 0 {
		return
	}
	replicas := c.Graph.Replicas(c.Primary, false)
	task.Each(ctx, len(replicas), func(k int) {
		if sv := &c.Servers[replicas[k]]; sv.Up() && !sv.Suspect && (target == "" || target == sv.Name) {
			sv.Suspect = slices.ContainsFunc(firsts, func(l evidence.Logged) bool { return l.Reuses(logs.CopyOf(ctx, sv, l)) })
		}
	})
}
