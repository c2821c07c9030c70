package watch

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// The secondaries of a cluster all want early ticks at the same time: they start together, or miss the same primary. Dozens of
// them can then load the servers until probes time out, which makes them want more. So they hold back.
const (
	// fewPeers is how many peers a secondary can have without holding back.
	fewPeers = 4
	// A probe is slow if it takes this fraction of the timeout, and longer than a distant server needs. A pause then lasts for
	// probesPerPause such probes.
	slowProbeDivisor = 16
	distantProbe     = 125 * time.Millisecond
	probesPerPause   = 4
)

// peerCount includes the peers that have not been read, which are most of them when all start together.
func peerCount(rosters []presence.Roster) (peers int) {
	for _, r := range rosters {
		peers = max(peers, r.Size())
	}
	return peers
}

// countPeers keeps the last count while no server answers.
func (el *elector) countPeers(rows []locks.Row) {
	if slices.ContainsFunc(rows, func(r locks.Row) bool { return r.Answered }) {
		el.peers = peerCount(el.Rosters)
	}
}

// shortestPause is zero unless there are many peers and all servers are slow: one distant or hanging server delays nothing.
func shortestPause(s *snapshot.Snapshot, peers int) time.Duration {
	var quickest time.Duration
	for i := range s.Servers {
		if sv := &s.Servers[i]; sv.Up() || sv.Evidence == topology.TimedOut {
			quickest = env.Soonest(quickest, max(sv.DoneAt-sv.SentAt, 1))
		}
	}
	if peers <= fewPeers || quickest < max(s.Timing.Timeout/slowProbeDivisor, distantProbe) {
		return 0
	}
	return probesPerPause * quickest
}

// offerPause is the time until the early tick that an offer asks for; zero for none. A secondary still renews its offer in time.
func (el *elector) offerPause(s *snapshot.Snapshot, o advertise.Offer) time.Duration {
	if o.Again == 0 || el.leads() {
		return o.Again
	}
	pause := shortestPause(s, el.peers)
	if o.Name != "" {
		pause = min(pause, (o.Deadline-s.Now)/2)
	}
	return max(o.Again, pause)
}

// discoveryPause is the time until the next peers are read. It grows with their number, because they all read each other
// at the same time.
func (el *elector) discoveryPause(s *snapshot.Snapshot) time.Duration {
	if el.peers <= fewPeers || el.rosterAwaited() {
		return env.MinGap
	}
	return el.Env.Jitter(max(min(time.Duration(2*el.peers)*env.MinGap, s.Timing.Interval/2), shortestPause(s, el.peers)))
}

// rosterAwaited reports whether something waits for the next peers. Operations wait for the roster of the primary monitor, and
// lockstepctl for that of its passive monitor. A secondary's clients need the primary monitor's announcement of a switchover.
func (el *elector) rosterAwaited() bool {
	leaderUnread := slices.ContainsFunc(el.Rosters, func(r presence.Roster) bool { return r.LeaderUnread })
	return el.leads() || el.Config.Passive && !el.RoutingOnly || leaderUnread
}
