package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// asyncPatience keeps a replica that hangs from holding up the ticks.
	asyncPatience = 250 * time.Millisecond
	// A follow-up statement that has no effect is sent maxAttempts times, retryPause apart.
	maxAttempts = 3
	retryPause  = time.Second
)

// statement is the kind of step that sends SQL in one round trip. If the answer is lost, the next observation
// decides. Only follow-up lanes send it again.
type statement struct {
	sql []string
	// shown replaces sql in plans and records, if set.
	shown []string
	// undo rolls it back. undoShown replaces it in plans and records, if set.
	undo      []string
	undoShown string
	// tookEffect tells from a probe whether it worked, after a lost answer or an error half-way; nil if a probe cannot tell.
	tookEffect func(topology.Server) bool

	// async statements may outlast a lease. They get their own connection, and the answer is awaited only
	// for patience (asyncPatience if zero).
	async    bool
	patience time.Duration
	// retryPatience is longer than asyncPatience if only the answer can confirm a follow-up statement.
	retryPatience time.Duration
	// serverWait is how long the server may wait for locks before it executes the statement.
	serverWait time.Duration
	// commits is the server's dialect if running commits can hold the statement up: an error then names them.
	commits dialect.Dialect

	// stopsReplica is set for STOP REPLICA, which hangs while the SQL thread waits for an acknowledgement.
	// disablesSemiSync is set if the statement prevents that itself.
	stopsReplica, disablesSemiSync bool
	// receiveOnly is set for a repointing beside an SQL thread that an operator has stopped.
	receiveOnly bool
	// restarts names the channels whose SQL thread it stops, and that are meant to run afterwards.
	restarts []string
	// setsHistory is set if it replaces the GTID history. Unlike a change of replication, that cannot follow an error.
	setsHistory bool
	// repoints is set if it starts replication from another source.
	repoints bool
	// early is set if a failover waits for that before it publishes the successor.
	early bool
	// acknowledges is set if the server then acknowledges commits, and its SQL thread has to stop first.
	acknowledges bool
	// recheck is set if it repoints a MySQL replica after a promotion.
	recheck *errantRecheck
}

// sqlStep is a step that sends statements, and needs nothing else.
func sqlStep(name, server string, limit time.Duration, after string, sql ...string) Step {
	return newStep(name, server, limit, after, statement{sql: sql})
}

func (st statement) describe() (text, undo string) {
	text = strings.Join(st.shown, ";\n")
	if st.shown == nil {
		text = redact.SQL(strings.Join(st.sql, ";\n"))
	}
	return text, cmp.Or(st.undoShown, strings.Join(st.undo, ";"))
}

func (st statement) poll(x *execution) result {
	switch a := &x.lane.attempt; {
	case a.unsure && x.lane.followUp:
		return st.confirmOrRetry(x)
	case a.unsure:
		return st.confirmOrFail(x)
	case x.late && a.problem != "" && !x.lane.followUp:
		return waitFor(a.problem)
	case st.early && x.c.acknowledgesTo(x.c.Index(x.step.Server), x.run.Plan.To):
		return done("") // a preferred server that has not caught up follows its donor already
	case st.repoints && x.stillDisconnecting():
		return waitFor("its IO thread is still stopping")
	case st.repoints && x.holdsUpFollowers():
		return waitFor("the other monitors are moving to the new primary")
	case st.repoints || st.stopsReplica:
		if why := x.behindPending(); why != "" {
			if x.late { // the step fails with this text
				why = x.withBlockers(why)
			}
			return st.awaitApplier(x, why)
		}
		x.declareStop(st.receiveOnly)
	}
	return result{status: due}
}

func (st statement) send(x *execution) result {
	if st.repoints && x.run.Plan.Kind == operation.Failover && !x.lane.followUp {
		x.run.outbox.Withdraw(x.step.Server) // a late STOP would disconnect it from its new source
	}
	if st.recheck != nil && x.lane.attempt.failures > 0 {
		if why := st.recheck.finding(x.c, x.server()); why != "" {
			return st.recheck.stop.request(x, func(*execution, Answer) result { return abort(why) })
		}
	}
	return st.request(x, st.answered)
}

