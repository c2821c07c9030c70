package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// decide tells from what is seen of the server whether a step whose answer was lost, or that was refused
// half-way, has had its effect. Where that cannot be told yet, decided is false.
func (r *Run) decide(ctx context.Context, c Cluster, s Servers, st Step, late bool) (decided, done bool) {
	server, _ := c.server(st.Server)
	if !server.Up() {
		return false, false
	}
	a, fresh := &r.attempt, server.SentAt >= r.sent
	former, lingers := c.Lingering[st.Server]
	if c.NoLocks && !a.killed && fresh && server.StartedAt < r.sent-time.Second {
		former, lingers = a.connection, a.connection != 0 // nothing shows whether it has ended
	}
	effective := st.seen != nil && st.seen(server)
	overduePromotion := late && st.turn && !effective && s.Now()-a.began < 3*st.limit()
	switch {
	case overduePromotion && (lingers || (a.killed && !fresh)):
		return true, !a.killed && r.cutShort(ctx, s, st, former) // the server lock, which an undo needs, may be held for a while yet
	case !fresh:
		return false, false
	case st.blocks && !lingers && !late:
		return true, r.blockAgain(ctx, s, st)
	case effective:
		r.passed(s, st, "it took effect nevertheless: "+a.problem)
		return true, true
	case st.seen != nil && !late && (st.aside || lingers):
		return false, false // the server may still be executing it
	}
	problem := a.diagnose(ctx, s, st, server)
	r.journal.finish(s, st, Failed, "")
	r.fail(ctx, s, Failed, fmt.Sprintf("step %s on %s did not take effect: %s", st.Name, st.Server, problem))
	return true, false
}

// diagnose adds to the problem of a step that timed out what the server was waiting for.
func (a *attempt) diagnose(ctx context.Context, s Servers, st Step, server topology.Server) string {
	problem := a.problem
	if a.timedOut && st.waits > 0 && st.speaks != nil {
		problem = fmt.Sprintf("%s (%s): %s", inVain, waitingCommits(ctx, s, st), problem)
	}
	if a.timedOut && st.stops { // STOP SLAVE waits for the SQL thread
		problem = also(problem, blockers(ctx, s, server))
	}
	return problem
}

// cutShort ends a former connection on which a promotion was sent, before that is taken for failed:
// a server goes on with a batch of statements though whoever sent it has gone, as after a STOP SLAVE
// that took long, and would be writable beside the former primary.
func (r *Run) cutShort(ctx context.Context, s Servers, st Step, connection uint64) bool {
	if r.attempt.killedAt != 0 && s.Now() < r.attempt.killedAt+resendPause {
		return false
	}
	a := s.Execute(ctx, []Call{{Server: st.Server, SQL: st.speaks.Kill(connection), Limit: statementLimit, Reads: true}})[0]
	r.attempt.killedAt, r.attempt.killed = s.Now(), a.Err == nil || mariadb.NoSuchConnection(a.Code)
	if r.attempt.killed {
		r.sent = s.Now() // what it has done until then is seen after that
	} else {
		r.attempt.problem = fmt.Sprintf("connection %d, on which it was sent, could not be killed: %v", connection, a.Err)
		r.attempt.timedOut = errors.Is(a.Err, context.DeadlineExceeded)
	}
	return false
}

// resendPause is how soon a waiting step sends something again.
const resendPause = time.Second

// lostPause is how soon it does where the answer was lost: a second STOP SLAVE could come
// after the START SLAVE that follows.
const lostPause = 4 * time.Second

// resend sends what a waiting step needs to come true, unless that is seen to be so.
func (r *Run) resend(ctx context.Context, c Cluster, s Servers, st Step) {
	var steps []Step
	var calls []Call
	for _, again := range st.again {
		told := st.missed && !r.journal.warned(again) && s.Now()-r.attempt.began < st.limit()/2
		if !told && s.Now() >= r.resendAt[key(again)] && (again.seen == nil || !seen(c, again)) {
			steps, calls = append(steps, again), append(calls, again.call())
		}
	}
	if len(steps) == 0 || s.Verify(ctx) != nil {
		return
	}
	for i, a := range execute(ctx, s, calls) {
		if steps[i].undo != "" && !errors.Is(a.Err, ErrNotSent) && !slices.ContainsFunc(r.undo.resent, func(st Step) bool { return key(st) == key(steps[i]) }) {
			r.undo.resent = append(r.undo.resent, steps[i])
		}
		detail, pause := "succeeded on retry", resendPause
		switch {
		case a.Err != nil && a.Known:
			r.resendAt[key(steps[i])] = s.Now() + resendPause/5 // its server lock may be held soon
			continue
		case a.Err != nil:
			detail, pause = "sent again; it has not answered yet", lostPause
		}
		r.resendAt[key(steps[i])] = s.Now() + pause
		if !st.missed && steps[i].After != "" {
			r.journal.detail(st, steps[i].After)
		}
		if st.missed {
			r.journal.finish(s, steps[i], Done, detail)
		}
	}
	r.sent = s.Now()
}

func seen(c Cluster, st Step) bool {
	s, _ := c.server(st.Server)
	return st.seen(s)
}
