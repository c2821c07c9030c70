package planner

import (
	"cmp"
	"context"

	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/workload"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// quickRead is a query that a tick waits for only briefly.
func quickRead(x *executor.Executor, server, sql string) operation.Call {
	t := x.Snapshot.Timing
	return operation.Call{Server: server, SQL: sql, Limit: t.Timeout, Reads: true, Patience: max(t.Interval, t.Timeout) / 4}
}

// inspectCandidates marks, in the planner's copy, the replicas that a session has locked, as a backup does, and
// those whose primary lock a client holds. A replica that does not answer at once counts as unlocked.
func inspectCandidates(ctx context.Context, x *executor.Executor, c operation.Cluster) {
	var calls []operation.Call
	for _, i := range c.Graph.Replicas(c.Primary, false) {
		sv := &c.Servers[i]
		if l := x.Snapshot.Rows[i].PrimaryLock; l.Forged() {
			sv.ForgedLock = l.Holder.ConnectionID
		}
		if sv.Up() {
			calls = append(calls, quickRead(x, sv.Name, dialect.Of(*sv).WriteLock()))
		}
	}
	for k, a := range x.Execute(ctx, calls) {
		c.Servers[c.Index(calls[k].Server)].Locked = isLocked(a)
	}
}

// pendingStatements lists the replicas that are executing a replication statement of a monitor, or do not say so at once.
func pendingStatements(ctx context.Context, x *executor.Executor, c operation.Cluster) (servers []string) {
	var calls []operation.Call
	for i, sv := range c.Servers {
		if i != c.Primary && sv.Up() && sv.SameAs == "" {
			calls = append(calls, quickRead(x, sv.Name, workload.PendingReplication))
		}
	}
	for k, a := range x.Execute(ctx, calls) {
		if (a.Err != nil && a.Code == 0) || (len(a.Tables) > 0 && len(a.Tables[0].Rows) > 0) {
			servers = append(servers, calls[k].Server)
		}
	}
	return servers
}

// isLocked reads the answer to a dialect's WriteLock.
func isLocked(a operation.Answer) bool {
	return mariadb.GaveUpWaiting(a.Code) || (len(a.Tables) > 0 && len(a.Tables[0].Rows) > 0)
}

// inspectPrimary looks for obstacles to a switchover: prepared transactions, which could still commit
// afterwards, or a session that has locked the server.
func inspectPrimary(ctx context.Context, x *executor.Executor, sv *topology.Server) {
	d := dialect.Of(*sv)
	a := x.Execute(ctx, []operation.Call{quickRead(x, sv.Name, cmp.Or(d.PreparedTransactions(), d.WriteLock()))})[0]
	if d.PreparedTransactions() == "" {
		sv.Locked = mariadb.GaveUpWaiting(a.Code)
	} else {
		sv.Prepared = workload.Prepared(a.Tables)
	}
}
