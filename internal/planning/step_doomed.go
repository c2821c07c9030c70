package planning

import (
	"errors"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/topology"
)

// The shutdown of a primary ends all its work, so the switchover before it kills what is in its way. It does so first while the other
// clients still write, because a rollback can take long, and again when writes stop, because jobs retry.
//
// No connection is killed that is seen to commit. If one begins its commit just before the KILL, MariaDB can confirm its group
// unacknowledged. Nothing is therefore killed unless the replicas are acknowledging, and the target applies the whole binary log.

// doomedAfter is how long new work may hold up such a switchover. During the drain, all other clients wait for it.
const doomedAfter = 3 * time.Second

// rollbackLimit is how long it waits for killed writes at least. With the other steps, that fits the 45 s of the systemd unit.
const rollbackLimit = 25 * time.Second

// readOnlyAttempts bounds how often it tries to stop writes. The other clients wait meanwhile.
const readOnlyAttempts = 3

// doomedSessions lists the connections to kill on the primary, or says why none may be.
func doomedSessions(x *execution, primary *topology.Server, which workload.Doomed) (list []clientSession, err error) {
	if x.c.commitsHang(primary.Name) != "" {
		return nil, errors.New("too few replicas acknowledge commits")
	}
	which.Except = x.c.TrustedUsers
	found, err := which.Find(primary, x.asker(primary.Name))
	for _, c := range found {
		list = append(list, clientSession{id: c.ID, who: c.String()})
	}
	return list, err
}

// killWrites kills the writes of a certain age for a step that waits because of them. The step goes on waiting, for their rollback.
func killWrites(x *execution, primary *topology.Server, age time.Duration, why string) result {
	a, killer := &x.lane.attempt, &x.run.sessions
	if x.s.Now() < a.doomedAt+lookPause {
		return waitFor(also(why, a.problem))
	}
	found, err := doomedSessions(x, primary, workload.Doomed{Age: age})
	if a.problem = ""; err != nil {
		a.problem = "nothing is killed: " + err.Error()
	}
	if len(found) > 0 {
		x.run.killedWrites = true
		if killer.kill(x.ctx, x.s, primary.Name, dialect.Of(*primary), found); killer.lost != nil {
			return abandon(killer.lost)
		}
	}
	a.doomedAt = x.s.Now()
	return waitFor(also(why, a.problem))
}

// forceReadOnly is the kind of step that sets the primary read-only, and kills the connections that prevent it. Both go in one round
// trip, so that a job which retries at once queues behind the SET.
type forceReadOnly struct{ setReadOnly }

func (f forceReadOnly) step(server string) Step {
	plain := f.setReadOnly.step(server)
	return newStep(plain.Name, server, readOnlyAttempts*plain.limit(), plain.After, f)
}

func (f forceReadOnly) describe() (text, undo string) {
	text, undo = f.setReadOnly.describe()
	return f.commits.Wording().Kill + " for each connection that holds up the next statement;\n" + text, undo
}

func (f forceReadOnly) poll(x *execution) result {
	res, a, primary := f.setReadOnly.poll(x), &x.lane.attempt, x.server()
	if res.status != due {
		return res
	}
	var err error
	a.doomed, err = doomedSessions(x, &primary, workload.Doomed{Age: workload.Long, Unknown: a.failures > 0})
	if err != nil && a.failures > 0 {
		return abort(f.heldUpBy(x) + "; nothing more is killed: " + err.Error())
	}
	return res
}

func (f forceReadOnly) send(x *execution) result {
	a, st := &x.lane.attempt, f.statement
	if len(a.doomed) > batchMost {
		if err := x.run.sessions.killAll(x.ctx, x.s, x.step.Server, f.commits, a.doomed); err != nil {
			return abandon(err)
		}
		a.doomed = nil
		if err := x.s.Verify(x.ctx); err != nil {
			return abandon(err)
		}
	}
	var kills []string
	for _, c := range a.doomed {
		kills, st.serverWait = append(kills, f.commits.Kill(c.id)), f.serverWait+killWait
	}
	st.sql = slices.Concat(kills, st.sql)
	res := st.request(x, f.retryIfHeldUp)
	res.call.Limit = st.serverWait + statementLimit
	return res
}

func (f forceReadOnly) retryIfHeldUp(x *execution, answer Answer) result {
	a, heldUp := &x.lane.attempt, mariadb.GaveUpWaiting(answer.Code)
	if answer.Err == nil || heldUp {
		var names []string
		for _, c := range a.doomed {
			names = append(names, c.who)
		}
		x.run.journal.warnSome(x.step.Server+": ended ", names)
	}
	switch {
	case mariadb.NoSuchConnection(answer.Code) && a.rounds < killRounds: // the SET was not reached
		a.rounds++
	case heldUp && a.failures+1 < readOnlyAttempts:
		x.mayNeedRollback()
		a.failures, a.retryAt = a.failures+1, x.s.Now()+lookPause // the writes that queued behind the SET look long until they have ended
	default:
		return f.answered(x, answer)
	}
	return result{status: busy}
}
