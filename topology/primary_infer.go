package topology

import (
	"cmp"
	"slices"
	"strings"
)

// infer names the server that must have been the primary when there is no candidate. No such choice is usable: it
// tells a failover which server to replace, or a repair which one to make writable.
func (c chooser) infer() Choice {
	if i := c.unreachablePrimary(); i >= 0 {
		return c.unusable(i, "every server that answers replicates from %s, which cannot take writes: %s", c.name(i), c.whyNoWrites(i))
	}
	if i := c.readOnlyPrimary(); i >= 0 {
		return c.unusable(i, "%s is read-only; it has no replication source, %d of %d other servers replicate from it",
			c.name(i), c.replicas(i), len(c.servers)-1)
	}
	if i := ringPrimary(c.servers, c.graph); i >= 0 {
		return c.unusable(i, "%s is read-only like the rest of its replication ring, and has all transactions", c.name(i))
	}
	if truncated := c.truncatedPrimary(); truncated.Name != "" {
		return truncated
	}
	if address := c.externalSource(); address != "" {
		return noPrimary("every server that answers replicates from %s, which is not in the configuration: "+
			"if that is the primary, add it there", address)
	}
	reasons := make([]string, len(c.servers))
	for i := range c.servers {
		reasons[i] = c.name(i) + " " + c.whyNoCandidate(i)
	}
	return noPrimary("no writable server: %s", strings.Join(reasons, "; "))
}

// unreachablePrimary is the server that does not answer, if all that answer are its read-only replicas and are half of the cluster.
func (c chooser) unreachablePrimary() int {
	found := -1
	answering, _ := c.answering()
	replicas := matching(answering, func(i int) bool { return !c.servers[i].Detached && !c.servers[i].Witness })
	for _, i := range replicas {
		top := c.topSource(i)
		if c.servers[top].Up() || c.servers[i].ReadOnly != Yes || (found >= 0 && top != found) {
			return -1
		}
		found = top
	}
	if !c.atLeastHalf(len(replicas)) || c.servers[found].Promotion == MustNot {
		return -1
	}
	return found
}

// topSource follows the replication of server i upward, as far as the servers answer and have one source.
func (c chooser) topSource(i int) int {
	for range c.servers { // a ring has no top
		if sources := c.graph.Sources(i); len(sources) == 1 && c.servers[i].Up() {
			i = sources[0]
		}
	}
	return i
}

// readOnlyPrimary is the read-only server without a source that has all transactions, if every server answers, or
// else the one from which half of the cluster replicates. There is none while another server may take writes.
func (c chooser) readOnlyPrimary() int {
	var sources []int
	allAnswer := true
	for i := range c.servers {
		switch s := &c.servers[i]; {
		case s.SameAs != "", s.Evidence == Outdated: // an outdated primary is replaced, writable or not
		case !s.Up() && !s.Evidence.Reachable():
			allAnswer = false
		case s.ReadOnly != Yes && (len(c.graph.Follows(i)) == 0 || c.graph.InCycle(i)):
			return -1
		case s.Up() && c.isReadOnlySource(i):
			sources = append(sources, i)
		}
	}
	complete := matching(sources, c.hasAllTransactions)
	followed := matching(sources, func(i int) bool { return c.atLeastHalf(c.replicas(i)) })
	switch {
	case allAnswer && len(complete) == 1 && len(c.servers) > 1:
		return complete[0]
	case len(followed) == 1:
		return followed[0]
	case allAnswer && len(complete) > 1:
		return slices.MinFunc(complete, byPreference(c.servers)) // their transactions are the same
	}
	return -1
}

// completeReadOnlySource is a read-only server without a source that has all transactions. Every server must answer.
func (c chooser) completeReadOnlySource() int {
	complete := matching(c.provenComplete(), c.isReadOnlySource)
	if len(complete) == 0 {
		return -1
	}
	return slices.MinFunc(complete, byPreference(c.servers))
}

// truncatedPrimary chooses a read-only server that has lost the end of its binary log: only its own replicas have all
// transactions. Every server must answer. It returns the zero Choice if there is no such server.
func (c chooser) truncatedPrimary() (found Choice) {
	for _, replica := range c.provenComplete() {
		sources := c.graph.Sources(replica)
		if c.servers[replica].ReadOnly != Yes || len(sources) != 1 || !c.isReadOnlySource(sources[0]) {
			return Choice{}
		}
		source := sources[0]
		if found.Name != "" && found.Name != c.name(source) {
			return Choice{}
		}
		found = c.unusable(source, "%[1]s is read-only and has no replication source; %[2]s, which is set to replicate from it, "+
			"has all transactions: %[1]s must have been the primary, and has lost some", c.name(source), c.name(replica))
	}
	return found
}

// externalSource is the address outside the cluster from which every server that answers replicates; "" for none.
func (c chooser) externalSource() (found string) {
	answering, _ := c.answering()
	for _, i := range answering {
		address := FollowsOutside(c.servers, c.graph, i)
		if address == "" || (found != "" && address != found) {
			return ""
		}
		found = address
	}
	return found
}

// answering lists the servers that answer, without duplicates, and reports whether those are all.
func (c chooser) answering() (found []int, all bool) {
	all = true
	for i := range c.servers {
		switch s := &c.servers[i]; {
		case s.SameAs != "":
		case s.Up():
			found = append(found, i)
		default:
			all = false
		}
	}
	return found, all
}

// provenComplete lists the servers that have all transactions; none unless every server answers.
func (c chooser) provenComplete() []int {
	if answering, all := c.answering(); all {
		return matching(answering, c.hasAllTransactions)
	}
	return nil
}

// isReadOnlySource reports whether server i is read-only, has no replication channel, and may be recognized as the primary.
func (c chooser) isReadOnlySource(i int) bool {
	s := &c.servers[i]
	return s.ReadOnly == Yes && len(s.Replication) == 0 && s.exclusion() == ""
}

// byPreference compares servers by their promotion rule, then by their order.
func byPreference(servers []Server) func(a, b int) int {
	return func(a, b int) int {
		return cmp.Or(-CompareBool(servers[a].Promotion == Prefer, servers[b].Promotion == Prefer), cmp.Compare(a, b))
	}
}
