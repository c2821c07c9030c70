package advertise

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/topology"
)

// lead is the decision of a monitor that has the majority: which server is the primary, and whether to advertise it.
func (m *memory) lead(s Input) Offer {
	c := m.identifyPrimary(s)
	if m.continues(s, c.Name) {
		c.Usable, c.Reason = true, c.Name+" is the current primary and is still writable, although its status is unreadable"
	}
	if !c.Usable {
		return Offer{Reason: c.Reason, Unpublish: ownPrimaryLocks(s, "")}
	}
	if reason, again := m.objection(s, c); reason != "" {
		return Offer{Reason: reason, Again: again, Unpublish: ownPrimaryLocks(s, "")}
	}
	o := m.offer(s, c)
	if o.Name != "" {
		o.unverified = m.unverified
		m.unverified = false
		m.led = true
		if o.Name != m.promoted {
			m.promoted = "" // the primary has been moved by hand since
		}
		m.provisional = s.Unread && o.Name != m.promoted
	}
	return o
}

// continues reports whether a primary whose status cannot be parsed stays advertised. It is never advertised anew, because
// that takes a comparison of its transactions with those of the other servers.
func (m *memory) continues(s Input, name string) bool {
	sv := s.Server(name)
	return sv != nil && sv.StillWritable && m.led && name == m.advertised && !s.Moving
}

// objection says why a usable primary is not advertised yet, and how soon to look again.
func (m *memory) objection(s Input, c topology.Choice) (reason string, again time.Duration) {
	i, soon := s.Index(c.Name), s.Timing.Interval/4
	if s.Servers[i].BinlogClosed {
		return s.Servers[i].ClosedBinlog().Text, 0
	}
	if s.Promoting {
		return "another server may have been promoted already: its answer was lost", soon
	}
	if m.unverified {
		restart := evidence.Restart{Servers: s.Servers, Previous: s.previous, Now: s.Now, Settle: s.Timing.Settle}
		if why := restart.Unverified(i); why != "" {
			return fmt.Sprintf("%s has restarted and %s: it is not advertised", c.Name, why), soon
		}
	}
	if s.probeSession(i) != s.Rows[i].Session { // it may have restarted while the lock was being taken
		return c.Name + " has a new connection and must be probed first", env.MinGap
	}
	if !m.led && len(s.Graph.Below(i, true)) == 0 {
		if ahead := topology.Ahead(s.Servers, i, false); ahead != "" {
			return fmt.Sprintf("nothing replicates from %s and %s: it may have been replaced", c.Name, ahead), soon
		}
	}
	if wait := m.barredUntilFor(s, c.Name) - s.Now; wait > 0 {
		return fmt.Sprintf("%s; it is advertised in %v, when all leases on the previous primary have expired",
			c.Reason, human.Duration(wait)), wait
	}
	if s.Election.Role == election.Settling && c.Name != m.advertised && c.Name != m.promoted {
		return settlingObjection(s, c)
	}
	return "", 0
}

// barredUntilFor adds the read leases on a primary that somebody else has replaced.
func (m *memory) barredUntilFor(s Input, successor string) time.Duration {
	if successor == m.promoted || successor == s.withdrawn.Server {
		return m.barredUntil
	}
	return max(m.barredUntil, s.withdrawn.Until)
}

// offer advertises a server if it is published, can be published now, or was advertised already.
func (m *memory) offer(s Input, c topology.Choice) Offer {
	i := s.Index(c.Name)
	o := Offer{Name: c.Name, Reason: c.Reason, Deadline: s.Servers[i].SentAt + s.Timing.Lease, Unpublish: ownPrimaryLocks(s, c.Name)}
	if s.Lockless() {
		return o
	}
	o.Deadline = min(o.Deadline, s.Election.Lease)
	r := &s.Rows[i]
	switch {
	case r.PrimaryLock.State == locks.Self:
		return o
	case r.PrimaryLock.State == locks.Other:
		o.Reason += fmt.Sprintf("; its primary lock is held by %s", r.PrimaryLock.Holder)
	case r.ServerLock.State != locks.Self:
		o.Reason += "; it cannot be published until this monitor holds its server lock"
	case r.PrimaryLock.State == locks.Free:
		o.Publish = c.Name
		return o
	}
	forged := s.Election.Role == election.Primary && (r.PrimaryLock.Forged() || r.ServerLock.Forged())
	if c.Name != m.advertised && !forged && !r.Published() {
		o.Name, o.Reason = "", o.Reason+"; not advertised until it is published"
	}
	return o
}
