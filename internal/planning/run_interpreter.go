package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// lane is a sequence of steps. A run has a main lane for Plan.Steps, and a follow-up lane for each list in Plan.Then.
type lane struct {
	steps   []Step
	next    int
	attempt attempt
	// sent is the instant after the lane's last statement: older observations decide nothing.
	sent time.Duration
	// followUp lanes run in parallel after the promotion. A failure ends only that lane, and rolls nothing back.
	followUp bool
}

func followUpLanes(lists [][]Step) (lanes []*lane) {
	for _, steps := range lists {
		lanes = append(lanes, &lane{steps: steps, followUp: true})
	}
	return lanes
}

func (l *lane) finished() bool { return l.next >= len(l.steps) }

// current is the step under way; the zero Step once the lane has finished.
func (l *lane) current() Step {
	if l.finished() {
		return Step{}
	}
	return l.steps[l.next]
}

// stuckOn reports whether the current step has waited for a server's answer for longer than a statement usually takes.
func (l *lane) stuckOn(server string, now time.Duration) bool {
	return l.current().Server == server && l.attempt.unsure && l.attempt.timedOut && now-l.attempt.began >= stuckAfter
}

// attempt is the state of the step under way. It is reset for each step.
type attempt struct {
	// began is zero before the step begins.
	began time.Duration
	// retryAt suspends the step, and its time limit, until then.
	retryAt time.Duration
	// resting is set by a step that has more work to do at retryAt.
	resting bool
	// failures counts how often a statement that may be repeated had no effect.
	failures int
	// rounds counts how often a kill step has killed.
	rounds int
	// doomed are the connections to kill with the next statement. doomedAt is when a waiting step last looked for some.
	doomed   []clientSession
	doomedAt time.Duration
	// round and pursuit are how far a readiness step has got.
	round    round
	pursuit  pursuit
	openWork openWorkState
	overtime overtime
	// roundTrip is the shortest that a wait for a connection has seen.
	roundTrip time.Duration
	// unsure is set while only an observation can tell whether the statement took effect.
	unsure bool
	// unsent is set if the last statement is known not to have reached the server.
	unsent bool
	// problem is the last error. rejected is set if the server returned it, timedOut if it was a missed deadline.
	problem            string
	rejected, timedOut bool
	// connection is the one on which the server may still be executing the statement, zero for none.
	connection uint64
	// killedAt is when that connection was last sent a KILL; killed is set if that succeeded.
	killedAt time.Duration
	killed   bool
	// final is set after an error that rules out a late effect.
	final bool
	// behind describes the pending statement that the step waits for, as of askedAt.
	behind  string
	askedAt time.Duration
	// dropped is closed once it is known that the unanswered statement was never sent.
	dropped <-chan struct{}
}

// execution is what an action works with: one step of one lane, in one tick.
type execution struct {
	ctx  context.Context
	c    Cluster
	s    Servers
	run  *Run
	lane *lane
	step Step
	// late is set if the step had exceeded its limit when it was polled.
	late bool
}

// server is the newest observation of the step's server.
func (x *execution) server() topology.Server {
	s, _ := x.c.server(x.step.Server)
	return s
}

func (x *execution) send() result {
	if a, ok := x.step.action.(sender); ok {
		return a.send(x)
	}
	return fail(errors.New("its kind of step cannot send"))
}

// noteAnswer records that a statement was sent.
func (x *execution) noteAnswer(a Answer) {
	x.lane.sent, x.lane.attempt.unsent = x.s.Now(), errors.Is(a.Err, ErrNotSent)
	if !x.lane.followUp && mariadb.MissingPrivilege(a.Code) {
		x.run.powerless, x.run.powerlessAt = x.step.Server, x.lane.sent
	}
}

// status is where an action has got with its step.
type status uint8

const (
	busy        status = iota // it continues, and enforces its own limit
	waiting                   // it continues until the step's limit
	due                       // it has something to send: see sender
	dueWhenIdle               // the same, in a tick in which no other lane has a request
	requested                 // its request is to be sent, in one round trip with those of other lanes
	completed                 // it is done
	skipped                   // it has failed, and the lane continues with a warning
	replaced                  // it has replaced the plan, which continues in the next tick
	failed                    // it has failed
	declined                  // it has found a reason for which the planner would have refused
	deposed                   // the majority is lost: the run is abandoned
)

// result is what an action reports to the interpreter.
type result struct {
	status status
	// detail goes into the record of the step. summary, if set, replaces the usual detail of a run that ends with it.
	detail, summary string
	// call is the request, and answered takes its answer.
	call     Call
	answered func(*execution, Answer) result
}