// request adapts the statement to the newest observation: a server that has restarted since the plan was made may
// have the primary side of semi-sync on.
func (st statement) request(x *execution, answered func(*execution, Answer) result) result {
	var first []string
	if i := x.c.Index(x.step.Server); st.stopsReplica && i >= 0 {
		if s := x.c.Servers[i]; s.HasPart() && s.Replication[0].SQL == "Yes" {
			first = dialect.Of(s).EndApplying()
		}
		if !st.disablesSemiSync {
			first = slices.Concat(first, newPlanner(x.c, x.run.p).unblockApplier(i).sql)
		}
	}
	call := st.call(x.step, first...)
	if x.lane.followUp && st.tookEffect != nil {
		call.Patience = asyncPatience
		if x.lane.attempt.failures > 0 { // the server has answered a probe since
			call.Patience = max(asyncPatience, st.retryPatience)
		}
	}
	return result{status: requested, call: call, answered: answered}
}

func (st statement) call(step Step, first ...string) Call {
	c := Call{Server: step.Server, SQL: strings.Join(slices.Concat(first, st.sql), ";"), Limit: step.limit(), Aside: st.async,
		Wait: st.serverWait}
	if st.async {
		c.Patience = cmp.Or(st.patience, asyncPatience)
	}
	return c
}

func (st statement) answered(x *execution, a Answer) result {
	switch {
	case a.Err == nil:
		return done("")
	case x.lane.followUp && st.tookEffect != nil:
		return st.awaitEvidence(x, a)
	case x.lane.followUp && x.step.optional:
		return skip(a.Err)
	case x.lane.followUp:
		return fail(a.Err)
	}
	return st.failedInMainLane(x, a)
}

func (st statement) failedInMainLane(x *execution, a Answer) result {
	switch {
	case st.async && st.tookEffect == nil && !a.Known:
		x.run.resendAt[key(x.step)] = x.s.Now() + lostPause
		return done("") // a later step waits for its effect
	case x.step.optional:
		return skip(a.Err)
	case errors.Is(a.Err, ErrNotSent) && !st.async:
		x.lane.attempt.problem = a.Err.Error()
		return result{status: busy}
	}
	x.mayNeedRollback() // the first of its statements may have taken effect
	if a.Known && st.tookEffect == nil {
		return fail(a.Err)
	}
	if mariadb.GaveUpWaiting(a.Code) && st.commits != nil {
		a.Err = fmt.Errorf("%s: %w", st.heldUpBy(x), a.Err)
	}
	x.run.journal.detail(x.step, a.Err.Error())
	return st.awaitEvidence(x, a)
}

// awaitEvidence leaves it to a later observation whether the statement took effect.
func (st statement) awaitEvidence(x *execution, a Answer) result {
	if st.repoints {
		x.run.repoints.note(x.step.Server, st.receiveOnly, a, x.s.Now())
	}
	at := &x.lane.attempt
	at.unsure, at.problem, at.rejected, at.timedOut = true, a.Err.Error(), a.Known, errors.Is(a.Err, context.DeadlineExceeded)
	refused := a.Code != 0 || errors.Is(a.Err, ErrNotSent)
	at.final = a.Known && (mariadb.MissingPrivilege(a.Code) || st.setsHistory && refused)
	at.dropped = a.Unsent
	if at.connection = 0; !a.Known {
		at.connection = a.Connection
	}
	return result{status: busy}
}

// observed is what an observation shows of a statement without a good answer.
type observed struct {
	// fresh is set if the server has answered a probe since.
	fresh bool
	// effective is set if the server answers, and shows the effect.
	effective bool
	// lingers is set if a former connection of this monitor may still be executing it.
	lingers    bool
	connection uint64
}

