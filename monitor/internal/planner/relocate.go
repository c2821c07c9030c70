package planner

import (
	"context"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/checks"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const acknowledgingStatement = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_slave_status', 'Rpl_semi_sync_replica_status')"

// forRelocation adds what the new source has purged, and which replicas really acknowledge: the variable that a
// probe reads takes effect only when the IO thread restarts.
func forRelocation(ctx context.Context, x *executor.Executor, c operation.Cluster, source string) operation.Cluster {
	if c.Primary < 0 {
		return c
	}
	limit := x.Snapshot.Timing.Timeout
	ctx, cancel := task.WithTimeout(ctx, limit)
	defer cancel()
	c.Servers = slices.Clone(c.Servers)
	for _, i := range topology.Acknowledgers(c.Servers, c.Graph, c.Primary) {
		tables, err := x.Query(ctx, c.Servers[i].Name, acknowledgingStatement, limit)
		c.Servers[i].SemiSync.ReplicaOn = err == nil && len(tables) > 0 && tables[0].Row(0).String("Value") == "ON"
	}
	if sv := x.Snapshot.Server(source); sv != nil {
		if h := checks.History(ctx, x, *sv); h.Known {
			c.Histories = map[string]operation.History{source: h}
		}
	}
	return c
}
