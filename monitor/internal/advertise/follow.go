package advertise

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
	"github.com/lockstep-ha/lockstep/topology"
)

// Grace is how long a secondary keeps advertising a writable server whose locks were released, so that a change
// of primary monitor does not look like a loss of the primary. It is far below the wait before any failover.
func Grace(t locks.Timing) time.Duration { return min(100*time.Millisecond, t.Interval/4) }

// follow is the decision of a monitor without the majority.
func (m *memory) follow(s Input) Offer {
	m.promoted, m.led = "", false
	c := follower.Select(follower.Input{
		Now: s.Now, Timing: s.Timing, Servers: s.Servers, Rows: s.Rows, Tally: s.Election.Tally,
		Evidence: s.evidence, Last: m.current, LastAt: m.advertisedAt,
	})
	o := Offer{Reason: c.Reason, Again: c.Again, Unpublish: ownPrimaryLocks(s, "")}
	if c.Server >= 0 {
		o.Name, o.Deadline = s.Servers[c.Server].Name, c.Until
		m.noteRestart(s, o.Name)
		m.noteContest(s, o.Name)
		m.unverified, m.barredUntil = false, 0 // the primary monitor has decided
		m.current = o.Name
		m.followed = true
		m.unpublishedAt = 0
		m.publisher = s.Rows[c.Server].ServerLock.Holder.ConnectionID
		if follower.Overdue(&s.Servers[c.Server], s.Now, s.Timing) {
			o.Again = env.Soonest(o.Again, followDelay) // it can be replaced before this probe times out
		}
		return o
	}
	if m.advertised != "" && m.unpublishedAt == 0 {
		m.unpublishedAt = s.Now
	}
	if end := m.unpublishedAt + Grace(s.Timing); !c.Ambiguous && s.Now < end && m.publisherLeft(s, c) {
		o.Name = m.advertised
		o.Deadline = min(end, m.until)
		o.Again = RetryDelay
		o.Reason = "its primary lock has just been released, and it is writable: the next primary monitor publishes it"
		return o
	}
	if o.Reason == "" {
		o.Reason = "no primary is published: " + unpublished(s)
	}
	if m.unpublishedAt != 0 {
		o.Again = env.Soonest(o.Again, pollAfter(s.Now-m.unpublishedAt, s.Timing))
	}
	return o
}

// publisherLeft reports whether the followed server is writable and its publisher has released both locks.
// One that keeps the server lock has withdrawn the publication on purpose. Probes are not simultaneous, so the
// release can show on the other servers first.
func (m *memory) publisherLeft(s Input, c follower.Choice) bool {
	i := s.Index(m.advertised)
	if i < 0 || !m.followed || !s.Servers[i].Writable() || newlyContested(s, m.advertised) {
		return false
	}
	r := &s.Rows[i]
	withdrawn := r.ServerLock.State == locks.Other && r.ServerLock.Holder.ConnectionID == m.publisher
	return r.Answered && (c.Releasing == m.advertised || (r.PrimaryLock.State == locks.Free && !withdrawn))
}

// unpublished says what a secondary knows about why nothing is published.
func unpublished(s Input) string {
	c := topology.ChoosePrimary(s.Servers, s.Graph, "")
	holders, untrusted := 0, 0
	for _, r := range s.Rows {
		if r.ServerLock.Forged() {
			untrusted++
		} else if r.ServerLock.State == locks.Other {
			holders++
		}
	}
	if holders == 0 && untrusted > 0 {
		return fmt.Sprintf("untrusted accounts hold %d server locks; as far as this monitor can see, %s", untrusted, c.Reason)
	}
	if holders == 0 {
		return "no other monitor holds a server lock; as far as this one can see, " + c.Reason
	}
	return fmt.Sprintf("other monitors hold %d server locks and have published none; as far as this one can see, %s", holders, c.Reason)
}
