package advertise

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// reviewMemory stops relying on the remembered primary if another monitor may have replaced it. A whole failover
// can fall between two ticks, and a primary that was replaced because it cannot commit still looks writable.
// The review ends once this monitor has both advertised a primary and read the state table under its majority.
func (m *memory) reviewMemory(s Input) {
	m.led = m.led && s.Election.Since <= m.advertisedAt
	mayBeReplaced := func() bool {
		return m.replacedOnRecord(s) || m.mayFollowStaleLock(s) || newlyContested(s, m.advertised) || rivalOf(s, m.current) != nil
	}
	if (!m.led || m.provisional) && mayBeReplaced() {
		m.superseded = true
		m.led = false
		m.advertised = ""
	}
	m.provisional = m.provisional && s.Unread
}

// replacedOnRecord reports whether the state table has a promotion that is newer than the remembered primary.
func (m *memory) replacedOnRecord(s Input) bool {
	recorded := s.Index(s.Recorded)
	if recorded < 0 || s.Recorded == m.current || !s.Replaced[m.current] {
		return false
	}
	// The record can be the older of the two, as when the table could not be written.
	promotedAgain := m.current == s.Successor
	demotedSince := s.Servers[recorded].Up() && s.Graph.IsReplica(recorded)
	publishedSince := m.advertisedAt > s.RecordedAt+s.Timing.StaleAfter() // no stale lock lasts that long
	return !promotedAgain && !demotedSince && !publishedSince
}

// noteContest remembers when a possible successor of the followed server has appeared.
func (m *memory) noteContest(s Input, followed string) {
	switch {
	case followed != m.current:
		m.contestedAt = 0
	case newlyContested(s, followed):
		m.contestedAt = s.Now
	}
}

// mayFollowStaleLock reports whether the followed lock can be older than a possible successor that the probes still show.
// A replaced primary keeps its lock until that expires, which is also when the next monitor can take over.
func (m *memory) mayFollowStaleLock(s Input) bool {
	i := s.Index(m.current)
	recent := m.contestedAt != 0 && m.advertisedAt <= m.contestedAt+s.Timing.StaleAfter()
	return m.followed && recent && i >= 0 && contested(s.Servers, s.Graph, i)
}

// newlyContested reports whether the probes show a possible successor of a server that those of the last tick did not.
func newlyContested(s Input, name string) bool {
	i := s.Index(name)
	if i >= 0 && lostReplicaToUnprobed(s, i) {
		return true
	}
	if i < 0 || !contested(s.Servers, s.Graph, i) {
		return false
	}
	return s.previous == nil || !contested(s.previous, topology.NewGraph(s.previous), i)
}

// lostReplicaToUnprobed reports whether a replica has left the primary for a server that has not answered since the last tick.
// The old probe shows that server as a relay, although it may have been promoted and have failed meanwhile.
func lostReplicaToUnprobed(s Input, primary int) bool {
	return s.previous != nil && slices.ContainsFunc(s.Graph.Links, func(l topology.Link) bool {
		unprobed := l.Source != primary && s.Servers[l.Source].SentAt == s.previous[l.Source].SentAt
		return unprobed && slices.Equal(topology.NewGraph(s.previous).Sources(l.Replica), []int{primary})
	})
}

func contested(servers []topology.Server, g topology.Graph, primary int) bool {
	return hasRival(servers, g, primary) || topology.BehindSilent(servers, g, primary) != ""
}

// hasRival reports whether a server besides the primary is writable and follows nobody.
func hasRival(servers []topology.Server, g topology.Graph, primary int) bool {
	for i := range servers {
		if sv := &servers[i]; i != primary && sv.SameAs == "" && sv.ReadOnly == topology.No && len(g.Follows(i)) == 0 {
			return true
		}
	}
	return false
}
