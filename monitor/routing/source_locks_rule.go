package routing

import (
	"cmp"
	"errors"
	"syscall"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/marks"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// lockMemory is what a follower of locks remembers. Its decisions are pure.
type lockMemory struct {
	timing        locks.Timing
	majorityOfAll bool
	servers       []LockServer
	lag           topology.LagTracker
	marks         marks.Memory
	// offered is the server that was named last, at offeredAt.
	offered   string
	offeredAt time.Duration
	// primarySeen is when the primary was asked last.
	primarySeen time.Duration
	everSeen    bool
	tracker     follower.Tracker
	reads       follower.ReadLeases
	// again is how soon the rule wants to look again; zero for an interval.
	again time.Duration
	pace  follower.DrainPace
	// verified is false while every look so far has left a publication to be verified.
	verified bool
}

// followDrain looks more often during a switchover.
func (m *lockMemory) followDrain(v View, now time.Duration) {
	if pause := m.pace.Next(v.Drain != nil && !v.Drain.Hold && v.Primary != "", now); v.Drain != nil {
		m.again = pause
	}
}

// next is after what time to look again.
func (m *lockMemory) next() time.Duration {
	return min(m.timing.Interval, cmp.Or(m.again, m.timing.Interval))
}

// decide makes a view of what the servers said.
func (m *lockMemory) decide(seen []sighting, now time.Duration) View {
	c, lease := m.choose(seen, now)
	v, at := View{Reason: cmp.Or(c.Reason, "no server carries a primary lock")}, c.Server
	if m.again = c.Again; c.Idle {
		m.again = m.timing.Interval / 8
	}
	m.verified = m.verified || at >= 0 || !c.Verifying && !c.Idle
	if at >= 0 {
		s := seen[at]
		v.Primary, v.Until = s.server.Name, c.Until
		if lease.Limited {
			v.readLeaseEnd = max(lease.Until, 1)
		}
		v.replication = replicationOf(seen, at)
		m.offered, m.offeredAt = s.server.Name, now
		m.primarySeen, m.everSeen = s.server.SentAt, true
		m.lag.Observe(&s.server, m.timing.Interval)
	}
	candidates := make([]replica.Candidate, len(seen))
	for i, s := range seen {
		candidates[i] = s.asCandidate(m.lag.Measure(s.server, now))
		if s.drain != presence.NoDrain && (at < 0 || at == i) {
			v.Drain = &view.DrainView{Server: s.server.Name, Hold: s.drain == presence.Hold}
		}
		r := Server{Name: s.server.Name, Address: s.server.Address, Site: s.server.Site, ServerID: uint32(s.server.ServerID), Flavor: s.server.Flavor}
		if r.silent = !s.server.Up(); !r.silent {
			r.Readable = i != at && readable(candidates[i].Problems)
			r.Position = s.server.CurrentPos
			if lag := candidates[i].Lag; lag.Known && !lag.Least && i != at && m.everSeen {
				r.Fresh, r.FreshKnown = freshAt(m.primarySeen, s.server.SentAt, lag.Behind, m.timing.Interval), true
			}
		}
		v.Servers = append(v.Servers, r)
	}
	m.followDrain(v, now)
	if at < 0 && v.Drain == nil {
		for i, chosen := range replica.LastResort(candidates) {
			v.Servers[i].Readable = readable(candidates[i].Problems.ForReaders(chosen))
		}
	}
	for i := range seen {
		v.Servers[i].heed(0, seen[i].verdict)
	}
	return v
}

// asCandidate cannot tell a delayed replica, because the process list does not show the delay.
func (s sighting) asCandidate(lag topology.Lag) replica.Candidate {
	if !s.server.Up() || s.server.ReadOnly != topology.Yes || s.server.SlavePos.IsEmpty() {
		return replica.Candidate{Problems: replica.NotReplicating, Lag: lag}
	}
	return replica.Candidate{Problems: replica.FromLabels(s.labels()) | s.verdict.Problems, Lag: lag, Applies: s.threads[sqlThread]}
}

// labels are those that a monitor would give a server other than the primary, as far as the process list shows.
func (s sighting) labels() []string {
	state := map[bool]string{true: "Yes", false: "No"}
	s.server.Replication = []topology.Replication{{IO: state[s.threads[ioThread]], SQL: state[s.threads[sqlThread]]}}
	alone := []topology.Server{s.server}
	return topology.Labels(alone, topology.NewGraph(alone), 0, -1, topology.Lag{}, 0)
}

// choose applies the rule of a secondary monitor. The pledge is of no use to a follower that sees no channels.
func (m *lockMemory) choose(seen []sighting, now time.Duration) (follower.Choice, follower.ReadLease) {
	in := follower.Input{Now: now, Timing: m.timing, Last: m.offered, LastAt: m.offeredAt}
	for i, s := range seen {
		in.Servers, in.Rows = append(in.Servers, s.server), append(in.Rows, s.row)
		if m.servers[i].NoVote {
			continue
		}
		if in.Tally.Total++; s.row.Answered && s.row.ServerLock.State == locks.Free {
			in.Tally.Free++
		}
	}
	if in.Tally.Needed = in.Tally.Total/2 + 1; !m.majorityOfAll {
		in.Tally.Mode = election.MajorityOfRunning
	}
	in.Evidence = m.tracker.Observe(in.Servers, in.Rows, now, m.timing)
	c := follower.Select(in)
	if c.Server < 0 {
		return c, follower.ReadLease{}
	}
	sight := follower.Sight{Now: now, Timing: m.timing, Mode: in.Tally.Mode, Servers: in.Servers, Rows: in.Rows, Evidence: in.Evidence}
	lease := m.reads.Renew(&sight, c.Server, true)
	if lease.Again != 0 {
		c.Again = min(lease.Again, cmp.Or(c.Again, lease.Again))
	}
	return c, lease
}

// isRefused reports whether nobody listens at an address.
func isRefused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }
