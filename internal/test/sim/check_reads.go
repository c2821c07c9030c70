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

// leased checks E4 when a monitor has gone on.
func (k *checker) leased(m *instance) {
	c := k.c
	p, valid, ok := m.Primary()
	if !ok || !k.exclusive() && !c.opt.installedPair() || c.opt.Mode == election.None {
		return
	}
	s := c.byName(p.Name)
	if end := m.Now() + valid; end != m.viewEnd || m.ticked != m.leasedAt { // a copy of the view is expensive
		m.viewEnd, m.leasedAt = end, m.ticked
		if v := m.View(); v.ReadLeaseMS != nil {
			until := c.w.now + m.real(time.Duration(*v.ReadLeaseMS)*time.Millisecond)
			if until > s.readLease.until {
				s.readLease = readLease{m.name, s.boots, until}
			}
		} else if s.failedOver && s.semi.primary {
			s.readLease = readLease{m.name, s.boots, c.w.now + m.real(valid)}
		}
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
