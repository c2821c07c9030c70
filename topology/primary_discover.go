package topology

import (
	"fmt"
	"slices"
	"strings"
)

const keepOneWritable = "set all but one read-only (SET GLOBAL read_only=1)"

// discover finds the primary without an earlier choice. It is the candidate with the most replicas, unless the data
// or the replicas of another server speak against that.
func (c chooser) discover() Choice {
	candidates := c.candidates()
	if len(candidates) == 0 {
		return c.infer()
	}
	best := slices.MaxFunc(candidates, func(a, b int) int { return c.replicas(a) - c.replicas(b) })
	if tied := matching(candidates, func(i int) bool { return c.replicas(i) == c.replicas(best) }); len(tied) > 1 {
		return c.breakTie(tied)
	}
	if rival := c.writableRival(best); rival >= 0 {
		return noPrimary("%[1]s and %[2]s are writable and have replicas, and %[2]s has transactions that %[1]s lacks: "+keepOneWritable,
			c.name(best), c.name(rival))
	}
	if source := c.competingSource(best); source >= 0 {
		return c.besideCompetingSource(best, source)
	}
	if why := BehindSilent(c.servers, c.graph, best); why != "" {
		return noPrimary("%s is writable, but %s", c.name(best), why)
	}
	if c.runningReplicas(best) == 0 { // with running replicas, a busy primary can look behind for one probe
		if ahead := Ahead(c.servers, best, true); ahead != "" {
			return c.besideOutdatedCandidate(best, ahead)
		}
	}
	return c.usable(best, fmt.Sprintf("%s is writable and %d of %d other servers replicate from it",
		c.name(best), c.replicas(best), len(c.servers)-1))
}

// breakTie decides by their data between candidates that have the same number of replicas.
func (c chooser) breakTie(tied []int) Choice {
	if complete := matching(tied, c.hasAllTransactions); len(complete) == 1 {
		i := complete[0]
		if why := BehindSilent(c.servers, c.graph, i); why != "" { // all of them may have been replaced
			return noPrimary("%s is writable, but %s", c.name(i), why)
		}
		return c.usable(i, fmt.Sprintf("%s are writable, and only %s has all transactions", c.names(tied, " and "), c.name(i)))
	}
	return noPrimary("%d writable servers with %d replicas each (%s): "+keepOneWritable,
		len(tied), c.replicas(tied[0]), c.names(tied, ", "))
}

// writableRival is another candidate that has transactions which best lacks, and at least as many running replicas.
// The replicas that do not answer may have been repointed to it.
func (c chooser) writableRival(best int) int {
	for _, i := range c.candidates() {
		if i == best || c.runningReplicas(i) < max(c.runningReplicas(best), 1) {
			continue
		}
		if _, ahead := c.servers[i].extraTransaction(&c.servers[best], true); ahead {
			return i
		}
	}
	return -1
}

// competingSource is the top of another replication tree that has at least as many replicas as best.
func (c chooser) competingSource(best int) int {
	for i := range c.servers {
		if i == best || len(c.graph.Sources(i)) > 0 || c.replicas(i) < max(c.replicas(best), 1) {
			continue
		}
		if !c.switchedOver(i, best) {
			return i
		}
	}
	return -1
}

// switchedOver reports whether best has taken the place of a read-only server. A promotion by hand may leave a stopped channel.
func (c chooser) switchedOver(from, best int) bool {
	if !c.servers[from].Up() || c.servers[from].ReadOnly != Yes {
		return false
	}
	tookReplicas := c.runningReplicas(from) == 0 && c.runningReplicas(best) > 0 && HasAll(c.servers, best, from)
	return tookReplicas || c.successorByData() == best
}

// besideCompetingSource chooses a read-only server instead of best if the data shows that it was the primary.
func (c chooser) besideCompetingSource(best, source int) Choice {
	complete := c.completeReadOnlySource()
	moreReplicas := c.replicas(source) > c.replicas(best)
	if complete == source && moreReplicas {
		return c.inferredFromData(source, fmt.Sprintf("%s is writable, but %d servers replicate from", c.name(best), c.replicas(source)))
	}
	if ahead := Ahead(c.servers, best, true); complete >= 0 && ahead != "" {
		return c.inferredFromData(complete, fmt.Sprintf("%s is writable, but %s;", c.name(best), ahead))
	}
	if truncated := c.truncatedPrimary(); moreReplicas && truncated.Name == c.name(source) {
		return truncated
	}
	return noPrimary("%s is writable, but %d servers replicate from %s, which cannot be the primary: %s",
		c.name(best), c.replicas(source), c.name(source), c.whyNoCandidate(source))
}

// besideOutdatedCandidate keeps clients away from an empty or outdated server that is writable and stands alone.
func (c chooser) besideOutdatedCandidate(best int, ahead string) Choice {
	why := fmt.Sprintf("%s is writable, but nothing replicates from it and %s: not accepted as the primary", c.name(best), ahead)
	if i := c.completeReadOnlySource(); i >= 0 {
		return c.inferredFromData(i, why+";")
	}
	if c.atLeastHalf(c.replicas(best)) {
		return c.unusable(best, "%s", why) // it was the primary, and has lost transactions
	}
	return noPrimary("%s", why)
}

func (c chooser) inferredFromData(i int, preface string) Choice {
	return c.unusable(i, "%s %s, which is read-only, has no replication source and has all transactions: it must have been the primary",
		preface, c.name(i))
}

// BehindSilent says why a server that does not answer may have replaced server best; "" if nothing suggests that.
// The signs are that the silent server has more reachable replicas, or one with a transaction that best lacks.
// Its own source is only the last one that was seen, and it may have been promoted since.
func BehindSilent(servers []Server, g Graph, best int) string {
	answers := func(i int) bool { return servers[i].Up() || servers[i].Evidence.Reachable() }
	if servers[best].ReadOnly == Yes {
		for _, peer := range g.Ring(best) {
			if !answers(peer) {
				return fmt.Sprintf("its ring peer %s does not answer (%s) and may be the primary now",
					servers[peer].Name, servers[peer].Why())
			}
		}
	}
	direct := 0                      // the replicas that reach best through servers that answer
	replicasOf := map[int][]string{} // by silent server
	aheadBelow := map[int]string{}
	for i := range servers {
		s := &servers[i]
		if i == best || !s.Up() || s.SameAs != "" {
			continue
		}
		at := i
		for range servers {
			if src := g.Sources(at); len(src) == 1 && at != best && answers(at) {
				at = src[0]
			}
		}
		switch {
		case at == best:
			direct++
		case !answers(at):
			replicasOf[at] = append(replicasOf[at], s.Name)
			if id, ahead := s.extraTransaction(&servers[best], false); ahead {
				aheadBelow[at] = fmt.Sprintf("%s, which replicates from %s, has %s, which it lacks: %s, which does not answer (%s), "+
					"may be the primary now",
					s.Name, servers[at].Name, id, servers[at].Name, servers[at].Why())
			}
		}
	}
	for at := range servers {
		if aheadBelow[at] != "" {
			return aheadBelow[at]
		}
		if names := replicasOf[at]; len(names) > direct {
			return fmt.Sprintf("%s replicate from %s, which does not answer (%s) and may be the primary now",
				strings.Join(names, ", "), servers[at].Name, servers[at].Why())
		}
	}
	return ""
}
