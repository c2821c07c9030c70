package sim

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
)

// readLease is the longest lease that any view has given on a server since its start. A router keeps such a lease even if the
// view is replaced.
type readLease struct {
	by    string
	boots int
	until time.Duration
}

// promisesReads reports whether E4 and E5 must hold in this run.
func (k *checker) promisesReads() bool {
	return (k.exclusive() || k.c.opt.installedPair()) && k.c.opt.Mode != election.None
}

// read checks E5 for a read that a server answers through the write port of a monitor.
func (k *checker) read(m *instance, s *server) {
	if !k.promisesReads() {
		return
	}
	k.checks++
	for _, writer := range k.c.servers {
		switch w := writer.lastServed; {
		case w == nil || writer == s || !w.protected() || s.keeps(w):
		case w.unmanaged || s.opened:
			k.excuse(e5Unmanaged)
		case k.forgedDead(s):
			k.excuse(e5Forged)
		case k.c.opt.Strangers && k.turned.from == s: // only then do the monitors not see one another
			k.excuse(e5Missed)
		default:
			k.c.w.fail("E5", "%s lets a client read from %s, which lacks %s; %s confirmed it %v ago",
				m.name, s.name, w.gtid, writer.name, k.c.w.now-w.ackedAt)
		}
	}
}

// leased checks E4 when a monitor has gone on.
func (k *checker) leased(m *instance) {
	c := k.c
	renewed := m.followView()
	s := m.port.server
	if s == nil || !k.promisesReads() {
		return
	}
	switch lease := (readLease{m.name, s.boots, m.port.until}); {
	case !renewed:
	case m.port.limited && lease.until > s.readLease.until, !m.port.limited && s.failedOver && s.semi.primary:
		s.readLease = lease
	}
	for _, former := range c.servers {
		if l := former.readLease; former.failedOver && former.up && l.boots == former.boots && c.w.now < l.until {
			k.succeeded(former)
		}
	}
}

// succeeded fails if clients can write to the successor of a server on which there is a read lease.
func (k *checker) succeeded(former *server) {
	c := k.c
	for _, m := range c.monitors {
		if m == nil || m.gone {
			continue
		}
		p, _, ok := m.Primary()
		if !ok {
			continue
		}
		switch s := c.byName(p.Name); {
		case s.failedOver || !s.writes():
		case k.turned.from == former && k.turned.to == s: // its last failover was given up, and this is a switchover
		case s.opened || former.opened:
			k.excuse(e4Unmanaged)
		case k.forgedDead(former):
			k.excuse(e4Forged)
		default:
			c.w.fail("E4", "%s offers %s while %s lets clients read from %s for another %v",
				m.name, s.name, former.readLease.by, former.name, former.readLease.until-c.w.now)
		}
	}
}