func done(detail string) result { return result{status: completed, detail: detail} }
func waitFor(why string) result { return result{status: waiting, detail: why} }
func skip(err error) result     { return result{status: skipped, detail: err.Error()} }
func fail(err error) result     { return result{status: failed, detail: err.Error()} }
func abandon(err error) result  { return result{status: deposed, detail: err.Error()} }

// abort fails a step for a reason that explains the end of the run by itself.
func abort(why string) result { return result{status: failed, detail: why, summary: why} }

// decline ends a run before it has disturbed a client, with a refusal that took a wait to establish.
func decline(why string) result { return result{status: declined, detail: why} }

// pending is a step and what its action has reported last.
type pending struct {
	x *execution
	result
}

// advanceMain runs the current step of the main lane, and reports whether the next one may begin at once.
func (r *Run) advanceMain(ctx context.Context, c Cluster, s Servers) bool {
	p := r.poll(ctx, c, s, &r.main)
	switch {
	case !p.isDue():
		return r.settle(p)
	case !r.verify(p.x):
		return false
	}
	// The main lane moves on to the last step of a round trip, which alone can fail. The others end in copies of the lane.
	var ready []pending
	for r.main.current().withNext {
		p.x.lane = new(r.main)
		if r.settle(p); p.isDue() {
			ready = append(ready, p)
		}
		r.main.next, r.main.attempt = r.main.next+1, attempt{}
		p = r.poll(ctx, c, s, &r.main)
	}
	last := r.main.next
	r.settle(p)
	r.send(append(ready, p))
	return r.main.next > last
}

// advanceFollowUps runs all follow-up lanes. It returns after what time to call again, zero when they have finished.
func (r *Run) advanceFollowUps(ctx context.Context, c Cluster, s Servers) (again time.Duration) {
	var ready []pending
	for _, l := range r.followUps {
		for proceed := true; proceed && !l.finished(); {
			p := r.poll(ctx, c, s, l)
			if p.isDue() {
				ready = append(ready, p)
			}
			proceed = r.settle(p)
		}
	}
	if len(ready) > 0 {
		if r.verify(ready[0].x) {
			r.send(ready)
		}
		return pollPause
	}
	for _, l := range r.followUps {
		if pause := l.attempt.pause(s.Now()); !l.finished() && (again == 0 || pause < again) {
			again = pause
		}
	}
	return again
}

// pause is how long a follow-up lane may sleep. The longer a step has waited for a server, the less often it looks.
func (a *attempt) pause(now time.Duration) time.Duration {
	if a.resting && now < a.retryAt {
		return a.retryAt - now
	}
	return max(min((now-a.began)/10, time.Second), pollPause)
}

func (r result) isDue() bool { return r.status == due || r.status == dueWhenIdle }

// poll begins the current step of a lane if need be, and asks its action.
func (r *Run) poll(ctx context.Context, c Cluster, s Servers, l *lane) pending {
	x := &execution{ctx: ctx, c: c, s: s, run: r, lane: l, step: l.current()}
	if l.attempt.began == 0 {
		l.attempt.began = s.Now()
		r.journal.begin(s, x.step)
		r.noteStop(s, x.step)
	}
	x.late = s.Now()-l.attempt.began > x.step.limit()
	switch {
	case x.step.action == nil:
		return pending{x, fail(errors.New("it was not made by a planner of this process"))}
	case s.Now() < l.attempt.retryAt:
		return pending{x, result{status: busy}}
	}
	return pending{x, x.step.action.poll(x)}
}

// verify confirms the majority before a step, and abandons the run without it.
func (r *Run) verify(x *execution) bool {
	err := x.s.Verify(x.ctx)
	if err != nil {
		r.abandonAt(x, "before", abandon(err))
	}
	return err == nil
}

// send lets the due steps change their servers, once the majority has been verified.
func (r *Run) send(ready []pending) {
	first := ready[0].x
	var requests []pending
	for _, when := range []status{due, dueWhenIdle} {
		if len(requests) > 0 {
			break
		}
		for _, p := range ready {
			for p.status == when && !r.Ended() {
				p.result = p.x.send()
				if p.status == requested {
					requests = append(requests, p)
				} else if r.settle(p) {
					if l := p.x.lane; when == due && l.followUp && !l.finished() {
						// Clients could reconnect before the next tick: the statement after a kill goes out with it.
						p = r.poll(first.ctx, first.c, first.s, l)
					}
				}
			}
		}
	}
	r.roundTrip(requests)
}

