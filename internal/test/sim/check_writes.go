package sim

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// publication is a monitor making a server writable, or taking its primary lock.
type publication struct {
	by             *instance
	server, before *server
	// decided is when the monitor made the server writable, or else now, on the monitor's clock.
	decided time.Duration
}

// protected reports whether P1 applies to a write: it is safe, and it is not excused yet.
func (w *write) protected() bool { return w.acked && w.safe && !w.lost }

// reaches reports whether a server is reachable from a monitor, and the monitor knows that.
func (m *instance) reaches(s *server) bool {
	return s.running() && m.conns[s.index].server.Up() && m.c.net.open(&m.node, &s.node)
}

// sawReplicated reports whether a monitor's last probes show a write on another server than its writer.
func (m *instance) sawReplicated(w *write) bool {
	return slices.ContainsFunc(m.conns, func(cn *conn) bool { return cn.s != w.on && contains(cn.server.BinlogState, w.gtid) })
}

// complete checks P1 for a server that becomes the primary.
func (k *checker) complete(p publication) {
	k.keepsUnlogged(p)
	k.keepsFilteredRows(p)
	k.keepsTrialOut(p)
	for _, w := range k.writes {
		if !w.protected() || p.server.keeps(w) || k.cutOffFrom(p, w) {
			continue
		}
		w.lost = true
		k.c.w.logf("the write %s of %s is lost", w.gtid, w.on.name)
		if fault := k.missing(p, w); fault != "" {
			k.c.w.fail("P1", "%s makes %s the primary, which lacks %s; %s confirmed it, and %s", p.by.name, p.server.name, w.gtid, w.on.name, fault)
		}
	}
}

// missing excuses the loss of a protected write, or says why there is no excuse.
func (k *checker) missing(p publication, w *write) (fault string) {
	defer k.judging(w)()
	c, m, s := k.c, p.by, p.server
	thrownAt, thrown := s.threw[w.gtid]
	visibleAt := max(m.local(max(m.began, s.got[w.gtid])), m.conns[s.index].upSince)
	holders := slices.DeleteFunc(slices.Clone(c.servers), func(y *server) bool { return y == s || !y.stores(w) })
	switch {
	case s.blank[w.gtid] && k.excuses(p1SkippedOwn):
		return ""
	case w.unmanaged && w.on != s && len(w.on.links) > 0:
		k.excuse(p1Unmanaged) // written on a replica, where it is errant
		return ""
	case slices.ContainsFunc(s.links, func(l *source) bool { return l.from != nil && l.from.opened && !l.from.keeps(w) }):
		k.excuse(p1Unmanaged) // its source was made writable without the write, and is replaced like a primary
		return ""
	case w.ambiguous && s.has(w.gtid) && k.excuses(p1ReusedGTID):
		return ""
	case p.before == s && (!s.cnf.readOnly || s.opened) && (s.wrote || !slices.ContainsFunc(holders, m.reaches)) && len(holders) > 0 &&
		k.excuses(p1StartsWritable):
		return "" // clients wrote to it before a monitor could probe it, or can while the monitor waits for a replica
	case p.before != s && w.by != nil && !m.reaches(w.by) && w.unseenAcknowledger() && !m.sawReceived(w.by, w) &&
		k.excusesReconnection(p1MissedReplica):
		return ""
	case thrown && !k.truncated[w.gtid] && visibleAt+m.noticed() < m.local(thrownAt):
		return s.name + " had received it and has discarded it"
	case len(holders) == 0 && !k.excuses(p1NoCopy):
		return "no server has it any more"
	}
	for _, y := range holders {
		switch {
		case !m.reaches(y) && m.sawReceived(y, w):
			return y.name + " was seen to have received it"
		case !m.reaches(y) && k.excuses(p1Unreachable):
		case p.decided-m.conns[y.index].upSince < 2*m.timing.Interval+m.timing.Timeout && k.excuses(p1LateReturn):
		case y == w.on && !m.sawReplicated(w) && k.excuses(p1OnlyOnWriter):
		default:
			return y.name + " has it"
		}
	}
	return ""
}

