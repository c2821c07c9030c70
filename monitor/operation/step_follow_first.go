package operation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

const connectionRemedy = "check the firewall, the address, the certificates and the replication account, or name another server"

// firstFollower is a replica that a switchover has tried to repoint before its promotion.
type firstFollower struct {
	server string
	answer Answer
	sent   time.Duration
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
	to := x.run.Plan.To
	if known := newPlanner(x.c.withPrimary(x.run.Plan.From), x.run.p).outOfReach(x.c.Index(to)); known.Code != "" {
		return abort(known.Text + ", and no replica is level to test that again (" + connectionRemedy + ")")
	}
	return done("no replica is level, so the connection to " + to + " is not tested")
}

// followFirst is the kind of step that repoints a first follower.
type followFirst struct{ statement }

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
		r, server := x.run, x.step.Server
		if errors.Is(a.Err, ErrNotSent) {
			x.step.Undo = ""
			return skip(a.Err)
		}
		r.firstFollowers = append(r.firstFollowers, firstFollower{server, a, x.s.Now()})
		if a.Err != nil {
			r.repoints.note(server, false, a, x.s.Now())
			r.Plan.pending = append(slices.Clone(r.Plan.pending), server)
		}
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
	if a := follower.answer; a.Err != nil && !a.Known && !isClosed(a.Succeeded) && follower.channelTo(x.c, plan.To) == nil {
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
	plan := &x.run.Plan
	var problems []string
	var unconnected []string
	undecided := false
	for _, f := range x.run.firstFollowers {
		s, _ := x.c.server(f.server)
		switch link := f.channelTo(x.c, plan.To); {
		case link == nil && (f.answer.Code != 0 || occupied(&s) || s.Evidence == topology.Refused): // that says nothing about the target
		case link == nil: // a firewall between the two hosts can also stop this monitor's statement
			unconnected = append(unconnected, f.server)
			problems, undecided = append(problems, f.server+" has not finished the change of its source"), true
		case hasConnected(&s, new(x.server()), link):
			return x.compareAgain()
		default:
			unconnected = append(unconnected, f.server)
			problems, undecided = append(problems, notConnected(f.server, plan.To, link)), undecided || link.IOErrno == 0
		}
	}
	why := strings.Join(problems, "; ")
	switch {
	case why == "":
		return x.compareAgain()
	case undecided && !x.connectionOverdue():
		return waitFor(why)
	}
	if k, keeps := x.s.(keeper); keeps {
		for _, replica := range unconnected {
			k.NoteNoPath(replica, plan.To)
		}
	}
	return abort("commits on " + plan.To + " could hang, because " + why + " (" + connectionRemedy + ")")
}

// hasConnected reports whether a replica has logged in to a source. A distant MariaDB replica then prepares for many more round
// trips, which may overlap with the promotion.
func hasConnected(replica, source *topology.Server, link *topology.Replication) bool {
	prepares := link.IO == "Preparing" && link.IOErrno == 0 && longestProbe(replica, source) >= distant
	return link.SourceServerID == source.ServerID && (link.IO == "Yes" || prepares)
}

// connectionOverdue goes by the quickest probes so far, because a single slow one must not prolong the pause of the writes.
func (x *execution) connectionOverdue() bool {
	a, roundTrip := &x.lane.attempt, longestProbe(new(x.server()))
	for _, f := range x.run.firstFollowers {
		roundTrip = max(roundTrip, longestProbe(&x.c.Servers[x.c.Index(f.server)]))
	}
	a.roundTrip = min(cmp.Or(a.roundTrip, roundTrip), roundTrip)
	return x.late || x.s.Now()-a.began > connectLimit+connectRoundTrips*a.roundTrip
}

// compareAgain ends a wait that has followed the target's catch-up.
func (x *execution) compareAgain() result {
	ok, why := stillCaughtUp(x.run.Plan.To, x.run.Plan.From)(x.c, x.lane.sent)
	switch {
	case ok:
		return done("")
	case x.connectionOverdue():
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
