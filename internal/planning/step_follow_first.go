package planning

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
)

const connectionRemedy = "check the firewall, the address, the certificates and the replication account, or name another server"

// firstFollower is a replica that a switchover has tried to repoint before its promotion.
type firstFollower struct {
	server string
	answer Answer
	sent   time.Duration
	// pointedAt is when its channel to the target was first seen; zero until then.
	pointedAt time.Duration
	// password is that of followFirst, until it has been sent.
	password *resend
	// resending is set if that statement has had no answer, so that the channel may still show the earlier refusal.
	resending bool
}

// note takes the answer to a repointing.
func (f *firstFollower) note(x *execution, a Answer) {
	f.answer, f.sent, f.pointedAt = a, x.s.Now(), 0
	if r := x.run; a.Err != nil {
		r.repoints.note(f.server, false, a, x.s.Now())
		r.Plan.pending = append(slices.Clone(r.Plan.pending), f.server)
	}
}

// needsPassword reports whether the target has refused the password that the follower's channel has kept.
func (f firstFollower) needsPassword(c Cluster, target string) bool {
	link := f.channelTo(c, target)
	return f.password != nil && link != nil && attach.AccountFails(link)
}

// mayFinish reports whether it is worth waiting for the repointing of a follower that has no channel to the target yet.
func (f firstFollower) mayFinish(s *topology.Server) bool {
	return f.answer.Code == 0 && !occupied(s) && s.Evidence != topology.Refused
}

// channelTo returns the follower's channel to the target once a new probe shows that the repointing has ended; otherwise nil.
func (f firstFollower) channelTo(c Cluster, target string) *topology.Replication {
	s, _ := c.server(f.server)
	to, _ := c.server(target)
	if !s.Up() || s.SentAt < f.sent || len(s.Replication) != 1 || !pointsTo(s, addressFor(to)) {
		return nil
	}
	if link := &s.Replication[0]; link.IO != "No" || link.IOErrno != 0 {
		return link
	}
	return nil
}

// firstFollower returns the entry of a server, or nil.
func (r *Run) firstFollower(server string) *firstFollower {
	if k := slices.IndexFunc(r.firstFollowers, func(f firstFollower) bool { return f.server == server }); k >= 0 {
		return &r.firstFollowers[k]
	}
	return nil
}

// isLevel reports whether a replica of a switchover's primary has applied all that the primary has logged.
func (x *execution) isLevel(replica string) bool {
	i, from := x.c.Index(replica), x.c.Index(x.run.Plan.From)
	link := idleChannel(&x.c.Servers[i])
	return link != nil && link.Running() && x.c.linkFrom(i, from) != nil && hasApplied(x.c.Servers[i], x.c.Servers[from].BinlogPos)
}

// followerLevel is the kind of step that waits briefly until a first follower can be repointed.
type followerLevel struct{ replicas []string }

func (l followerLevel) describe() (text, undo string) {
	return "wait: " + strings.Join(l.replicas, " or ") + " has applied its relay log, unless it is locked or far behind", ""
}

func (l followerLevel) poll(x *execution) result {
	isClose := func(name string) bool {
		i := x.c.Index(name)
		s, link := &x.c.Servers[i], x.c.linkFrom(i, x.c.Index(x.run.Plan.From))
		applies := link != nil && link.IO != "No" && link.SQL == "Yes"
		return s.Up() && applies && !occupied(s) && link.Seconds <= 1
	}
	switch {
	case slices.ContainsFunc(l.replicas, x.isLevel):
		return done("")
	case !x.late && slices.ContainsFunc(l.replicas, isClose):
		return waitFor("no other replica has applied its relay log")
	}
	if known := x.knownOutOfReach(); known != "" {
		return abort(known + ", and no replica is level to test that again (" + connectionRemedy + ")")
	}
	return done("no replica is level, so the connection to " + x.run.Plan.To + " is not tested")
}

// followFirst is the kind of step that repoints a first follower.
type followFirst struct {
	statement
	// password is set if the statement leaves the password out.
	password *resend
}

func (followFirst) poll(x *execution) result {
	if x.isLevel(x.step.Server) {
		return result{status: due}
	}
	x.step.Undo = ""
	x.run.journal.detail(x.step, "not sent: it is repointed after the promotion")
	return done("")
}

func (f followFirst) send(x *execution) result {
	return f.request(x, func(x *execution, a Answer) result {
		if errors.Is(a.Err, ErrNotSent) {
			x.step.Undo = ""
			return skip(a.Err)
		}
		x.run.firstFollowers = append(x.run.firstFollowers, firstFollower{server: x.step.Server, password: f.password})
		x.run.firstFollower(x.step.Server).note(x, a)
		if a.Err != nil && a.Known {
			return skip(a.Err)
		}
		return done("")
	})
}

// rollBack leaves the replica to a rejoin if a second statement would queue behind the first, or if a failover may follow:
// a channel that has never reached its source does not show what the replica has received.
func (f followFirst) rollBack(x *execution) error {
	follower, plan := x.run.firstFollower(x.step.Server), &x.run.Plan
	if from, _ := x.c.server(plan.From); from.Evidence == topology.Refused {
		return errors.New(plan.From + " is down")
	}
	unseen := follower.resending || follower.channelTo(x.c, plan.To) == nil
	if a := follower.answer; a.Err != nil && !a.Known && !isClosed(a.Succeeded) && unseen {
		x.run.warn(x.step, "the server may still be executing this step, and rejoins "+plan.From+" afterwards")
		return nil
	}
	return f.statement.rollBack(x)
}