// excusesReconnection grants an exemption for a replica that has reconnected to a replaced primary. Three installed
// servers get none, because their failover waits until the other replica has left.
func (k *checker) excusesReconnection(e exemption) bool {
	return (!k.c.opt.isInstalled() || k.c.opt.Servers > 3) && k.excuses(e)
}

// unseenAcknowledger reports whether the replica that acknowledged a write connected after the primary's last answer.
func (w *write) unseenAcknowledger() bool { return w.bySince > w.on.lastProbed }

// sawReceived reports whether a monitor's last probe of a replica showed that it had received a write.
func (m *instance) sawReceived(s *server, w *write) bool {
	return s != w.on && slices.ContainsFunc(m.conns[s.index].server.Replication, func(r topology.Replication) bool {
		last, ok := r.Received.Get(0)
		return ok && last.Server == w.gtid.Server && last.Seq >= w.gtid.Seq || contains(gtid.StateOfSet(r.Received.Set()), w.gtid)
	})
}

// strand is called when a server is replaced without a switchover: it has failed, or an operator has opened another.
func (k *checker) strand(s *server) {
	s.failedOver = true
	for _, w := range s.data.rows {
		w.stranded = true
	}
}

// reinstate is called when a server is promoted. An earlier failover excuses nothing that it does from now on.
func (s *server) reinstate() {
	s.revoked, s.failedOver = false, false
	s.undoing.outlived = nil
}

// promptly is the longest time that a write takes to reach a healthy server's binary log.
const promptly = 100 * time.Millisecond

// written is called when a client's write is logged: P2.
func (k *checker) written(s *server, w *write) {
	c := k.c
	w.at, w.unmanaged, w.stranded = c.w.now, s.opened, s.failedOver
	s.strayed = s.strayed || s.opened
	if earlier := k.numbered[w.gtid]; earlier != nil {
		k.reused(earlier, w)
	}
	k.numbered[w.gtid] = w
	k.writes = append(k.writes, w)
	if !k.exclusive() {
		return
	}
	k.checks++
	for _, o := range c.servers {
		switch h := o.locks[primaryLock]; {
		case o == s || h == nil || h.user != "monitor":
		case !o.running() || !c.owned(o, h):
			k.excuse(p2StaleLock)
		case s.opened:
			k.excuse(p2Unmanaged)
		case w.direct:
			k.excuse(p2KeptConnection)
		case c.w.now-w.sent > promptly:
			k.excuse(p2DelayedWrite)
		case s.cannotConfirm():
			k.excuse(p2Revoked)
		case k.forgedDead(s):
			k.excuse(p2Forged)
		default:
			c.w.fail("P2", "%s is written to through the view of %s while %s carries the primary lock of %s",
				s.name, w.from.name, o.name, h.owner)
		}
	}
}

// reused checks P1 when a server gives a write the GTID of an earlier one that it lost in a crash.
func (k *checker) reused(earlier, w *write) {
	defer k.judging(earlier)()
	c, m, s := k.c, k.publisher, w.on
	if earlier.protected() && !k.excuses(p1ReusedGTID) {
		c.w.fail("P1", "%s uses the number of %s again, which it had confirmed", s.name, w.gtid)
	}
	earlier.lost, earlier.ambiguous, w.ambiguous = true, true, true // nobody can tell the two apart
	if m == nil || k.published != s || s.opened || !slices.Contains(c.monitors, m) {
		return
	}
	for _, y := range c.servers {
		if y == s || y == k.replaced || y.bare || !m.lists(y) || !y.running() || !y.holds(w.gtid) {
			continue
		}
		if cn := m.conns[y.index]; cn.server.Up() && m.local(w.sent)-cn.upSince > 2*(m.timing.Interval+m.timing.Timeout) {
			c.w.fail("P1", "%s, published by %s, uses the number of %s again, which %s has", s.name, m.name, w.gtid, y.name)
		}
	}
}

