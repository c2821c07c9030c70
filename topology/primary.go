package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Choice is which server is the primary, and why, or why there is none.
type Choice struct {
	// Name is the chosen server; it may be down or read-only: then Usable is false.
	Name   string
	Usable bool
	// Sole is true where every configured server answers, this is the only
	// writable one, and every other replicates from it: no other monitor can offer
	// a server that accepts writes.
	Sole   bool
	Reason string
}

// ChoosePrimary decides which server is the primary. before is the choice of the
// tick before, "" for none.
//
// A choice sticks while its server is writable or down: what replaces a dead
// primary is a failover, never a new look at the topology. It moves only when
// its server is read-only, or replicates from a member, and one other server is
// writable with more running replicas. A dead channel does not count as
// replication here. Without a choice before, the primary is
// the writable server from which the most others replicate; when two are equal,
// or when more servers replicate from one that cannot be it, there is none.
func ChoosePrimary(servers []Server, g Graph, before string) Choice {
	c := chooser{servers: servers, graph: g}
	for i := range servers {
		if before != "" && servers[i].Name == before {
			return c.review(i)
		}
	}
	return c.discover()
}

// chooser holds the probes that ChoosePrimary judges. Its methods identify a server by its index, and return -1 for none.
type chooser struct {
	servers []Server
	graph   Graph
}

// review keeps the current primary, unless the probes show that it has been demoted.
func (c chooser) review(current int) Choice {
	s := &c.servers[current]
	why := c.whyNoWrites(current)
	if why == "" {
		return c.usable(current, s.Name+" is the current primary and is writable")
	}
	if dead := c.deadSources(current); len(dead) > 0 {
		return c.usable(current, fmt.Sprintf("%s is the current primary and is writable; its channel to %s is not connected",
			s.Name, c.names(dead, " and ")))
	}
	if s.Up() || s.Evidence.Reachable() {
		if i := c.readOnlyPrimary(); i >= 0 && i != current && c.displaces(i, current) {
			return c.unusable(i, "%s (%s) was the primary; %s is read-only, has no replication source, "+
				"and %d servers replicate from it", s.Name, why, c.name(i), c.replicas(i))
		}
	}
	stays := c.unusable(current, "the primary %s cannot take writes: %s", s.Name, why)
	if !s.Up() || s.ReadOnly == Unknown {
		if connected := c.graph.Replicas(current, true); len(connected) > 0 {
			stays.Reason += "; it is alive according to " + c.names(connected, ", ") + ", which report that they replicate from it"
		}
		return stays
	}
	if sources := c.graph.Follows(current); len(sources) == 1 && sources[0] == c.unreachablePrimary() {
		source := &c.servers[sources[0]]
		return c.unusable(sources[0], "%s was the primary and replicates from %s now, like all reachable servers; "+
			"%s cannot take writes: %s", s.Name, source.Name, source.Name, source.Why())
	}
	switch successors := c.successorsByReplicas(current); len(successors) {
	case 0:
		if i := c.successorByData(); i >= 0 {
			return c.usable(i, fmt.Sprintf("%s (%s) was the primary; %s is the only writable server, has no replication source "+
				"and has all transactions", s.Name, why, c.name(i)))
		}
		if i := slices.IndexFunc(c.servers, func(s Server) bool { return s.Detached && s.Writable() }); i >= 0 {
			stays.Reason += fmt.Sprintf("; %s is writable, but was %s: set it read-only, or make %s replicate from it",
				c.name(i), c.servers[i].howDetached(), s.Name)
		}
	case 1:
		i := successors[0]
		return c.usable(i, fmt.Sprintf("%s (%s) was the primary; %s is writable and has replicas", s.Name, why, c.name(i)))
	default:
		stays.Reason += "; " + c.names(successors, " and ") + " are writable and have replicas: set all but one read-only"
	}
	return stays
}

// displaces reports whether the read-only server i takes the place of the current primary, which cannot take writes either.
func (c chooser) displaces(i, current int) bool {
	replicas := c.graph.Below(i, false)
	ahead := HasAll(c.servers, i, current) && !HasAll(c.servers, current, i)
	if ahead || slices.Contains(replicas, current) {
		return true
	}
	if len(replicas) == 0 && c.servers[current].UnloggedBeyond(&c.servers[i]) != "" {
		return false // equal GTIDs do not mean equal rows
	}
	return c.replicas(current) == 0
}

