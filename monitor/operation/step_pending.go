package operation

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/workload"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// endPending is the kind of step that ends the replication statements of earlier operations, of any monitor. A lock can
// hold one up for any time. It would then connect a replica that looks stopped to the old primary, and acknowledge its commits.
type endPending struct {
	// locked is true if a session has locked the whole server.
	locked bool
}

// endPendingSteps come before everything else in a failover.
func (f *failoverPlanner) endPendingSteps() (steps []Step) {
	for _, s := range f.c.Servers {
		if f.semiSync.PrimaryOn && s.SemiSync.ReplicaOn && slices.Contains(f.c.Pending, s.Name) {
			after := "no earlier statement can connect " + s.Name + " to " + f.from.Name
			st := newStep("end pending statements", s.Name, asyncLimit+s.StopTakes, after, endPending{s.Locked})
			st.optional = f.r.Force || f.from.Evidence == topology.Refused
			steps = append(steps, st)
		}
	}
	return steps
}

func (endPending) describe() (text, undo string) {
	return "KILL the monitors' unfinished replication statements, and the clients that hold them up", ""
}

// poll ends the run if it has found any, because they may have changed the server since the plan was made.
func (e endPending) poll(x *execution) result {
	s, a, killer := x.server(), &x.lane.attempt, &x.run.sessions
	found, _, err := sessions(x.ctx, x.s, s.Name, workload.PendingReplication)
	switch {
	case err != nil:
		return waitFor(err.Error())
	case len(found) == 0 && a.rounds == 0:
		return done("")
	case len(found) == 0:
		return abort("a statement of an earlier operation had to be ended on " + s.Name + ", so the failover must be planned again")
	case a.rounds == 0 || x.s.Now() >= a.killedAt+resendPause:
		if a.rounds > 0 { // a killed statement goes on waiting, but the rest of its batch is skipped
			found = append(found, e.holdingUp(x, s)...)
		}
		if killer.kill(x.ctx, x.s, s.Name, dialect.Of(s), found); killer.lost != nil {
			return abandon(killer.lost)
		}
		a.rounds, a.killedAt = a.rounds+1, x.s.Now()
	}
	return waitFor("a replication statement is still running on " + s.Name)
}

// holdingUp lists the clients whose locks are in the way. The SQL thread is spared: stopping it would discard the relay log.
func (e endPending) holdingUp(x *execution, s topology.Server) []clientSession {
	list := dialect.Of(s).ApplierBlockers
	if e.locked {
		list = dialect.Of(s).ClientSessions
	}
	found, _, _ := sessions(x.ctx, x.s, s.Name, list(x.run.sessions.keep))
	return found
}
