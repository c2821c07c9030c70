package sim

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// compare checks D1 every few seconds.
func (k *checker) compare() {
	c := k.c
	c.w.after(2*time.Second, k.compare)
	k.protectUnlogged()
	p, before := k.published, k.differing
	k.differing = nil
	if p == nil {
		return
	}
	k.checks++
	i := slices.IndexFunc(c.servers, func(s *server) bool { return s != p && s.differs(p) && c.leader().lists(s) })
	if i < 0 {
		return
	}
	s, m := c.servers[i], c.leader()
	if m == nil || !healthy(m.View(), p) {
		return
	}
	if k.differing = s; before != s {
		k.differingSince = c.w.now
	}
	switch {
	case c.w.now-k.differingSince < m.noticed():
	case (s.data.unsynced || p.data.unsynced) && k.excuses(d1BinlogLoss):
	case len(s.blank)+len(p.blank) > 0 && k.excuses(d1SkippedOwn):
	case k.ambiguous(s, p) && k.excuses(d1ReusedGTID):
	default:
		c.w.fail("D1", "%s calls all servers healthy, and the data of %s differs from that of %s", m.name, s.name, p.name)
	}
}

// noticed is how long a monitor may need to see a change on a server and to act on it.
func (m *instance) noticed() time.Duration { return 2 * (m.timing.Interval + m.timing.Timeout) }

// healthy reports whether a view calls the cluster healthy, with the given primary.
func healthy(v monitor.View, primary *server) bool {
	return v.Health == monitor.HealthOK && v.Primary.Name == primary.name
}

// ambiguous reports whether one of two servers has a write whose GTID was given to another write too.
func (k *checker) ambiguous(a, b *server) bool {
	return slices.ContainsFunc(k.writes, func(w *write) bool { return w.ambiguous && a.keeps(w) != b.keeps(w) })
}

// applied is called before a replica applies a write: D2.
func (k *checker) applied(s *server, w *write) {
	if s.data.unlogged[w] {
		k.c.w.fail("D2", "%s applies %s, whose rows it has already", s.name, w.gtid)
	}
}

// reset is called when reset-replication deletes a binary log. Its GTIDs are free again.
func (k *checker) reset() {
	clear(k.numbered)
	clear(k.truncated)
}

// probed is called when a monitor reads a server's status.
func (k *checker) probed(m *instance, s *server) {
	if s.failedOver && !slices.Contains(s.undoing.outlived, s.boots) {
		s.undoing.outlived = append(s.undoing.outlived, s.boots)
	}
	if role, _ := m.Role(); role != election.Primary {
		return
	}
	if s == k.published && s.writes() && m.c.net.open(&s.node, &m.node) {
		s.lastProbed = k.c.w.now
	}
}

// heals reports whether a monitor is rebuilding a server by itself.
func (m *instance) heals(s *server) bool {
	return slices.ContainsFunc(m.Operations(), func(r operation.Record) bool {
		return r.Kind == operation.Rebuild && r.Automatic && r.EndedAt == nil && r.To == s.name
	})
}

// discarded is called before auto_rebuild deletes the data of a server: R3.
func (k *checker) discarded(m *instance, t *server) {
	for _, w := range k.writes {
		switch {
		case !w.acked || !t.keeps(w) || k.published.keeps(w):
		case w.shutDown:
			k.c.w.fail("R3", "%s rebuilds %s by itself, and deletes %s, which a shutdown had confirmed", m.name, t.name, w.gtid)
		case w.killed && (t.restartOrdered == 0 || w.ackedAt < t.restartOrdered-m.timing.Timeout):
			k.c.w.fail("R3", "%s rebuilds %s by itself, and deletes %s, which a KILL had confirmed", m.name, t.name, w.gtid)
		case !w.saved && (t.data.unlogged[w] || w.ambiguous) && k.excuses(r3BinlogLoss):
		case !w.saved:
			k.c.w.fail("R3", "%s rebuilds %s by itself, and has not saved %s", m.name, t.name, w.gtid)
		case w.killed:
			k.excuse(r3KilledWait) // after the last check before restart_command
		}
	}
}

// flashesBack reports whether a flashback of this monitor is running.
func (m *instance) flashesBack() bool {
	return slices.ContainsFunc(m.Operations(), func(r operation.Record) bool { return r.Kind == operation.Flashback && r.EndedAt == nil })
}
