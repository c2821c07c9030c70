package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// attempt is the state of the foreground step under way. It is reset for each step.
type attempt struct {
	// began is zero before the step begins.
	began time.Duration
	// unsure is set while only an observation can tell whether it has had its effect.
	unsure bool
	// problem is the last error; timedOut is set if that was a missed deadline.
	problem  string
	timedOut bool
	// connection is the one on which the server may still be executing it, zero for none.
	connection uint64
	// killedAt is when that connection was last sent a KILL; killed is set if that succeeded.
	killedAt time.Duration
	killed   bool
}

// foreground runs the current step and reports whether it is done.
func (r *Run) foreground(ctx context.Context, c Cluster, s Servers) bool {
	st := r.Plan.Steps[r.next]
	if r.attempt.began == 0 {
		r.attempt.began = s.Now()
		r.journal.begin(s, st)
	}
	late := s.Now()-r.attempt.began > st.limit()
	var done bool
	var why string
	switch {
	case st.copy != nil:
		return r.copyData(ctx, c, s, st)
	case st.more != nil:
		done, why = r.replan(ctx, c, s, st)
	case st.wait != nil:
		done, why = r.await(ctx, c, s, st)
	case r.attempt.unsure:
		if decided, done := r.decide(ctx, c, s, st, late); decided {
			return done
		}
		why = "its answer was lost and the server has not answered since"
	case st.special == killSessions, st.special == killClients, st.special == killOpen:
		done, why = r.sessions.round(ctx, s, st)
		r.abandonIfLost(s, st)
		late = false // the number of rounds is the limit
	case late && r.attempt.problem != "":
		why = r.attempt.problem
	case st.turn && r.restarted(c):
		why = st.Server + " has restarted since it was compared with the others: it may have lost transactions"
		r.journal.finish(s, st, Failed, why)
		r.fail(ctx, s, Failed, why)
	default:
		return r.send(ctx, c, s, st)
	}
	switch {
	case r.Ended():
	case done:
		r.passed(s, st, why)
		return true
	case late:
		return r.timeOut(ctx, s, st, why)
	}
	return false
}

// await tests the condition of a step that waits, and helps it to come true.
func (r *Run) await(ctx context.Context, c Cluster, s Servers, st Step) (done bool, why string) {
	done, why = st.wait(c, r.sent)
	if done && st.purge != "" && r.sessions.purge(ctx, s, st) {
		r.sent = s.Now()
		done, why = false, "connections that may write to "+st.purge+" had to be killed again"
	}
	if done {
		return true, ""
	}
	if server, _ := c.server(st.Server); server.Up() && r.Plan.waitsForApplier(server.Name) {
		why = also(why, r.applier.free(ctx, s, st, server, r.attempt.began))
	}
	if r.abandonIfLost(s, st); !r.Ended() {
		r.resend(ctx, c, s, st)
	}
	return false, why
}

// replan replaces the remaining steps by those that the current one makes.
func (r *Run) replan(ctx context.Context, c Cluster, s Servers, st Step) (done bool, why string) {
	steps, why, err := st.more(c, r.sent, r.copy.position)
	if err != nil {
		r.journal.finish(s, st, Failed, err.Error())
		r.fail(ctx, s, Failed, err.Error())
		return false, ""
	}
	if why == "" {
		r.Plan.Steps = slices.Concat(r.Plan.Steps[:r.next+1], steps)
	}
	return why == "", why
}

func (r *Run) copyData(ctx context.Context, c Cluster, s Servers, st Step) bool {
	done, err := r.copy.advance(ctx, c, s, st, r.attempt.began)
	switch {
	case r.copy.lost != nil:
		r.journal.finish(s, st, Failed, r.copy.lost.Error())
		r.end(s, Abandoned, fmt.Sprintf("aborted before the data of %s was deleted: %v", st.Server, r.copy.lost))
	case err != nil:
		r.refused(ctx, s, st, err)
	case done:
		r.sent = s.Now()
		r.passed(s, st, "")
	}
	return done
}

func (r *Run) abandonIfLost(s Servers, st Step) {
	if err := r.sessions.lost; err != nil {
		r.end(s, Abandoned, fmt.Sprintf("aborted at the step %s on %s: %v; %s", st.Name, st.Server, err, r.state()))
	}
}

// timeOut ends a step that has exceeded its limit, and reports whether the next one may begin at once.
func (r *Run) timeOut(ctx context.Context, s Servers, st Step, why string) bool {
	switch {
	case st.otherwise != nil:
		r.fallBack(s, st, why)
	case st.soft:
		r.journal.warn(fmt.Sprintf("%s on %s: %s", st.Name, st.Server, why))
		r.passed(s, st, why)
		return true
	default:
		r.journal.finish(s, st, Failed, why)
		r.fail(ctx, s, Failed, fmt.Sprintf("step %s on %s took longer than %v: %s", st.Name, st.Server, st.limit(), why))
	}
	return false
}

// fallBack replaces the steps after one that has timed out by its alternative plan.
func (r *Run) fallBack(s Servers, st Step, why string) {
	plan := *st.otherwise
	r.journal.warn(fmt.Sprintf("%s (%s): %s is promoted instead", plan.Reason, why, plan.To))
	plan.Steps = slices.Concat(r.Plan.Steps[:r.next+1], plan.Steps)
	r.Plan, r.Record.To, r.lanes, r.boot = plan, plan.To, newLanes(r.journal, plan.Then), nil
	st.soft = true
	r.passed(s, st, why)
}

// send carries out a step that is a statement.
func (r *Run) send(ctx context.Context, c Cluster, s Servers, st Step) bool {
	if err := s.Verify(ctx); err != nil {
		r.journal.finish(s, st, Failed, err.Error())
		r.end(s, Abandoned, fmt.Sprintf("aborted before the step %s on %s: %v; nothing is rolled back: %s", st.Name, st.Server, err, r.state()))
		return false
	}
	if st.turn && !r.stillBlocked(ctx, c, s, st) {
		return false
	}
	if st.undo != "" && st.undo == mariadb.UnblockCommits {
		r.blocked = &st
	}
	var a Answer
	if st.special == plain {
		a = execute(ctx, s, []Call{r.call(c, st)})[0]
	} else {
		again := false
		if a, again = r.events.move(ctx, s, st); again {
			if st.Undo != "" {
				r.undo.add(r.next) // some of them are altered
			}
			return false
		}
	}
	r.sent = s.Now()
	if mariadb.MissingPrivilege(a.Code) {
		r.powerless = st.Server
	}
	switch {
	case r.events.lost != nil:
		r.journal.finish(s, st, Failed, r.events.lost.Error())
		r.end(s, Abandoned, fmt.Sprintf("aborted at the step %s on %s: %v; nothing is rolled back: %s", st.Name, st.Server, r.events.lost, r.state()))
		return false
	case a.Err == nil:
		if st.blocks {
			r.blockedOn = a.Connection
		}
		r.passed(s, st, "")
		return true
	case st.aside && st.seen == nil && !a.Known:
		r.resendAt[key(st)] = s.Now() + lostPause
		r.passed(s, st, "") // a step that follows waits for its effect
		return true
	case st.soft || (st.blocks && mariadb.MissingPrivilege(a.Code)):
		r.journal.warn(fmt.Sprintf("%s on %s: %v", st.Name, st.Server, a.Err))
		r.passed(s, st, a.Err.Error())
		return true
	case errors.Is(a.Err, ErrNotSent) && !st.aside:
		r.attempt.problem = a.Err.Error()
		return false
	case !a.Known || st.seen != nil:
		// The next observation decides.
		if st.turn && a.Code == mariadb.ErrSeveralRows {
			a.Err = fmt.Errorf("stopping replication took so long that the locks may have been lost: %w", a.Err)
		}
		if mariadb.GaveUpWaiting(a.Code) && st.speaks != nil {
			a.Err = fmt.Errorf("%s (%s): %w", inVain, waitingCommits(ctx, s, st), a.Err)
		}
		r.repoints.note(st, a, s.Now())
		if r.attempt.unsure, r.attempt.problem, r.attempt.connection = true, a.Err.Error(), 0; !a.Known {
			r.attempt.connection = a.Connection
		}
		r.attempt.timedOut = errors.Is(a.Err, context.DeadlineExceeded)
		r.journal.detail(st, a.Err.Error())
		if st.Undo != "" {
			r.undo.add(r.next)
		}
		return false
	}
	if st.undo != "" {
		r.undo.add(r.next) // the first of its statements may have had their effect
	}
	r.refused(ctx, s, st, a.Err)
	return false
}

// refused ends a run because of the error of a step.
func (r *Run) refused(ctx context.Context, s Servers, st Step, err error) {
	if st.blocks {
		err = fmt.Errorf("%w (%s%s)", err, notBlocked, longest(ctx, s, st))
	}
	r.journal.finish(s, st, Failed, err.Error())
	r.fail(ctx, s, Failed, fmt.Sprintf("step %s on %s: %v", st.Name, st.Server, err))
}

// notBlocked is why commits could not be blocked, and what to do.
const notBlocked = "a backup or a statement prevents blocking commits: wait until it has ended, or override and lose what " +
	"privileged accounts commit meanwhile"

// inVain is what a server has waited for that was to be set read-only.
const inVain = "commits did not end in time"

// call is what a step that is a plain statement sends.
func (s Step) call() Call {
	c := Call{Server: s.Server, SQL: s.sql, Limit: s.limit(), Aside: s.aside, Wait: s.waits}
	if s.aside {
		c.Patience = cmp.Or(s.patience, backgroundPatience)
	}
	return c
}

// call is what a step sends by what is known of its server now: one that was started
// again since the plan was made may have the primary side of semi-sync on.
func (r *Run) call(c Cluster, st Step) Call {
	call := st.call()
	i := c.Index(st.Server)
	if !st.stops || i < 0 {
		return call
	}
	if !strings.Contains(call.SQL, mariadb.SemiSyncPrimaryOff) {
		call.SQL = strings.Join(append(newPlanner(c, r.p).unblocked(i), call.SQL), ";")
	}
	if s := c.Servers[i]; s.HasPart() && s.Replication[0].SQL == "Yes" {
		call.SQL = strings.Join(append(dialect.Of(s).EndApplying(), call.SQL), ";")
	}
	return call
}

func (r *Run) passed(s Servers, st Step, detail string) {
	outcome := Done
	if detail != "" && st.soft {
		outcome = Warned
	}
	r.journal.finish(s, st, outcome, detail)
	if st.Undo != "" {
		r.undo.add(r.next)
	}
	if st.final {
		r.undo = undoLog{}
	}
	if cp, able := s.(Copier); able && st.over {
		r.copy.over = true
		cp.NoteOver(r.Plan.To)
	}
	if st.turn {
		r.promoted = true
		at := r.journal.date(s)
		r.Record.TurnedAt = &at
		if r.Plan.warning != "" {
			r.journal.warn(r.Plan.warning)
		}
	}
	r.next++
	r.attempt = attempt{}
}
