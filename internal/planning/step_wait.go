package planning

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// resendPause is how soon a waiting step sends a statement again.
	resendPause = time.Second
	// lostPause applies if the answer was lost: a second STOP REPLICA could arrive after the START REPLICA that follows.
	lostPause = 4 * time.Second
)

// wait is the kind of step that waits until a condition holds.
type wait struct {
	what   string
	until  condition
	nudges []nudge
	// consult asks a server for what no probe shows, before the condition is checked; nil for nothing.
	consult func(*execution)
	// hopeless ends the wait with a failure before its limit; nil for never.
	hopeless func(c Cluster, since time.Duration) bool
	// alreadySent is set if the nudges were steps of their own. One is then repeated only if it failed, or after half the limit.
	alreadySent bool
	// keepFenced is a read-only server whose privileged connections are killed again before the wait ends; nil for none.
	keepFenced *topology.Server
	// keepLogging is a server whose binary log must still be open when the wait ends; nil for none.
	keepLogging *topology.Server
	// fallback replaces the rest of the plan if the wait times out; nil for none.
	fallback *Plan
}

// nudge is a statement that makes the condition of a wait hold. It is sent until a probe shows its effect.
type nudge struct {
	Step
	statement statement
	// unless is true while the statement must not be sent, and is not waited for; nil for never.
	unless func(Cluster) bool
	// awaitsLookup is set if the plan needs the statement's effect, and a name lookup can delay it: see lookup.go.
	awaitsLookup bool
}

func (n nudge) tookEffect(c Cluster) bool {
	s, _ := c.server(n.Server)
	return n.statement.tookEffect(s) || (n.unless != nil && n.unless(c))
}

// waitStep is a step that waits for a condition, and needs nothing else.
func waitStep(name, server, what string, limit time.Duration, after string, until condition) Step {
	return newStep(name, server, limit, after, wait{what: what, until: until})
}

func (w wait) describe() (text, undo string) { return "wait: " + w.what, "" }

func (w wait) poll(x *execution) result {
	r := x.run
	if w.consult != nil {
		w.consult(x)
	}
	ok, why := w.until(x.c, x.lane.sent)
	if s := w.keepFenced; ok && s != nil && r.sessions.purge(x.ctx, x.s, s.Name, dialect.Of(*s)) {
		x.lane.sent = x.s.Now()
		ok, why = false, "connections that may write to "+s.Name+" had to be killed again"
	}
	if ok && w.keepLogging != nil {
		if err := binlogClosedOn(x, w.keepLogging); err != nil {
			return fail(err)
		}
	}
	switch {
	case ok:
		r.applier.endReport(x.step)
		return done("")
	case w.hopeless != nil && w.hopeless(x.c, x.lane.sent):
		return fail(errors.New(why))
	case x.lane.followUp:
		return waitFor(why)
	}
	if server := x.server(); server.Up() && r.Plan.waitsForApplier(server.Name) {
		why = also(why, r.applier.free(x.ctx, x.s, x.step, server, x.lane.attempt.began))
		r.applier.report(x.c, x.step, x.c.Index(server.Name))
	}
	if r.sessions.lost != nil {
		return abandon(r.sessions.lost)
	}
	extended := x.late && w.outwaitsLookup(x)
	w.sendNudges(x)
	if extended {
		r.journal.detail(x.step, "delayed, probably by a slow lookup of the host name of "+r.Plan.From)
		return result{status: busy}
	}
	if x.late && w.fallback != nil {
		r.fallBack(*w.fallback, why)
		return result{status: replaced, detail: why}
	}
	return waitFor(why)
}

func (r *Run) fallBack(plan Plan, why string) {
	r.journal.warn(fmt.Sprintf("%s (%s): %s is promoted instead", plan.Reason, why, plan.To))
	if r.declared == "" {
		r.followUps = followUpLanes(plan.Then)
	}
	plan.pending = r.Plan.pending
	r.Plan, r.Record.To, r.boot = plan, plan.To, evidence.Boot{}
	r.replaceRest(plan.Steps)
}

// sendNudges sends those that are due.
func (w wait) sendNudges(x *execution) {
	r := x.run
	var steps []Step
	var calls []Call
	for _, n := range w.nudges {
		st := n.Step
		underWay := w.alreadySent && !r.journal.warned(st) && x.s.Now()-x.lane.attempt.began < x.step.limit()/2
		if !underWay && x.s.Now() >= r.resendAt[key(st)] && !n.tookEffect(x.c) {
			steps, calls = append(steps, st), append(calls, n.statement.call(st))
		}
	}
	if len(steps) == 0 || x.s.Verify(x.ctx) != nil {
		return
	}
	for i, a := range execute(x.ctx, x.s, calls) {
		w.nudged(x, steps[i], a)
	}
	x.lane.sent = x.s.Now()
}

func (w wait) nudged(x *execution, st Step, a Answer) {
	r := x.run
	logged := slices.ContainsFunc(r.undo.resent, func(other Step) bool { return key(other) == key(st) })
	if st.Undo != "" && !errors.Is(a.Err, ErrNotSent) && !logged {
		r.undo.resent = append(r.undo.resent, st)
	}
	detail, pause := "succeeded on retry", resendPause
	switch {
	case a.Err != nil && a.Known:
		r.resendAt[key(st)] = x.s.Now() + resendPause/5 // its server lock may be held soon
		return
	case a.Err != nil:
		detail, pause = "sent again; it has not answered yet", lostPause
	}
	r.resendAt[key(st)] = x.s.Now() + pause
	if w.alreadySent {
		r.journal.finish(x.s, st, operation.Done, detail)
	} else if st.After != "" {
		r.journal.detail(x.step, st.After)
	}
}