func (st statement) observe(x *execution) observed {
	server, a := x.server(), &x.lane.attempt
	if !server.Up() && !server.Evidence.Reachable() {
		return observed{}
	}
	e := observed{fresh: server.SentAt >= x.lane.sent, effective: st.tookEffect != nil && st.tookEffect(server)}
	if x.c.NoLocks && !a.killed && e.fresh && evidence.BootOf(&server).RanAt(x.lane.sent) {
		e.connection, e.lingers = a.connection, a.connection != 0 // without locks, nothing shows whether it has ended
	} else {
		e.connection, e.lingers = x.c.Lingering[x.step.Server]
	}
	return e
}

// confirmOrFail decides a statement of the main lane.
func (st statement) confirmOrFail(x *execution) result {
	const noAnswer = "its answer was lost and the server has not answered since"
	switch e := st.observe(x); {
	case !e.fresh:
		return waitFor(noAnswer)
	case e.effective:
		return done("the server has executed it, although the monitor got no confirmation (" + x.lane.attempt.problem + ")")
	case st.tookEffect != nil && !x.late && (st.async && !x.lane.attempt.final || e.lingers):
		return st.awaitApplier(x, noAnswer) // the server may still be executing it
	}
	return result{status: failed, summary: fmt.Sprintf("step %s on %s did not take effect: %s", x.step.Name, x.step.Server, st.diagnose(x))}
}

// confirmOrRetry decides a statement of a follow-up lane.
func (st statement) confirmOrRetry(x *execution) result {
	a := &x.lane.attempt
	mayStillRun := st.async && !a.rejected && !isClosed(a.dropped) && x.s.Now()-x.lane.sent <= asyncLimit
	switch e := st.observe(x); {
	case e.fresh && e.effective:
		return done("")
	case !e.fresh || mayStillRun:
		return st.awaitApplier(x, a.problem)
	case a.failures+1 >= maxAttempts:
		return abort(a.problem)
	}
	a.unsure, a.failures, a.retryAt = false, a.failures+1, x.s.Now()+retryPause
	return result{status: busy}
}

// awaitApplier waits for a statement that may be held up by the SQL thread, and frees that thread if commits or the promotion
// depend on it.
func (st statement) awaitApplier(x *execution, why string) result {
	if st.acknowledges || st.early {
		if err := x.run.release.free(x, st.early); err != nil {
			return abandon(err)
		}
	}
	return waitFor(why)
}

// diagnose adds to the error of a statement that timed out what the server was waiting for.
func (st statement) diagnose(x *execution) string {
	a := &x.lane.attempt
	problem := a.problem
	if a.timedOut && st.serverWait > 0 && st.commits != nil {
		problem = st.heldUpBy(x) + ": " + problem
	}
	if a.timedOut && st.stopsReplica {
		problem = x.withBlockers(problem)
	}
	return problem
}

// withBlockers adds to a problem the clients that hold up the SQL thread, for which STOP REPLICA waits.
func (x *execution) withBlockers(problem string) string {
	clients, _ := blockers(x.ctx, x.s, x.server())
	return also(problem, clients)
}

func (st statement) heldUpBy(x *execution) string {
	return "commits did not end in time (" + culprit(x, st.commits) + ")"
}

func (st statement) rollBack(x *execution) error {
	// A second statement would queue behind it and run at an unknown time, or deadlock with it on MariaDB.
	if failed, ok := x.lane.current().action.(statement); ok && failed.repoints && x.lane.stuckOn(x.step.Server, x.s.Now()) {
		return errors.New("the server is still executing the previous statement")
	}
	a := st.sendUndo(x)
	if a.Known || !st.async {
		return a.Err
	}
	if st.repoints {
		x.run.repoints.note(x.step.Server, st.receiveOnly, a, x.s.Now())
	}
	return nil // it takes effect when the asynchronous statement has ended
}

func (st statement) sendUndo(x *execution) Answer {
	wait := x.c.readOnlyWait()
	call := Call{Server: x.step.Server, SQL: strings.Join(st.undo, ";"), Limit: wait + statementLimit, Wait: wait}
	if st.async {
		call.Aside, call.Patience = true, asyncPatience
	}
	return execute(x.ctx, x.s, []Call{call})[0]
}
