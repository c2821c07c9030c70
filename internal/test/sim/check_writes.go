package sim

import (
	"slices"
	"time"
)

// publication is a monitor taking the primary lock of a server.
type publication struct {
	by             *instance
	server, before *server
	// decided is when the monitor made the server writable, or else now, on the monitor's clock.
	decided time.Duration
}

// protected reports whether P1 applies to a write: a replica has acknowledged it, and it is not excused yet.
func (w *write) protected() bool { return w.acked && w.safe && !w.lost }

// reaches reports whether a server is reachable from a monitor, and the monitor knows that.
func (m *instance) reaches(s *server) bool {
	return s.running() && m.conns[s.index].server.Up() && m.c.net.open(&m.node, &s.node)
}

// sawReplicated reports whether a monitor's last probes show a write on another server than its writer.
func (m *instance) sawReplicated(w *write) bool {
	return slices.ContainsFunc(m.conns, func(cn *conn) bool { return cn.s != w.on && cn.server.BinlogState.Contains(w.gtid) })
}

// missing checks P1 for a protected write that the published server lacks.
func (k *checker) missing(p publication, w *write) {
	c, m, s := k.c, p.by, p.server
	w.lost = true
	thrownAt, thrown := s.threw[w.gtid]
	visibleAt := max(m.local(max(m.began, s.got[w.gtid])), m.conns[s.index].upSince)
	switch {
	case s.blank[w.gtid]:
		k.excuse(p1SkippedOwn)
		return
	case p.before == s && (!s.cnf.readOnly || s.opened) && s.wrote:
		k.excuse(p1ReusedGTID) // clients wrote to it after its restart, before a monitor could probe it
		return
	case thrown && !k.truncated[w.gtid] && visibleAt+2*(m.timing.Interval+m.timing.Timeout) < m.local(thrownAt):
		c.w.fail("P1", "%s publishes %s, which had received %s and has discarded it", m.name, s.name, w.gtid)
		return
	case thrown:
		k.excuse(p1RelayLog)
	}
	holders := slices.DeleteFunc(slices.Clone(c.servers), func(y *server) bool { return y == s || !y.holds(w.gtid) || !m.reaches(y) })
	if len(holders) == 0 {
		k.excuse(p1NoCopy)
	}
	for _, y := range holders {
		switch {
		case p.decided-m.conns[y.index].upSince < 2*m.timing.Interval+m.timing.Timeout:
			k.excuse(p1LateReturn)
		case y == w.on && !m.sawReplicated(w):
			k.excuse(p1OnlyOnWriter)
		case p.before != s && y.applierStopped():
			k.excuse(p1StoppedApplier)
		default:
			c.w.fail("P1", "%s publishes %s, which lacks %s; %s acknowledged it, and %s has it", m.name, s.name, w.gtid, w.on.name, y.name)
		}
	}
	c.w.logf("the write %s of %s is lost", w.gtid, w.on.name)
}

// applierStopped reports whether an operator has stopped the SQL thread. A failover leaves the IO thread of
// such a replica running, because stopping both would discard the relay log.
func (s *server) applierStopped() bool {
	return slices.ContainsFunc(s.links, func(l *source) bool { return l.byPerson && !l.sql })
}

// promptly is the longest time that a write takes to reach a healthy server's binary log.
const promptly = 100 * time.Millisecond

// written is called when a client's write is logged: P2.
func (k *checker) written(s *server, w *write) {
	c := k.c
	w.at = c.w.now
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
	c, m, s := k.c, k.publisher, w.on
	if earlier.protected() {
		k.excuse(p1ReusedGTID)
	}
	earlier.lost = true // nobody can tell the two apart
	if m == nil || k.published != s || s.opened || !slices.Contains(c.monitors, m) {
		return
	}
	for _, y := range c.servers {
		if y == s || y == k.replaced || y.bare || !y.running() || !y.holds(w.gtid) {
			continue
		}
		if cn := m.conns[y.index]; cn.server.Up() && m.local(w.sent)-cn.upSince > 2*(m.timing.Interval+m.timing.Timeout) {
			c.w.fail("P1", "%s, published by %s, uses the number of %s again, which %s has", s.name, m.name, w.gtid, y.name)
		}
	}
}

// acked is called when a client is told that its write is committed: P1 and P3 for a replaced primary.
func (k *checker) acked(w *write, by *server) {
	if w.on == k.turned.from {
		k.kept(w)
	}
	current := k.published
	if !k.exclusive() || !w.safe || current == nil || current == w.on || current.holds(w.gtid) {
		return
	}
	if !w.on.opened && k.promotedAgain(w.on) {
		return // the write stays protected: the next publication must have it
	}
	k.checks++
	w.lost = true
	t := k.c.opt.timing()
	inFlight, lastProbe := w.sent <= k.publishedAt, k.publishedAt-t.Interval-t.Timeout
	switch {
	case w.on.opened:
		k.excuse(p1Unmanaged)
	case inFlight && by.forgot[w.gtid]:
		k.excuse(p1RelayLog) // the replica crashed while its acknowledgement waited at the frozen primary
	case by.applierStopped():
		k.excuse(p1StoppedApplier)
	case inFlight && slices.ContainsFunc(by.links, func(l *source) bool { return l.resumed > lastProbe }),
		(inFlight || w.direct) && by.started > lastProbe:
		k.excuse(p1RestartedReplica)
	case inFlight && k.away[by]:
		k.excuse(p1MissedReplica)
	case k.unheard[w.on]:
		k.excuse(p1MissedPromotion)
	default:
		k.c.w.fail("P1", "%s, which was replaced by %s, acknowledges %s through %s", w.on.name, current.name, w.gtid, by.name)
	}
}

// promotedAgain reports whether a former primary is taking over from the published one and has no lock yet.
func (k *checker) promotedAgain(s *server) bool {
	current := k.published
	return s.name == k.unlisted || ((current.readOnly || !current.up) && !s.lacks(current))
}

// kept checks P3 for a write that the former primary of a switchover has acknowledged.
func (k *checker) kept(w *write) {
	k.checks++
	switch t := k.turned; {
	case t.to.holds(w.gtid):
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