// acked is called when a client is told that its write is committed: P4, and P1 and P3 for a replaced primary.
func (k *checker) acked(w *write, by *server) {
	defer k.judging(w)()
	if by == nil && k.c.opt.SemiSync && len(k.c.monitors) > 0 {
		k.unacknowledged(w)
	}
	k.oneHistory(w)
	k.served(w)
	if w.on == k.turned.from {
		k.kept(w)
	}
	current := k.published
	if !k.exclusive() || !w.safe || current == nil || current == w.on || current.stores(w) {
		return
	}
	if promoted := by == nil && w.on.openedAt > k.publishedAt; promoted || !w.on.opened && k.promotedAgain(w.on) {
		return // the write stays protected: the next publication must have it
	}
	k.checks++
	w.lost = true
	if by == nil {
		k.c.w.fail("P1", "%s, which was replaced by %s, confirms %s alone", w.on.name, current.name, w.gtid)
		return
	}
	t := k.c.opt.timing()
	inFlight, lastProbe := w.sent <= k.publishedAt, k.publishedAt-t.Interval-t.Timeout
	reconnected := inFlight && slices.ContainsFunc(by.links, func(l *source) bool { return l.resumed > lastProbe }) ||
		(inFlight || w.direct) && by.started > lastProbe
	switch {
	case w.on.opened:
		k.excuse(p1Unmanaged)
	case inFlight && by.forgot[w.gtid] && k.excuses(p1RelayLog): // the replica crashed while its acknowledgement waited at the frozen primary
	case reconnected && k.excusesReconnection(p1RestartedReplica):
	case (inFlight || w.direct) && k.away[by] && w.unseenAcknowledger() && k.excusesReconnection(p1MissedReplica):
	case k.unheard[w.on] && k.excuses(p1MissedPromotion):
	default:
		k.c.w.fail("P1", "%s, which was replaced by %s, acknowledges %s through %s", w.on.name, current.name, w.gtid, by.name)
	}
}

// unacknowledged checks P4 for a write that was confirmed although no replica has acknowledged it.
func (k *checker) unacknowledged(w *write) {
	c, s := k.c, w.on
	k.checks++
	switch {
	case w.killed:
		k.excuse(p4KilledWait)
	case w.shutDown:
		k.excuse(p4Shutdown)
	case w.unmanaged:
		k.unmanagedPrimary = k.unmanagedPrimary || s == k.published // its successors are set up like it
		k.excuse(p4Unmanaged)
	case s.named() == s.name:
		w.safe = true
	case k.relaxed, c.opt.Layout.NoAcknowledger == operation.NoAcknowledgerAsync && (k.alone == s || !c.acknowledges(s)):
		k.relaxed = true
		k.excuse(p4NoAcknowledger)
	case k.unmanagedPrimary && !c.opt.prepared():
		k.excuse(p4Unmanaged)
	default:
		c.w.fail("P4", "%s confirms %s, which no replica has acknowledged", s.name, w.gtid)
	}
}

// couldAcknowledge reports whether s is a semi-sync replica that could be pointed to a new primary at once.
func (s *server) couldAcknowledge(primary *server) bool {
	return s != primary && s.running() && s.semi.replica && len(s.links) > 0 && s.links[0].sql && !primary.lacks(s)
}

// promotedAgain reports whether a former primary is taking over from the published one and has no lock yet.
func (k *checker) promotedAgain(s *server) bool {
	current := k.published
	return s.name == k.unlisted || ((current.readOnly || !current.up) && !s.lacks(current))
}

// kept checks P3 for a write that the former primary of a switchover has acknowledged.
func (k *checker) kept(w *write) {
	defer k.judging(w)()
	k.checks++
	switch t := k.turned; {
	case t.to.stores(w):
	case w.on.opened:
		k.excuse(p3Unmanaged)
	default:
		k.c.w.fail("P3", "%s was acknowledged by %s, and %s, which replaced it in a switchover at %v, lacks it",
			w.gtid, t.from.name, t.to.name, t.at)
	}
}

// cannotConfirm reports whether a revoked primary really is fenced: its commits wait, and nobody receives them.
func (s *server) cannotConfirm() bool {
	return s.revoked && s.semi.primary && !slices.ContainsFunc(s.c.servers, func(o *server) bool {
		return slices.ContainsFunc(o.links, func(l *source) bool { return l.from == s && l.io })
	})
}

// forgedDead reports whether a monitor got a forged reset for a server so recently that a view from before the
// resulting failover can still be valid.
func (k *checker) forgedDead(s *server) bool {
	at, forged := k.c.net.forgedAt[s.name]
	return forged && k.c.w.now-at < k.c.opt.timing().StaleAfter()
}
