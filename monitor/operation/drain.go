package operation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// drain are the steps after which a candidate has applied all that it received
// and receives no more. lossy leaves out the comparison with other replicas, and
// with what was received before.
func (pl planner) drain(to, from topology.Server, link *topology.Replication, p Policy, r Request, lossy bool) []Step {
	out := pl.letApply(to, link)
	out = append(out, waitStep("apply relay log", to.Name, "its relay log is fully applied ("+dialect.Of(to).Wording().Applied+")", p.FailoverTimeout, "its relay log is empty", drained(to.Name, from.Name, lossy)))
	out = append(out, pl.stopReceiving(to, from, link)...)
	out = append(out, pl.waitForLocks(from, r)...)
	if from.SemiSync.PrimaryOn {
		out = append(out, pl.noOtherReceives(to.Name, from)...)
	}
	// Somebody may have started its replication again since, and would be told to stop with
	// what it has received meanwhile: it is stopped once more, and applies that.
	still := all(rests(to.Name, link.Name), drained(to.Name, from.Name, lossy), whole(to.Name, from.Name))
	stop := step("stop receiving", to.Name, asideLimit, "", dialect.Of(to).Hurried(dialect.Of(to).StopReceiving(link.Name))...)
	stop.aside, stop.seen = true, stopped(link.Name)
	rest := waitStep("apply the rest", to.Name, "a new probe shows that its relay log is fully applied", p.FailoverTimeout, "nothing that it has received is lost", still)
	rest.again = []Step{stop, dropPart(to, from, link.Name, "Yes", p.FailoverTimeout), dropPart(to, from, link.Name, "No", p.FailoverTimeout)}
	out = append(out, rest)
	if !lossy {
		// Last: whoever has come back while the candidate applied, or was away, may have more.
		last := pl.nobodyHasMore(to.Name, from.Name)
		last.wait, last.again = all(still, last.wait, pl.stillComplete(to.Name, from.Name)), rest.again
		out = append(out, last)
	}
	return out
}

// letApply are the steps after which nothing keeps a replica from applying its relay log.
func (pl planner) letApply(to topology.Server, link *topology.Replication) []Step {
	var out []Step
	if to.SemiSync.PrimaryOn && !pl.p.LeaveSemiSync {
		out = append(out, step("semi-sync primary side off", to.Name, statementLimit, "its SQL thread waits for no acknowledgement", dialect.Of(to).SemiSyncPrimaryOff()))
	}
	if link.SQL != "Yes" {
		out = append(out, step("start applying", to.Name, statementLimit, "its SQL thread runs", dialect.Of(to).StartApplying(link.Name)))
	}
	return out
}

// rests waits until the IO thread of a connection is seen not to run.
func rests(server, connection string) func(Cluster, time.Duration) (bool, string) {
	return func(c Cluster, _ time.Duration) (bool, string) {
		s, _ := c.server(server)
		return stopped(connection)(s), server + " is receiving again: its replication was restarted externally"
	}
}

// all waits for each condition, and says which is the first that does not hold.
func all(conditions ...func(Cluster, time.Duration) (bool, string)) func(Cluster, time.Duration) (bool, string) {
	return func(c Cluster, since time.Duration) (bool, string) {
		for _, holds := range conditions {
			if ok, why := holds(c, since); !ok {
				return false, why
			}
		}
		return true, ""
	}
}

// waitForLocks is the step before which nothing is promoted, where there is
// something to wait for.
func (pl planner) waitForLocks(from topology.Server, r Request) []Step {
	if r.NotBefore <= pl.c.Now {
		return nil
	}
	return []Step{waitStep("wait for the locks", from.Name, "its locks and all leases have expired", r.NotBefore-pl.c.Now+statementLimit,
		"no other monitor names it as the primary", func(c Cluster, _ time.Duration) (bool, string) {
			return c.Now >= r.NotBefore, fmt.Sprintf("%v are left", r.NotBefore-c.Now)
		})}
}

// stopReceiving are the steps after which a candidate receives nothing more. Where
// the source does not answer that takes a second, on every replica: the others
// are stopped at the same time, so that they can follow the new primary, and
// acknowledge its commits, at once. Until then none of them acknowledges what the
// old primary may still commit.
func (pl planner) stopReceiving(to, from topology.Server, link *topology.Replication) []Step {
	if !away(to, from) && !pl.revoking {
		stop := step("stop receiving", to.Name, statementLimit, to.Name+" receives nothing more", dialect.Of(to).StopReceiving(link.Name))
		stop.undo, stop.seen = dialect.Of(to).StartReceiving(link.Name), stopped(link.Name)
		stop.aside = link.ReadAhead // it waits for another STOP SLAVE, of a failover that was cut short while a part was rolled back
		stop.Undo = stop.undo
		return []Step{stop}
	}
	return pl.stopAll(to.Name, from)
}

// stopped tells whether the IO thread of a connection has stopped.
func stopped(connection string) func(topology.Server) bool {
	return func(s topology.Server) bool {
		return slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.Name == connection && r.IO == "No" })
	}
}

