package planning

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// levelWithin is the lag at which the target of a switchover counts as level at first.
const levelWithin = 250 * time.Millisecond

// readiness is the kind of step that waits, while the primary takes writes, until stopping them would be brief. It works
// in rounds: the primary runs no long write, and the target then applies what the primary has at that point.
type readiness struct {
	from, to string
	// kills is true if the primary is about to stop, so that its long writes are killed.
	kills bool
	// pursuit is nil if the step ends at its limit even though the target gains.
	pursuit *pursuitPlan
}

func (r readiness) step(p operation.Policy) Step {
	return newStep("wait until ready", r.to, p.SwitchoverTimeout, "writes will stop only briefly", r)
}

// round is the state of that step.
type round struct {
	// quietAt is when the primary was found without a long write; zero before that.
	quietAt time.Duration
	// longWrite is true while the round waits for that.
	longWrite bool
	// goal is the primary's position in the next probe, at goalAt. behindAt is the target's last probe without it.
	goal             gtid.Position
	goalAt, behindAt time.Duration
}

func (r readiness) describe() (text, undo string) {
	if r.kills {
		text = "KILL each write or schema change that has run on " + r.from + " for " + doomedAfter.String() + ";\n"
	}
	return text + "wait: " + r.from + " runs no long write, and " + r.to + " is applying and nearly level", ""
}

func (r readiness) poll(x *execution) result {
	res := r.pollRound(x)
	if r.pursuit != nil {
		return r.pursue(x, res)
	}
	if res.status == waiting && x.run.killedWrites && x.s.Now()-x.lane.attempt.began < rollbackLimit {
		res.status = busy
	}
	return res
}

func (r readiness) pollRound(x *execution) result {
	primary, _ := x.c.server(r.from)
	target, at := x.server(), &x.lane.attempt
	if !primary.Up() {
		return abort(r.from + " has stopped answering: " + primary.Why()) // a failover must not wait for this step
	}
	if at.round.quietAt == 0 {
		clients, _ := runningClients(x.ctx, x.s, primary) // without a list, setting read_only finds out
		c, found := workload.LongWrite(clients)
		switch at.round.longWrite = found; {
		case !found:
		case r.kills && c.Running > doomedAfter:
			return killWrites(x, &primary, doomedAfter, longWrite(r.from, c))
		case r.kills && x.s.Now()-at.began >= doomedAfter: // jobs that overlap never leave a quiet moment
		default:
			return waitFor(longWrite(r.from, c))
		}
		at.round.quietAt = x.s.Now()
	}
	waited := min(x.s.Now()-at.began, x.step.limit())
	applied, lag := at.round.observe(primary, target)
	switch {
	case !applied:
		why := fmt.Sprintf("%s has applied %s of %s", r.to, target.CurrentPos, primary.BinlogPos)
		if !target.Up() {
			return waitFor(r.to + " has stopped answering: " + target.Why())
		}
		return waitFor(also(why, x.run.applier.free(x.ctx, x.s, x.step, target, at.began)))
	case lag > max(levelWithin, waited/4): // under steady load a replica may get no closer until writes stop
		at.round = round{}
		return waitFor(fmt.Sprintf("%s stays %v behind", r.to, human.Duration(lag)))
	}
	return done("")
}

// observe reports whether the target has reached the goal, and for how long it was seen to lack it.
func (r *round) observe(primary, target topology.Server) (applied bool, lag time.Duration) {
	if r.goalAt == 0 && primary.SentAt >= r.quietAt {
		r.goal, r.goalAt = primary.BinlogPos, primary.SentAt
	}
	if r.goalAt == 0 || !target.Up() {
		return false, 0
	}
	if !hasPassed(target, r.goal) {
		r.behindAt = target.SentAt
		return false, 0
	}
	return true, max(r.behindAt-r.goalAt, 0)
}

func longWrite(server string, c workload.Client) string {
	return fmt.Sprintf("a write has been running on %s for %v, by %s: wait, or KILL %d", server, c.Running.Round(time.Second), c, c.ID)
}
