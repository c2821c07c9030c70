package advertise

import "github.com/lockstep-ha/lockstep/topology"

// identifyPrimary answers "which server is the primary now?" for a monitor that has the majority, and remembers the
// answer. Failure detection, the planners and the repairs all read it from snapshot.Primary.
func (m *memory) identifyPrimary(s Input) topology.Choice {
	m.reviewMemory(s)
	c, adopted := m.adopt(s, m.choose(s))
	if adopted {
		*m = memory{current: c.Name, led: true, advertisedAt: s.Now} // stale views have expired already
	}
	m.noteRestart(s, c.Name)
	if former := s.Server(m.current); former != nil && c.Name != m.current && (!former.Up() || former.ReadOnly != topology.Yes) {
		m.barredUntil = s.Now + s.Timing.Notice
	}
	m.current = c.Name
	m.followed = false
	m.unpublishedAt = 0
	return c
}

// choose applies the rules in order. Each can overrule those before it.
func (m *memory) choose(s Input) topology.Choice {
	c := m.chooseByTopology(s)
	c = m.refuseLeftOver(s, c)
	c = m.preferRecorded(s, c)
	c = keepUnlogged(s, c)
	c = keepWrites(s, c, m.current)
	c = keepCommits(s, c)
	c = m.awaitConfirmation(s, c)
	c = m.preferAlone(s, c)
	if s.Moving && c.Name != m.current {
		return topology.Choice{Name: m.current, Reason: "another server is being promoted"}
	}
	if s.Standby && !s.Moving && (!c.Usable || topology.FollowsOutside(s.Servers, s.Graph, s.Index(c.Name)) != "") {
		m.led = false
		return topology.Choice{Reason: "the cluster is a standby"} // without a primary, nothing is made writable or replaced
	}
	if recorded := s.Server(s.Recorded); c.Name == "" && recorded != nil && !recorded.Up() {
		c.Reason = recorded.Name + ", which was the primary last and may have commits that the others lack, does not answer: start it, " +
			"or accept the loss with SET GLOBAL read_only=0 on the server that has the most; " + c.Reason
	}
	return c
}

// chooseByTopology starts from the remembered primary, unless another monitor may have replaced it.
func (m *memory) chooseByTopology(s Input) topology.Choice {
	remembered := topology.ChoosePrimary(s.Servers, s.Graph, m.current)
	expired := !m.led && s.Now-m.advertisedAt > s.Timing.Notice
	if expired || m.superseded {
		discovered := topology.ChoosePrimary(s.Servers, s.Graph, "")
		if remembered.Usable || discovered.Usable {
			return discovered
		}
		return remembered // it gets no clients, and a failover has to know which server to replace
	}
	lostTransactions := m.unverified && overtaken(s, m.current)
	if m.current != "" && !remembered.Usable && !lostTransactions {
		remembered.Name = m.current // nobody else has moved it, and probes can be older than its promotion
	}
	return remembered
}
