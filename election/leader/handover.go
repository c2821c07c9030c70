package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
)

// This file has the decisions of a handover, as pure functions. docs/design/leader.md has the argument for their safety.

// nonce names one claim, and is never used again. Zero is no claim.
type nonce uint64

// handoverLimit is how long a leader offers its role. Every follower looks once in an interval.
func handoverLimit(t locks.Timing) time.Duration { return 2 * t.Interval }

// handoverPoll is the pause between the ticks of the two parties.
func handoverPoll(t locks.Timing) time.Duration { return t.Interval / 32 }

// claimLife is how soon after its claim a successor must gain a vote to inherit it. Whoever held the vote in between
// loses its lease before it can have settled. Two percent are left for the clocks' rates.
func claimLife(t locks.Timing) time.Duration { return (t.Settle - t.Lease) / 50 * 49 }

// departure is the handover as seen by a leader whose function has returned, and will not be called again.
type departure struct {
	heir   nonce
	seenAt time.Duration
}

// notice chooses the heir, from boards that were read before now. The choice is final: two heirs could both lead.
func (d departure) notice(boards []board, now time.Duration) departure {
	for _, b := range boards {
		if d.heir == 0 && b.claim != 0 {
			d = departure{heir: b.claim, seenAt: now}
		}
	}
	return d
}

// grant returns the heir's nonce once queries that were sent after the claim have proved a settled majority.
func (d departure) grant(t locks.Timing, votes election.Decision) nonce {
	if provedAt := votes.Lease - t.Lease; votes.Role != election.Primary || provedAt < d.seenAt {
		return 0
	}
	return d.heir
}

// awaited reports whether a follower may still make a claim, or the heir has yet to take over.
func (d departure) awaited(boards []board) bool {
	return slices.ContainsFunc(boards, func(b board) bool { return d.heir == 0 && b.others || d.heir != 0 && b.claim == d.heir })
}

// claim is a follower's request to succeed the leader. The zero value is none.
type claim struct {
	nonce nonce
	// at is an instant before the nonce was first sent.
	at      time.Duration
	granted bool
}

// read takes in the leader's answer.
func (c claim) read(boards []board) claim {
	c.granted = c.granted || c.nonce != 0 && slices.ContainsFunc(boards, func(b board) bool { return b.granted == c.nonce })
	return c
}

// inherit lets the votes that a granted claim covers count as settled. s is not changed.
func (c claim) inherit(t locks.Timing, s election.State, o election.Observation) election.State {
	if !c.granted {
		return s
	}
	accepted := map[string]time.Duration{}
	maps.Copy(accepted, s.Accepted)
	for _, server := range o.Servers {
		if u := s.Tenures[server.Name].Extend(server.Row); u.Session != 0 && u.Since <= c.at+claimLife(t) {
			accepted[server.Name] = u.Since
		}
	}
	s.Accepted = accepted
	return s
}

// succession is the handover as seen by a follower. Only its claim matters for safety.
type succession struct {
	claim claim
	// offer is the connection of a departing leader, and offerEnds the instant from which its offer is ignored.
	offer     uint64
	offerEnds time.Duration
}

// step makes, keeps or withdraws the claim. eligible is true for a follower that is ready to lead. fresh is a new nonce.
func (s succession) step(t locks.Timing, boards []board, now time.Duration, eligible bool, fresh nonce) succession {
	var offer uint64
	if i := slices.IndexFunc(boards, func(b board) bool { return b.offer != 0 }); i >= 0 {
		offer = boards[i].offer
	}
	if offer != s.offer {
		s.offer, s.offerEnds = offer, now+handoverLimit(t)
	}
	shown := func(state locks.State) bool {
		return slices.ContainsFunc(boards, func(b board) bool { return b.claimLock == state })
	}
	switch s.claim = s.claim.read(boards); {
	case !eligible || s.claim.nonce != 0 && now > s.claim.at+claimLife(t):
		s.claim = claim{}
	case s.claim.granted:
	case !s.offered(now) || s.claim.nonce != 0 && !shown(locks.Self):
		s.claim = claim{}
	case s.claim.nonce == 0 && !shown(locks.Self) && !shown(locks.Other):
		s.claim = claim{nonce: fresh, at: now}
	}
	return s
}

func (s succession) offered(now time.Duration) bool { return s.offer != 0 && now < s.offerEnds }

// yields reports whether free votes are meant for another follower.
func (s succession) yields(now time.Duration) bool { return s.offered(now) && !s.claim.granted }
