package topology

import "slices"

// deadSources returns the sources of the current primary if that server is writable and has only dead channels to them.
// Such a channel brings no transactions, and nothing else shows a demotion. The rule is not for finding a primary: a
// replica that has started writable after a crash of its source looks the same.
func (c chooser) deadSources(current int) []int {
	s, sources := &c.servers[current], c.graph.Follows(current)
	mayBeDemoted := func(l Link) bool {
		return l.Replica == current && !l.Stopped && (!c.dead(l) || c.hasWonReplicas(l.Source, current))
	}
	if !s.Writable() || s.SameAs != "" || slices.ContainsFunc(c.graph.Links, mayBeDemoted) {
		return nil
	}
	return sources
}

// dead reports whether a channel has nothing to apply, and leads to a server that cannot be its replica's primary.
func (c chooser) dead(l Link) bool {
	s, source := &c.servers[l.Replica], &c.servers[l.Source]
	r := &s.Replication[l.connection]
	switch {
	case r.IO == "Yes" || s.Unapplied(r) > 0:
		return false
	case source.Up():
		return source.ReadOnly == Yes && (r.IO == "No" || r.IOErrno != 0)
	}
	// A source that has sent something may have been the primary until it failed. SourceServerID does not tell, because
	// MariaDB keeps it after RESET SLAVE ALL.
	return r.ReadFile == ""
}

// hasWonReplicas reports whether the source has other replicas that answer, and at least as many as the current primary.
func (c chooser) hasWonReplicas(source, current int) bool {
	answers := func(i int) bool { return c.servers[i].Up() }
	kept := c.graph.Below(current, false)
	won := matching(c.graph.Below(source, false), func(i int) bool {
		leftBehind := c.servers[i].Maintenance // no failover repoints it
		return i != current && !slices.Contains(kept, i) && answers(i) && !leftBehind
	})
	return len(won) >= max(len(matching(kept, answers)), 1)
}