// stopAll are the steps after which no replica of a source receives anything more,
// the one that must among them. One in maintenance could acknowledge too.
func (pl planner) stopAll(must string, from topology.Server) []Step {
	var send, see, others []Step
	for _, i := range pl.c.Graph.Replicas(pl.c.Primary, false) {
		s := pl.c.Servers[i]
		l := pl.c.linkFrom(i, pl.c.Primary)
		if l == nil || !s.Up() || s.SameAs != "" || (l.IO == "No" && s.Name != must) || (held(l) && s.Name != must) {
			continue // with both threads stopped it would throw its relay log away
		}
		limit := asideLimit + s.StopTakes
		stop := step("stop receiving", s.Name, limit, s.Name+" is about to receive nothing more", dialect.Of(s).Hurried(dialect.Of(s).StopReceiving(l.Name))...)
		stop.aside, stop.undo = true, dialect.Of(s).StartReceiving(l.Name)
		if l.SQL != "Yes" && s.Name != must {
			stop.undo = "" // to start it would throw that away
		}
		stop.Undo, stop.soft = stop.undo, s.Name != must
		if pl.revoking {
			stop.patience = stopPatience
		}
		send = append(send, stop)
		stop.seen = func(now topology.Server) bool { return now.Up() && stopped(l.Name)(now) }
		if stop.soft {
			others = append(others, stop)
			continue
		}
		see = append(see, waitStep("receive nothing more", s.Name, "its IO thread has stopped", limit, s.Name+" receives nothing more", func(c Cluster, since time.Duration) (bool, string) {
			now, _ := c.server(s.Name)
			return now.SentAt >= since && stop.seen(now), s.Name + " still receives"
		}))
	}
	if len(others) > 0 {
		wait := waitForAll("send nothing more", from, "the IO threads of "+serversOf(others)+" have stopped", "no reachable replica receives "+
			"anything from "+from.Name, others)
		wait.missed = true // a connection may have been lost for a moment
		see = append(see, wait)
	}
	return append(send, see...)
}

// waitForAll waits until what each of some steps does is seen, and has it done again where not. It
// goes on without those that hold it up for too long.
func waitForAll(name string, from topology.Server, what, after string, steps []Step) Step {
	wait := waitStep(name, from.Name, what, asideLimit, after, func(c Cluster, _ time.Duration) (bool, string) {
		still := slices.DeleteFunc(slices.Clone(steps), func(st Step) bool { return seen(c, st) })
		return len(still) == 0, serversOf(still) + " may still receive"
	})
	wait.soft, wait.again = true, steps
	return wait
}

func serversOf(steps []Step) string {
	names := make([]string, len(steps))
	for i, st := range steps {
		names[i] = st.Server
	}
	return strings.Join(names, ", ")
}

// held reports whether a person has stopped the SQL thread of a connection: what it has
// received is to be applied yet. After an error it cannot be.
func held(l *topology.Replication) bool { return l.SQL != "Yes" && l.SQLErrno == 0 }

// noOtherReceives is the step before a promotion that stops replicas which could
// not be stopped before, and by now answer, or apply what they receive: what they acknowledge
// later is lost. One can come back while another is waited for.
//
// With auto_rejoin, replicas of another server that does not answer are among them: it may have been
// promoted since this monitor saw it last, and go on. They are joined after that.
func (pl planner) noOtherReceives(must string, from topology.Server) []Step {
	var stops []Step
	for source := range pl.c.Servers {
		silent := source != pl.c.Primary && !pl.c.Servers[source].Up() && !pl.c.Servers[source].Evidence.Reachable()
		if source != pl.c.Primary && (!silent || !pl.p.AutoRejoin) {
			continue
		}
		for _, i := range pl.c.Graph.Replicas(source, false) {
			s := pl.c.Servers[i]
			l := pl.c.linkFrom(i, source)
			if l == nil || s.Name == must || !away(s, pl.c.Servers[source]) || s.SameAs != "" || (silent && (!s.Up() || s.Maintenance)) {
				continue
			}
			stop := step("stop receiving", s.Name, asideLimit, "", dialect.Of(s).Hurried(dialect.Of(s).StopReceiving(l.Name))...)
			stop.aside, stop.seen = true, rested(l.Name)
			stops = append(stops, stop)
		}
	}
	if len(stops) == 0 {
		return nil
	}
	return []Step{waitForAll("get no acknowledgements", from, "the IO thread is stopped on each of "+serversOf(stops)+" that answers and applies its relay log",
		"no replica acknowledges commits of "+from.Name, stops)}
}

// rested tells whether a connection receives nothing that the server would acknowledge, as
// far as can be known.
func rested(connection string) func(topology.Server) bool {
	return func(s topology.Server) bool {
		return !s.Up() || !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.Name == connection && r.IO != "No" && !held(&r) })
	}
}

// nobodyHasMore is the step that ends a failover which would lose what a replica has.
func (pl planner) nobodyHasMore(to, from string) Step {
	return waitStep("nobody has more", to, "no other replica that answers has received more", statementLimit, "it is still the most advanced", mostAdvanced(to, from, pl.abandoned...))
}

// mostAdvanced reports whether no replica that answers has received more than a
// candidate, as seen after the candidate stopped receiving.
func mostAdvanced(server, source string, except ...string) func(Cluster, time.Duration) (bool, string) {
	return func(c Cluster, since time.Duration) (bool, string) {
		i, p := c.Index(server), c.Index(source)
		c.Primary = p
		for _, j := range c.Graph.Below(p, false) {
			s := c.Servers[j]
			switch {
			case j == i || s.SameAs != "" || !s.Up() || slices.Contains(except, s.Name):
			case s.SentAt < since:
				return false, s.Name + " has not answered since"
			case behind(c, i, j):
				return false, fmt.Sprintf("%s has received more than %s now", s.Name, server)
			}
		}
		return true, ""
	}
}