// followerConnected is the kind of step that waits until a first follower receives from the target.
type followerConnected struct{}

func (followerConnected) describe() (text, undo string) {
	return "wait: a repointed replica is connected to it", ""
}

func (followerConnected) poll(x *execution) result {
	to := x.run.Plan.To
	var awaited, problems, unconnected []string
	for k := range x.run.firstFollowers {
		f := &x.run.firstFollowers[k]
		s, _ := x.c.server(f.server)
		link := f.channelTo(x.c, to)
		if link == nil { // a statement that fails or is slow says nothing about the target
			if f.mayFinish(&s) && !x.overdueSince(x.lane.attempt.began) {
				awaited = append(awaited, f.server+" has not finished the change of its source")
			}
			continue
		}
		f.pointedAt = cmp.Or(f.pointedAt, x.s.Now())
		switch target := x.server(); {
		case hasConnected(&s, &target, link):
			return x.compareAgain()
		case f.needsPassword(x.c, to):
			return result{status: due}
		case (link.IOErrno == 0 || f.resending) && !x.overdueSince(f.pointedAt):
			awaited = append(awaited, notConnected(f.server, to, link))
		case prepares(&target, link): // it has logged in, and is slow
			return x.compareAgain()
		default:
			problems, unconnected = append(problems, notConnected(f.server, to, link)), append(unconnected, f.server)
		}
	}
	switch {
	case len(awaited) > 0:
		return waitFor(strings.Join(slices.Concat(problems, awaited), "; "))
	case len(problems) > 0:
		return x.giveUpConnecting(unconnected, strings.Join(problems, "; "))
	}
	if known := x.knownOutOfReach(); known != "" {
		return abort(known + ", and no replica could test that again (" + connectionRemedy + ")")
	}
	return x.compareAgain()
}

// send gives the password to a follower that needs it, which then has its time to connect again.
func (followerConnected) send(x *execution) result {
	r := x.run
	k := slices.IndexFunc(r.firstFollowers, func(f firstFollower) bool { return f.needsPassword(x.c, r.Plan.To) })
	f := &r.firstFollowers[k]
	return f.password.request(x, func(a Answer) {
		f.note(x, a)
		f.password, f.resending, x.lane.attempt.began = nil, a.Err != nil && !a.Known, x.s.Now()
	})
}

// giveUpConnecting undoes a switchover whose first followers cannot connect. It blames the path only if the target still runs.
func (x *execution) giveUpConnecting(replicas []string, why string) result {
	to := x.run.Plan.To
	if target := x.server(); !target.Up() || x.run.targetRestarted(x.c) {
		return abort(to + " has failed or restarted, and " + why)
	}
	if k, keeps := x.s.(keeper); keeps {
		for _, replica := range replicas {
			k.NoteNoPath(replica, to)
		}
	}
	return abort("commits on " + to + " could hang, because " + why + " (" + connectionRemedy + ")")
}

// knownOutOfReach says which replicas are already known not to reach the target, if its commits need them; otherwise "".
func (x *execution) knownOutOfReach() string {
	return newPlanner(x.c.withPrimary(x.run.Plan.From), x.run.p).outOfReach(x.c.Index(x.run.Plan.To)).Text
}

// hasConnected reports whether a replica has logged in to a source. A distant MariaDB replica then prepares for many more round
// trips, which may overlap with the promotion.
func hasConnected(replica, source *topology.Server, link *topology.Replication) bool {
	receives := link.SourceServerID == source.ServerID && link.IO == "Yes"
	return receives || prepares(source, link) && longestProbe(replica, source) >= distant
}

// prepares reports whether a MariaDB replica has logged in to a source, and has yet to request its binary log.
func prepares(source *topology.Server, link *topology.Replication) bool {
	return link.SourceServerID == source.ServerID && link.IO == "Preparing" && link.IOErrno == 0
}

// overdueSince reports whether a connection has had enough time. It goes by the quickest probes so far, because a single
// slow one must not prolong the pause of the writes.
func (x *execution) overdueSince(began time.Duration) bool {
	a, roundTrip := &x.lane.attempt, longestProbe(new(x.server()))
	for _, f := range x.run.firstFollowers {
		roundTrip = max(roundTrip, longestProbe(&x.c.Servers[x.c.Index(f.server)]))
	}
	a.roundTrip = min(cmp.Or(a.roundTrip, roundTrip), roundTrip)
	return x.late || x.s.Now()-began > connectLimit+connectRoundTrips*a.roundTrip
}

// compareAgain ends a wait that has followed the target's catch-up.
func (x *execution) compareAgain() result {
	ok, why := stillCaughtUp(x.run.Plan.To, x.run.Plan.From)(x.c, x.lane.sent)
	switch {
	case ok:
		return done("")
	case x.overdueSince(x.lane.attempt.began):
		return fail(errors.New(why))
	}
	return waitFor(why)
}

// notConnected describes a channel that does not receive.
func notConnected(replica, source string, link *topology.Replication) string {
	if link.IOErrno == 0 {
		return fmt.Sprintf("%s has had no answer from %s at %s", replica, source, link.Address())
	}
	return fmt.Sprintf("%s cannot replicate from %s: error %d: %s", replica, source, link.IOErrno, link.IOError)
}
