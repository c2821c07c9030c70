package topology

import (
	"fmt"
	"slices"
)

// Ineligible says why server i, which replicates from server source, cannot replace the primary: it is down, it is
// Unfit, or its replication is faulty. It returns the zero Fault if it can.
func Ineligible(servers []Server, g Graph, primary, source, i int) Fault {
	return newNominee(servers, g, primary, source, i).firstFault(promotionRules)
}

// CannotRelay says why the binary log of server i, a replica of the primary, cannot give another
// replica the primary's last transactions. It returns the zero Fault if it can.
func CannotRelay(servers []Server, g Graph, primary, i int) Fault {
	return newNominee(servers, g, primary, primary, i).firstFault(relayRules)
}

// rule returns the zero Fault if it has no objection.
type rule func(nominee) Fault

var (
	// replicaRules ask whether a server gets the primary's transactions, and no others. After checkChannel there is a link.
	replicaRules   = []rule{checkChannel, checkApplier, checkErrant}
	promotionRules = slices.Concat([]rule{checkAnswers}, fitnessRules, replicaRules)
	relayRules     = slices.Concat([]rule{checkAnswers, checkRelayComplete, checkRescueRelay}, sourceRules, replicaRules)
)

// nominee is a server as the rules see it.
type nominee struct {
	*Server
	servers []Server
	graph   Graph
	// primary and index are positions in servers. primary is -1 if it is unknown, and replaced is then the zero Server.
	primary, index int
	replaced       *Server
	// link is the channel from the source; nil for none.
	link *Replication
}

func newNominee(servers []Server, g Graph, primary, source, i int) nominee {
	r := nominee{Server: &servers[i], servers: servers, graph: g, primary: primary, index: i, link: LinkTo(servers, g, source, i)}
	if primary >= 0 {
		r.replaced = &servers[primary]
	} else {
		r.replaced = &Server{}
	}
	return r
}

func (r nominee) firstFault(rules []rule) Fault {
	for _, check := range rules {
		if f := check(r); f.Code != "" {
			return f
		}
	}
	return Fault{}
}

func (r nominee) inMyCnf(line string) string { return r.restartWith("set " + line + " in") }

func checkAnswers(r nominee) Fault {
	if r.SameAs == "" && !r.Up() {
		return Fault{"down", r.Why(), "start " + r.Name + ", or make it reachable"}
	}
	return Fault{}
}

// checkRelayComplete admits a server whose flashback is comparing its rows. It acknowledges commits, so it may have
// the only copy of the last ones, and the comparison cannot end without a primary.
func checkRelayComplete(r nominee) Fault {
	if f := checkComplete(r); !r.Comparing || f != r.incomplete() {
		return f
	}
	return Fault{}
}

func checkChannel(r nominee) Fault {
	switch {
	case r.link == nil:
		return Fault{"not_a_replica", "it does not replicate from " + r.replaced.Name, "rejoin " + r.Name}
	case !r.link.UsesGTID:
		return Fault{"no_gtid", "it does not replicate by GTID", "run lockstepctl prepare while the primary runs, because changing " +
			"the channel by hand discards its relay log; if the primary is lost, see docs/runbooks/relay-log.md#a-replica-without-gtids"}
	case r.link.Delay > 0:
		return Fault{"delayed", fmt.Sprintf("it is a delayed replica (%d s)", r.link.Delay), r.endDelay(r.link)}
	}
	return Fault{}
}

func checkApplier(r nominee) Fault {
	link := r.link
	switch {
	case link.SQL != "Yes" && link.SQLErrno != 0:
		return Fault{CodeNotReplicating, fmt.Sprintf("its replication has stopped with error %d: %s",
			link.SQLErrno, link.applierError()), r.mendApplier(link, r.replaced, r.servers)}
	case link.SQL != "Yes" && link.IO == "No" && !r.stoppedByFailover():
		return Fault{CodeNotReplicating, "both of its replication threads are stopped: it has only what it has applied",
			r.startChannel(link, r.replaced, r.servers)}
	case link.Until:
		return Fault{"until", "its replication was started with UNTIL", r.endUntil(link)}
	}
	return Fault{}
}

// stoppedByFailover reports whether an interrupted failover stopped both threads with nothing left to
// apply. A restarted server does not know what it had received.
func (r nominee) stoppedByFailover() bool {
	return r.Drained || (!r.link.Received.IsEmpty() && r.HasPart())
}

func checkErrant(r nominee) Fault { return r.errant(r.replaced) }
