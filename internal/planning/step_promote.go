package planning

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// promotion is the kind of step that makes the new primary writable.
type promotion struct {
	statement
	dialect dialect.Dialect
	// placeholders is nil without shared filters.
	placeholders *placeholderPlan
}

// afterStop is the place of the placeholders among the statements: the position is final, and semi-sync is still off.
const afterStop = 1

// promotion turns a replica into the primary, with the given semi-sync settings. The server becomes writable
// before its channel is removed, so that a promotion that stops half-way leaves a primary and not an orphan.
func (pl planner) promotion(to topology.Server, semiSync topology.SemiSync, channel string) promotion {
	d := dialect.Of(to)
	prepare, open := []string{d.StopReplica(channel)}, []string{d.SetWritable(), d.ForgetSource(channel)}
	if to.Unconfirmed && reconcile.Channel(&to, channel) == nil { // an operator has removed it
		prepare, open = nil, []string{d.SetWritable()}
	}
	if !pl.p.LeaveSemiSync && semiSync.PrimaryOn {
		prepare = append(prepare, d.SemiSyncLike(semiSync)...)
	}
	var guard []string
	if pl.c.Lease > 0 {
		// After a slow STOP REPLICA the server would continue, whatever has become of this monitor.
		guard = []string{locks.FreshStatement(pl.c.Lease)}
	}
	promoted := func(s topology.Server) bool { // a server that has restarted can be writable by its my.cnf
		return s.ReadOnly == topology.No && !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool {
			return r.Name == channel && (r.IO != "No" || r.SQL != "No")
		})
	}
	shown, placeholders := slices.Concat(prepare, open), pl.planPlaceholders(to)
	if placeholders != nil {
		shown = slices.Insert(shown, afterStop, "/* log a placeholder if its last transaction was filtered out */")
	}
	return promotion{statement{
		sql: slices.Concat(prepare, guard, open), shown: shown, tookEffect: promoted, stopsReplica: true, commits: d,
	}, d, placeholders}
}

func (p promotion) step(server string) Step {
	return newStep("promote", server, statementLimit, server+" accepts writes and has no replication source", p).reaching(promotes)
}

func (p promotion) poll(x *execution) result {
	if a := &x.lane.attempt; a.unsure && x.server().Up() {
		e := p.observe(x)
		overduePromotion := x.late && !e.effective && x.s.Now()-a.began < 3*x.step.limit()
		if overduePromotion && (e.lingers || (a.killed && !e.fresh)) {
			p.killConnection(x, e.connection)
			return result{status: busy} // the server lock, which a rollback needs, may not be free yet
		}
	}
	res := p.statement.poll(x)
	if res.status == due && x.run.targetRestarted(x.c) {
		return abort(x.step.Server + " has restarted since it was compared with the others: it may have lost transactions")
	}
	if res.status == due && x.server().Durability.Relaxed {
		return abort(x.step.Server + " has not synced its binary log since a failover relaxed sync_binlog there")
	}
	if premise := x.run.Plan.premise; res.status == due && premise != nil {
		if ok, why := premise(x.c, x.lane.sent); !ok {
			return abort(why)
		}
	}
	return res
}

// targetRestarted reports whether Plan.To has restarted since the run began.
func (r *Run) targetRestarted(c Cluster) bool {
	to, ok := c.server(r.Plan.To)
	return ok && evidence.BootOf(&to).RestartedSince(r.boot)
}

// killConnection ends the connection on which the promotion was sent, before that counts as failed. The server
// would finish the statements without their sender, and be writable beside the old primary.
func (p promotion) killConnection(x *execution, id uint64) {
	at := &x.lane.attempt
	if at.killed || (at.killedAt != 0 && x.s.Now() < at.killedAt+resendPause) {
		return
	}
	a := x.s.Execute(x.ctx, []Call{{Server: x.step.Server, SQL: p.dialect.Kill(id), Limit: statementLimit, Reads: true}})[0]
	at.killedAt, at.killed = x.s.Now(), a.Err == nil || mariadb.NoSuchConnection(a.Code)
	if at.killed {
		x.lane.sent = x.s.Now() // only a later probe shows how far it got
		return
	}
	at.problem = fmt.Sprintf("connection %d, on which it was sent, could not be killed: %v", id, a.Err)
	at.timedOut = errors.Is(a.Err, context.DeadlineExceeded)
}

func (p promotion) send(x *execution) result {
	if res, holds := x.run.block.holds(x); !holds {
		return res
	}
	for _, h := range p.placeholders.due(x.c) {
		p.sql = slices.Insert(slices.Clone(p.sql), afterStop, h.Statement())
	}
	return p.request(x, func(x *execution, a Answer) result {
		for _, failure := range attach.PlaceholderFailures(a.Tables) {
			x.run.warn(x.step, x.run.Plan.From+" will look errant, because nothing was logged for the filtered transaction "+failure)
		}
		if a.Err != nil && a.Code == mariadb.ErrSeveralRows { // the error of locks.FreshStatement
			a.Err = fmt.Errorf("stopping replication took so long that the locks may have been lost: %w", a.Err)
		}
		return p.answered(x, a)
	})
}

// rollBack refuses if a first follower may have let the server confirm a commit, which the old primary would lack.
func (p promotion) rollBack(x *execution) error {
	if len(x.run.firstFollowers) == 0 {
		return p.statement.rollBack(x)
	}
	wroteNothing := topology.HasAll(x.c.Servers, x.c.Index(x.run.Plan.From), x.c.Index(x.step.Server))
	if !p.observe(x).fresh || x.run.targetRestarted(x.c) || !wroteNothing {
		return errors.New("it has a replica, and may have confirmed commits")
	}
	p.undo = slices.Concat([]string{serversql.StillReadOnly}, p.undo)
	return p.statement.rollBack(x)
}