// successorsByReplicas lists the candidates that a demoted primary replicates from, or that have more running replicas.
func (c chooser) successorsByReplicas(demoted int) []int {
	return matching(c.candidates(), func(i int) bool {
		return c.runningReplicas(i) > c.runningReplicas(demoted) || slices.Contains(c.graph.Sources(demoted), i)
	})
}

// successorByData is the only candidate, if it has no source and has all transactions. A switchover leaves such a
// server if it is interrupted before it has repointed a replica.
func (c chooser) successorByData() int {
	if found := c.candidates(); len(found) == 1 && len(c.graph.Sources(found[0])) == 0 && c.hasAllTransactions(found[0]) {
		return found[0]
	}
	return -1
}

// candidates lists the servers that take writes and may be recognized as the primary.
func (c chooser) candidates() (found []int) {
	for i := range c.servers {
		if c.whyNoCandidate(i) == "" {
			found = append(found, i)
		}
	}
	return found
}

func (c chooser) whyNoCandidate(i int) string {
	return cmp.Or(c.whyNoWrites(i), c.servers[i].exclusion())
}

// whyNoWrites says why server i could not take writes as the primary; "" if it could.
func (c chooser) whyNoWrites(i int) string {
	switch s := &c.servers[i]; {
	case s.SameAs != "":
		return "the same server as " + s.SameAs
	case !s.Up():
		return s.Why()
	case s.ReadOnly == Unknown:
		return "read_only is not known"
	case s.ReadOnly == Yes:
		return "read-only"
	}
	if sources := c.graph.Follows(i); len(sources) > 0 && !c.graph.InCycle(i) {
		return "replicates from " + c.name(sources[0])
	}
	return ""
}

// exclusion says why a server is not recognized as the primary, whatever the topology; "" if it can be.
// This asks less than Unfit, because a monitor that starts has to accept the primary that is in service.
func (s *Server) exclusion() string {
	switch {
	case s.Rebuilding != "":
		return s.Rebuilding
	case s.Maintenance:
		return "in maintenance"
	case s.Promotion == MustNot:
		return "promotion = must_not"
	case s.Detached:
		return s.howDetached()
	case !s.ReplicationKnown:
		return "its replication state cannot be read"
	}
	return ""
}

// usable chooses a primary that takes writes.
func (c chooser) usable(i int, reason string) Choice {
	return Choice{Name: c.name(i), Usable: true, Sole: c.allOthersFollow(i), Reason: reason}
}

// unusable chooses a primary that must not get clients now.
func (c chooser) unusable(i int, format string, args ...any) Choice {
	return Choice{Name: c.name(i), Reason: fmt.Sprintf(format, args...)}
}

func noPrimary(format string, args ...any) Choice {
	return Choice{Reason: fmt.Sprintf(format, args...)}
}

// allOthersFollow reports whether every other server is a running, read-only replica of server i.
func (c chooser) allOthersFollow(i int) bool {
	replicas := c.graph.Below(i, true)
	for j := range c.servers {
		s := &c.servers[j]
		follows := s.Up() && s.ReadOnly == Yes && slices.Contains(replicas, j)
		if j != i && s.SameAs == "" && !follows {
			return false
		}
	}
	return true
}

// replicas counts the servers that are configured to replicate from server i, directly or through others.
func (c chooser) replicas(i int) int { return len(c.graph.Below(i, false)) }

func (c chooser) runningReplicas(i int) int { return len(c.graph.Below(i, true)) }

// atLeastHalf reports whether some replicas are half of the cluster, rounded down.
func (c chooser) atLeastHalf(replicas int) bool { return replicas > 0 && replicas >= len(c.servers)/2 }

// hasAllTransactions reports whether server i has transactions, and no server that answers has others.
func (c chooser) hasAllTransactions(i int) bool {
	return !c.servers[i].CurrentPos.IsEmpty() && Ahead(c.servers, i, true) == ""
}

func (c chooser) name(i int) string { return c.servers[i].Name }

func (c chooser) names(indexes []int, separator string) string {
	names := make([]string, len(indexes))
	for k, i := range indexes {
		names[k] = c.name(i)
	}
	return strings.Join(names, separator)
}

func matching(indexes []int, wanted func(i int) bool) []int {
	return slices.DeleteFunc(slices.Clone(indexes), func(i int) bool { return !wanted(i) })
}
