package planning

import (
	"context"
	"errors"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// endPending is the kind of step that ends the replication statements of earlier operations, of any monitor. A lock can
// hold one up for any time. It would then connect a replica that looks stopped to the old primary, and acknowledge its commits.
type endPending struct {
	// locked is true if a session has locked the whole server.
	locked bool
	// mayStay is true if the plan works although the server's SQL thread stops at some later time.
	mayStay bool
}

// allClientsRound is the round in which all clients are killed if the one that holds a lock cannot be identified.
const allClientsRound = 2

// endPendingSteps come before the other steps of a failover. Replicas without semi-sync get one too: the batch may turn it on.
func (f *failoverPlanner) endPendingSteps(others []Step) (steps []Step) {
	for _, s := range f.c.Servers {
		if !f.semiSync.PrimaryOn || !slices.Contains(f.c.Pending, s.Name) {
			continue
		}
		needed := slices.ContainsFunc(others, func(st Step) bool { return st.Server == s.Name && !st.optional && !st.repointsEarly() })
		optional, limit := f.r.Force || f.from.Evidence == topology.Refused, asyncLimit+s.StopTakes
		if optional && !needed {
			limit = statementLimit
		}
		after := "no earlier statement can connect " + s.Name + " to " + f.from.Name
		st := newStep("end pending statements", s.Name, limit, after, endPending{locked: s.Locked, mayStay: !needed && f.c.heldUp(&s)})
		st.optional = optional
		steps = append(steps, st)
	}
	return steps
}

// heldUp reports whether a server has a pending statement, and a lock or a long statement that it may wait for.
func (c Cluster) heldUp(s *topology.Server) bool {
	return slices.Contains(c.Pending, s.Name) && occupied(s)
}

func (endPending) describe() (text, undo string) {
	return "KILL the monitors' unfinished replication statements, and the clients that hold them up", ""
}

// poll ends the run once killed statements have gone, because they may have changed the server since the plan was made.
func (e endPending) poll(x *execution) result {
	s, a, killer := x.server(), &x.lane.attempt, &x.run.sessions
	found, err := pendingOn(x)
	// A killed STOP goes on waiting, but the rest of its batch is skipped. It ends the IO thread only after the SQL thread.
	disconnected := s.Up() && s.ReplicationKnown && !x.c.acknowledgesTo(x.c.Index(s.Name), x.run.Plan.From)
	harmless := e.mayStay && a.rounds > 0 && onlyKilledStops(found) && disconnected
	switch {
	case err != nil && !s.Up() && !x.step.optional:
		return abort(s.Name + " has stopped answering, so the failover must be planned again")
	case err != nil:
		return waitFor(err.Error())
	case len(found) == 0 && a.rounds == 0:
		return done("")
	case len(found) == 0:
		return abort("a statement of an earlier operation had to be ended on " + s.Name + ", so the failover must be planned again")
	case harmless && s.SentAt >= a.killedAt:
		return done("")
	case !harmless && (a.rounds == 0 || x.s.Now() >= a.killedAt+resendPause):
		if killer.kill(x.ctx, x.s, s.Name, dialect.Of(s), e.toKill(x, found)); killer.lost != nil {
			return abandon(killer.lost)
		}
		a.rounds, a.killedAt = a.rounds+1, x.s.Now()
	}
	return waitFor("a replication statement is still running on " + s.Name)
}

func pendingOn(x *execution) ([]workload.Pending, error) {
	return workload.FindPending(x.c.TrustedUsers, func(sql string) workload.Reply {
		a := x.s.Execute(x.ctx, []Call{{Server: x.step.Server, SQL: sql, Limit: statementLimit, Reads: true}})[0]
		return workload.Reply{Tables: a.Tables, Err: a.Err, Code: a.Code}
	})
}

// behindPending says why a replication statement must not be sent yet; "" if it may. A second one would run at an unknown
// time, and several can deadlock MariaDB.
func (x *execution) behindPending() string {
	a := &x.lane.attempt
	if !x.mayMeetPending() || !x.server().Up() {
		return ""
	}
	if a.behind == "" || x.s.Now() >= a.askedAt+resendPause/4 {
		found, err := pendingOn(x)
		switch a.behind, a.askedAt = "", x.s.Now(); {
		case len(found) > 0:
			a.behind = workload.StillExecuting(x.step.Server, found)
		case errors.Is(err, context.DeadlineExceeded):
			a.behind = x.step.Server + " does not show its process list"
		}
	}
	return a.behind
}

// mayMeetPending is false where asking would only prolong an outage: the planner has just asked, or endPending has dealt with it.
func (x *execution) mayMeetPending() bool {
	switch plan := &x.run.Plan; {
	case x.lane.attempt.failures > 0, plan.Kind != operation.Failover && plan.Kind != operation.Switchover, len(plan.Steps) == 0:
		return true
	case plan.Kind == operation.Failover && !x.lane.followUp:
		return false
	default:
		return slices.Contains(plan.pending, x.step.Server)
	}
}

func onlyKilledStops(found []workload.Pending) bool {
	return !slices.ContainsFunc(found, func(p workload.Pending) bool { return !p.Stop || !p.Killed })
}

// toKill lists the statements, and after the first round the clients whose locks are in their way. The SQL thread is
// spared, because stopping it would discard the relay log. So are the clients of a former primary, whose commits may be waiting.
func (e endPending) toKill(x *execution, found []workload.Pending) (list []clientSession) {
	for _, p := range found {
		list = append(list, clientSession{id: p.ID, who: p.String()})
	}
	s, round, keep := x.server(), x.lane.attempt.rounds, x.run.sessions.keep
	if round == 0 || s.Writable() || len(s.Replication) == 0 {
		return list
	}
	clients, _, err := sessions(x.ctx, x.s, s.Name, dialect.Of(s).ApplierBlockers(keep))
	waitsForLock := slices.ContainsFunc(found, func(p workload.Pending) bool { return !p.OnlyIO })
	if round == allClientsRound && waitsForLock && (e.locked || err != nil) {
		clients, _, _ = sessions(x.ctx, x.s, s.Name, dialect.Of(s).ClientSessions(keep))
	}
	return append(list, clients...)
}
