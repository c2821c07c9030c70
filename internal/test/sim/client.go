package sim

import (
	"time"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// write is one write of a client, which asks the view of the monitor at its side
// where to.
type write struct {
	bulk  bulk
	size  uint64 // of its only event, in bytes; zero except in tests of the speed limit
	c     *cluster
	from  *instance
	sent  time.Duration
	gtid  gtid.GTID
	on    *server
	boots int
	at    time.Duration // when it was logged
	// acked is set when the client was told that it is done, safe where a replica
	// had it by then, or the row "alone" let its server confirm it.
	acked, safe bool
	ackedAt     time.Duration
	lost        bool // already reported, or excused
	// by is the replica that acknowledged it, over a connection made at bySince.
	by      *server
	bySince time.Duration
	// killed is set where a KILL ended its wait, saved once healing has put it in a file.
	killed, saved bool
	checksum      uint64
	// ambiguous is set where another write has the same GTID, unmanaged where no monitor had made its server writable.
	ambiguous, unmanaged bool
	// shutDown is set where a shutdown ended its wait.
	shutDown bool
	// stranded is set once a failover has replaced its server.
	stranded bool
	// deposed is set if that was before the server had restarted, and the monitor had once reached the server.
	deposed bool
	// direct is set where the client has a connection of before, and asks no view.
	direct bool
	// passed is set if the write port would have let it through. A program that asks Monitor.Primary needs no read lease.
	passed bool
	// empty is set for the transaction with which a monitor releases commits. The checker treats it like any other.
	empty bool
	// excuse is the last exemption that was granted for it.
	excuse string
}

func (w *write) refused(string) {}
func (w *write) unknown()       {}

// done answers the client; by is the replica that has it, nil for none.
func (w *write) done(by *server) {
	w.acked, w.safe, w.by, w.ackedAt = true, by != nil, by, w.c.w.now
	if by != nil && len(by.links) > 0 {
		w.bySince = by.links[0].since
	}
	w.c.stats.Acked++
	w.c.check.acked(w, by)
}

// client writes from the side of a monitor.
func (c *cluster) client(i int) {
	c.w.after(c.opt.WriteEvery/2+time.Duration(c.writes.Int64N(int64(c.opt.WriteEvery))), func() {
		c.client(i)
		c.write(i)
	})
}

// readEvery does not depend on the writes, so that a quiet cluster has readers too.
const readEvery = 700 * time.Millisecond

// reader reads from the side of a monitor.
func (c *cluster) reader(i int) {
	c.w.after(readEvery, func() {
		c.reader(i)
		c.read(i)
	})
}

// read has the client at the side of a monitor read once through the write port.
func (c *cluster) read(i int) {
	m := c.monitors[i]
	if m == nil || m.gone || m.off || m.frozen > c.w.now {
		return
	}
	if s := m.portTarget(); s != nil && s.running() && c.net.open(&m.node, &s.node) && c.net.open(&s.node, &m.node) {
		m.experience.readAt = c.w.now
		c.check.read(m, s)
	}
}

// write has the client at the side of a monitor write once.
func (c *cluster) write(i int) {
	m := c.monitors[i]
	if m == nil || m.gone || m.off || m.frozen > c.w.now {
		return
	}
	p, _, ok := m.Primary()
	if !ok || c.poolIsFull(i, c.byName(p.Name)) {
		return
	}
	c.send(&write{c: c, from: m, sent: c.w.now, passed: m.portTarget() != nil}, c.byName(p.Name))
}

// send has a client write to a server.
func (c *cluster) send(wr *write, s *server) {
	m := wr.from
	c.stats.Writes++
	c.w.after(c.net.delay("")+time.Millisecond, func() {
		if !c.net.open(&m.node, &s.node) || !s.up {
			return
		}
		s.awake(func() {
			if s.up {
				s.commit(wr)
			}
		})
	})
}
