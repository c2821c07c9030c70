// Package handover moves the majority from a monitor without auto_failover to one that has it.
//
// The holder offers a handover when it sees a suitable peer. The peer accepts once it follows the published
// primary, and polls the locks from then on. The holder releases them when it sees the acceptance, so the
// primary is published again within the grace period of its followers. The election itself is unchanged:
// a handover only chooses when locks are released. The package does no I/O.
//
// The successor needs about five round trips to publish the primary, so over a long distance clients can see a short gap.
package handover

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// poll is how often the successor looks at the locks while it expects their release.
	poll = 10 * time.Millisecond
	// maxBackoff bounds the time between two handovers of one monitor.
	maxBackoff = 10 * time.Minute
)

// Input is one tick's facts. Servers, Rows and Rosters have the same order.
type Input struct {
	Now      time.Duration
	Timing   locks.Timing
	Servers  []topology.Server
	Rows     []locks.Row
	Rosters  []presence.Roster
	Election election.Decision
	// Primary is the index of the current primary, or -1. Advertised is true if the view names it.
	Primary    int
	Advertised bool
	// AutoFailover is this monitor's setting.
	AutoFailover bool
	// Busy is true while this monitor runs an operation, has state that no server has, or must not take locks.
	Busy bool
}

// Decision is what the monitor has to do.
type Decision struct {
	// Release asks to release all locks now, for the monitor named Successor.
	Release   bool
	Successor string
	// Again asks for an early tick; zero for none.
	Again time.Duration
}

// State is one monitor's side of the handshake. The zero value is ready.
type State struct {
	flags presence.Flags
	// pollUntil ends the polling if the holder does not release its locks.
	pollUntil time.Duration
	// yieldUntil is when a monitor without auto_failover may take free locks again.
	yieldUntil time.Duration
	// nextOffer and backoff space out the handovers to a successor that keeps losing the majority.
	nextOffer, backoff time.Duration
}

// Flags are the handshake flags to announce.
func (s *State) Flags() presence.Flags { return s.flags }

// Yields reports whether this monitor leaves free locks to a successor.
func (s *State) Yields(now time.Duration) bool { return now < s.yieldUntil }

// Step advances the handshake.
func (s *State) Step(in Input) Decision {
	before := s.flags
	s.flags = 0
	var d Decision
	switch secondary := in.Election.Role == election.Secondary; {
	case in.Busy:
	case secondary && in.AutoFailover:
		d = s.accept(in, before)
	case secondary && in.offered():
		s.yieldUntil = in.Now + in.takeoverTime() // do not compete with the successor
	case !secondary && !in.AutoFailover:
		d = s.offer(in)
	}
	if s.flags != before {
		d.Again = poll // flags travel with the next probe
	}
	return d
}

func (s *State) offer(in Input) Decision {
	if in.Now < s.nextOffer {
		return Decision{}
	}
	if peer, ok := in.successor(presence.AutoFailover | presence.AcceptsHandover); ok {
		if in.Now > s.nextOffer+maxBackoff {
			s.backoff = 0
		}
		s.backoff = min(max(2*s.backoff, 2*in.Timing.Settle), maxBackoff)
		s.nextOffer, s.yieldUntil = in.Now+s.backoff, in.Now+in.takeoverTime()
		return Decision{Release: true, Successor: peer.Name}
	}
	if _, ok := in.successor(presence.AutoFailover); ok {
		s.flags = presence.OffersHandover
	}
	return Decision{}
}

func (s *State) accept(in Input, before presence.Flags) Decision {
	// A new majority publishes at once only what it already advertised.
	wouldInterrupt := !in.Advertised && slices.ContainsFunc(in.Rows, locks.Row.Published)
	if !in.offered() || wouldInterrupt {
		return Decision{}
	}
	if s.flags = presence.AcceptsHandover; before != s.flags {
		s.pollUntil = in.Now + in.takeoverTime()
	}
	if in.Advertised && in.Now < s.pollUntil {
		return Decision{Again: poll}
	}
	return Decision{}
}

// takeoverTime is long enough for another monitor to notice a change and act on it.
func (in Input) takeoverTime() time.Duration { return 2*in.Timing.Interval + in.Timing.Timeout }

// offered reports whether the holder of a server lock offers a handover.
func (in Input) offered() bool {
	for i, r := range in.Rosters {
		if peer, ok := r.On(in.Rows[i].ServerLock.Holder.ConnectionID); ok && peer.Flags.Has(presence.OffersHandover) {
			return true
		}
	}
	return false
}

// successor finds a peer that shows the flags on a majority of the servers, and on the primary if that is up.
// A peer that cannot reach the primary would only step down again.
func (in Input) successor(flags presence.Flags) (presence.Peer, bool) {
	for _, r := range in.Rosters {
		for _, peer := range r.Peers {
			votes, reachesPrimary := 0, in.Primary < 0 || !in.Rows[in.Primary].Answered
			same := func(p presence.Peer) bool { return p.Instance == peer.Instance && p.Flags.Has(flags) }
			for i := range in.Rosters {
				if !slices.ContainsFunc(in.Rosters[i].Peers, same) {
					continue
				}
				if in.Rows[i].ServerLock.State == locks.Self {
					votes += in.Servers[i].Votes
				}
				reachesPrimary = reachesPrimary || i == in.Primary
			}
			if reachesPrimary && votes >= in.Election.Tally.Needed {
				return peer, true
			}
		}
	}
	return presence.Peer{}, false
}