// roundTrip sends requests in parallel.
func (r *Run) roundTrip(requests []pending) {
	if len(requests) == 0 || r.Ended() {
		return
	}
	calls := make([]Call, len(requests))
	for i, p := range requests {
		calls[i] = p.call
	}
	for i, a := range execute(requests[0].x.ctx, requests[0].x.s, calls) {
		p := requests[i]
		p.x.noteAnswer(a)
		r.settle(pending{p.x, p.answered(p.x, a)})
	}
}

// settle acts on a result, and reports whether the lane's next step may begin at once.
func (r *Run) settle(p pending) bool {
	x, st := p.x, p.x.step
	switch p.status {
	case completed:
		r.pass(x, p.detail)
		return true
	case skipped:
		r.warn(st, p.detail)
		r.pass(x, p.detail)
		return true
	case replaced:
		x.step.optional = true
		r.pass(x, p.detail)
	case waiting:
		r.journal.wait(st, p.detail)
		return x.late && r.timeOut(x, p.detail)
	case failed:
		r.failStep(x, p.detail, cmp.Or(p.summary, fmt.Sprintf("step %s on %s: %s", st.Name, st.Server, p.detail)))
	case declined:
		r.journal.finish(x.s, st, report.StepRefused, p.detail)
		r.rollBack(x.ctx, x.s, operation.Failed, p.detail)
	case deposed:
		r.abandonAt(x, "at", p.result)
	case busy:
		r.journal.wait(st, p.detail)
	case due, dueWhenIdle, requested:
	}
	return false
}

// pass completes a step.
func (r *Run) pass(x *execution, detail string) {
	st, outcome := x.step, operation.Done
	if detail != "" && st.optional {
		outcome = operation.Warned
	}
	r.journal.finish(x.s, st, outcome, detail)
	x.mayNeedRollback()
	x.fulfil()
	switch st.milestone {
	case opens:
	case irreversible:
		r.undo = undoLog{}
	case deletesAll:
		x.declareHistories(true)
	case restoresData:
		r.restored = true
		if cp, able := x.s.(Copier); able {
			r.copy.over = true
			cp.NoteOver(r.Plan.To)
		}
	case promotes:
		for _, server := range r.outbox.Withdraw() { // what was meant for the time before must not undo a duty
			delete(r.resendAt, key(Step{Step: operation.Step{Server: server, Name: disconnectName}})) // nor does a duty wait for it
		}
		at := r.journal.date(x.s)
		r.promoted, r.Record.TurnedAt = true, &at
		if r.Plan.warning != "" {
			r.journal.warn(r.Plan.warning)
		}
	}
	x.lane.next, x.lane.attempt = x.lane.next+1, attempt{}
}

// timeOut ends a step that has exceeded its limit, and reports whether the next one may begin at once.
func (r *Run) timeOut(x *execution, why string) bool {
	st := x.step
	if st.optional && !x.lane.followUp {
		return r.settle(pending{x, result{status: skipped, detail: why}})
	}
	r.failStep(x, why, fmt.Sprintf("step %s on %s took longer than %v: %s", st.Name, st.Server, st.limit(), why))
	return false
}

// failStep rolls the run back, or ends the follow-up lane unless the step is optional.
func (r *Run) failStep(x *execution, detail, summary string) {
	if why := x.leftToHealing(); why != "" {
		r.journal.finish(x.s, x.step, operation.Warned, detail)
		r.rollBack(x.ctx, x.s, operation.Cancelled, "the rejoin gives way to healing, because "+why)
		return
	}
	l := x.lane
	r.journal.finish(x.s, x.step, operation.Failed, detail)
	if !l.followUp {
		r.rollBack(x.ctx, x.s, operation.Failed, summary)
		return
	}
	r.warn(x.step, detail)
	l.next, l.attempt = l.next+1, attempt{}
	if !x.step.optional {
		l.next = len(l.steps)
	}
}

// abandonAt ends the run "before" or "at" a step. Without the majority nothing may be rolled back.
func (r *Run) abandonAt(x *execution, when string, res result) {
	if x.lane.followUp {
		r.end(x.s, operation.Abandoned,
			fmt.Sprintf("aborted: %s; %s is the primary, but the remaining steps were not finished", res.detail, r.Plan.To))
		return
	}
	r.journal.finish(x.s, x.step, operation.Failed, res.detail)
	r.end(x.s, operation.Abandoned, cmp.Or(res.summary, fmt.Sprintf("aborted %s the step %s on %s: %s; nothing is rolled back: %s",
		when, x.step.Name, x.step.Server, res.detail, r.state())))
}

func (r *Run) warn(st Step, why string) {
	r.journal.warn(fmt.Sprintf("%s on %s: %s", st.Name, st.Server, why))
}
