package operation

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/workload"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// endPending is the kind of step that ends the replication statements of earlier operations, of any monitor. A lock can
// hold one up for any time. It would then connect a replica that looks stopped to the old primary, and acknowledge its commits.
type endPending struct {
	// locked is true if a session has locked the whole server.
	locked bool
	// needed is true if the promotion depends on the server, so that its SQL thread must not stop unexpectedly.
	needed bool
}

// allClientsRound is the round in which all clients are killed if the one that holds a lock cannot be identified.
const allClientsRound = 2

// endPendingSteps come before the other steps of a failover. Replicas without semi-sync get one too: the batch may turn it on.
func (f *failoverPlanner) endPendingSteps(others []Step) (steps []Step) {
	for _, s := range f.c.Servers {
		if !f.semiSync.PrimaryOn || !slices.Contains(f.c.Pending, s.Name) {
			continue
		}
		needed := slices.ContainsFunc(others, func(st Step) bool { return st.Server == s.Name && !st.optional })
		optional, limit := f.r.Force || f.from.Evidence == topology.Refused, asyncLimit+s.StopTakes
		if optional {
			limit = statementLimit
		}
		after := "no earlier statement can connect " + s.Name + " to " + f.from.Name
		st := newStep("end pending statements", s.Name, limit, after, endPending{locked: s.Locked, needed: needed})
		st.optional = optional
		steps = append(steps, st)
	}
	return steps
}

func (endPending) describe() (text, undo string) {
	return "KILL the monitors' unfinished replication statements, and the clients that hold them up", ""
}

// poll ends the run once killed statements have gone, because they may have changed the server since the plan was made.
func (e endPending) poll(x *execution) result {
	s, a, killer := x.server(), &x.lane.attempt, &x.run.sessions
	found, err := pendingOn(x)
	// A killed statement goes on waiting, but the rest of its batch is skipped.
	mayStay := !e.needed && a.rounds > 0 && onlyKilledStops(found) && receivesNothing(s)
	switch {
	case err != nil && !s.Up() && !x.step.optional:
		return abort(s.Name + " has stopped answering, so the failover must be planned again")
	case err != nil:
		return waitFor(err.Error())
	case len(found) == 0 && a.rounds == 0:
		return done("")
	case len(found) == 0:
		return abort("a statement of an earlier operation had to be ended on " + s.Name + ", so the failover must be planned again")
	case mayStay && s.SentAt >= a.killedAt:
		return done("")
	case !mayStay && (a.rounds == 0 || x.s.Now() >= a.killedAt+resendPause):
		if killer.kill(x.ctx, x.s, s.Name, dialect.Of(s), e.toKill(x, found)); killer.lost != nil {
			return abandon(killer.lost)
		}
		a.rounds, a.killedAt = a.rounds+1, x.s.Now()
	}
	return waitFor("a replication statement is still running on " + s.Name)
}

func pendingOn(x *execution) ([]workload.Pending, error) {
	ask := func(sql string) Answer {
		return x.s.Execute(x.ctx, []Call{{Server: x.step.Server, SQL: sql, Limit: statementLimit, Reads: true}})[0]
	}
	a := ask(workload.OwnStatements)
	if a.Code != 0 {
		a = ask(workload.AllStatements)
	}
	return workload.PendingIn(a.Tables), a.Err
}

func onlyKilledStops(found []workload.Pending) bool {
	return !slices.ContainsFunc(found, func(p workload.Pending) bool { return !p.Stop || !p.Killed })
}

// receivesNothing must be observed: STOP REPLICA ends the IO thread only after the SQL thread.
func receivesNothing(s topology.Server) bool {
	return s.Up() && s.ReplicationKnown && !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.IO != "No" })
}

// toKill lists the statements, and after the first round the clients whose locks are in their way. The SQL thread is
// spared, because stopping it would discard the relay log. So are the clients of a former primary, whose commits may be waiting.
func (e endPending) toKill(x *execution, found []workload.Pending) (list []clientSession) {
	for _, p := range found {
		list = append(list, clientSession{p.ID, p.String()})
	}
	s, round, keep := x.server(), x.lane.attempt.rounds, x.run.sessions.keep
	waitsForLock := slices.ContainsFunc(found, func(p workload.Pending) bool { return !p.OnlyIO })
	if round == 0 || !waitsForLock || len(s.Replication) == 0 {
		return list
	}
	clients, _, err := sessions(x.ctx, x.s, s.Name, dialect.Of(s).ApplierBlockers(keep))
	if round == allClientsRound && (e.locked || err != nil) {
		clients, _, _ = sessions(x.ctx, x.s, s.Name, dialect.Of(s).ClientSessions(keep))
	}
	return append(list, clients...)
}

// noNewAcknowledger holds unless a semi-sync replica receives from the old primary and was not set to it when the plan
// was made. A statement that ended just before the servers were inspected can do that, and no step would stop it.
func (f *failoverPlanner) noNewAcknowledger(c Cluster, _ time.Duration) (bool, string) {
	for i := range c.Servers {
		s, link := &c.Servers[i], c.linkFrom(i, c.Index(f.from.Name))
		acknowledges := f.semiSync.PrimaryOn && s.Up() && s.SemiSync.ReplicaOn && link != nil && link.IO != "No"
		if acknowledges && f.c.linkFrom(f.c.Index(s.Name), f.c.Primary) == nil {
			return false, s.Name + " has begun to replicate from " + f.from.Name
		}
	}
	return true, ""
}
