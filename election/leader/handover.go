package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
)

// This file has the decisions of a handover, as pure functions. doc.go has the argument for their safety.

// nonce names one claim, and is never used again. Zero is no claim.
type nonce uint64

// handoverLimit is how long a leader offers its role. Every follower looks once in an interval.
func handoverLimit(t locks.Timing) time.Duration { return 2 * t.Interval }

// claimLimit is how long a leader waits for a claim.
func claimLimit(t locks.Timing) time.Duration { return t.Interval * 3 / 2 }

// handoverPoll is the pause between the ticks of the two parties.
func handoverPoll(t locks.Timing) time.Duration { return t.Interval / 32 }

// claimLife is how soon after its claim a successor must gain a vote to inherit it. Whoever held the vote in between
// loses its lease before it can have settled. Two percent are left for the clocks' rates.
func claimLife(t locks.Timing) time.Duration { return (t.Settle - t.Lease) / 50 * 49 }

// prompt reports whether the needed servers answer soon enough for a handover to succeed within the claim's life.
func prompt(t locks.Timing, rows []locks.Row, needed int) bool {
	const handoverRoundTrips = 9
	return needed <= count(rows, func(r locks.Row) bool {
		limit := claimLife(t) / handoverRoundTrips
		if r.ServerLock.State == locks.Other { // the probe has also asked about the holder
			limit *= 2
		}
		return r.Answered && r.DoneAt-r.SentAt <= limit
	})
}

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

// awaited reports whether a follower may still make a claim, or the heir has yet to take over. Fewer boards than needed
// cannot show that nobody is there.
func (d departure) awaited(boards []board, needed int) bool {
	return count(boards, board.answered) < needed ||
		slices.ContainsFunc(boards, func(b board) bool { return d.heir == 0 && b.others || d.heir != 0 && b.claim == d.heir })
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
	// offers has the last offer that each server has shown. Connection IDs differ between servers.
	offers []offer
	// offerEnds is the instant from which the offers on the last boards are ignored.
	offerEnds time.Duration
}

// offer is the connection of a departing leader, and the instant from which it is ignored.
type offer struct {
	session uint64
	ends    time.Duration
}

// watch takes in the offers. An offer that appears beside an earlier one ends with it.
func (s succession) watch(t locks.Timing, boards []board, now time.Duration) succession {
	if !slices.ContainsFunc(boards, board.answered) {
		return s
	}
	offers, ends := make([]offer, len(boards)), now+handoverLimit(t)
	copy(offers, s.offers)
	for i, b := range boards {
		if b.offer != 0 && b.offer == offers[i].session {
			ends = min(ends, offers[i].ends)
		}
	}
	s.offers, s.offerEnds = offers, 0
	for i, b := range boards {
		if b.answered() {
			offers[i] = offer{session: b.offer, ends: ends}
		}
		if b.offer != 0 {
			s.offerEnds = ends
		}
	}
	return s
}

// step makes, keeps or withdraws the claim. eligible is true for a follower that is ready to lead. fresh is a new nonce.
func (s succession) step(t locks.Timing, boards []board, now time.Duration, eligible bool, fresh nonce) succession {
	s = s.watch(t, boards, now)
	shown := func(state locks.State) bool {
		return slices.ContainsFunc(boards, func(b board) bool { return b.claimLock == state })
	}
	switch s.claim = s.claim.read(boards); {
	case !eligible || s.claim.nonce != 0 && now > s.claim.at+claimLife(t):
		s.claim = claim{}
	case s.claim.granted || !slices.ContainsFunc(boards, board.answered):
	case !s.offered(now) || s.claim.nonce != 0 && !shown(locks.Self):
		s.claim = claim{}
	case s.claim.nonce == 0 && !shown(locks.Self) && !shown(locks.Other):
		s.claim = claim{nonce: fresh, at: now}
	}
	return s
}

func (s succession) offered(now time.Duration) bool { return now < s.offerEnds }

// yields reports whether free votes are meant for another follower.
func (s succession) yields(now time.Duration) bool { return s.offered(now) && !s.claim.granted }

// underWay reports whether this candidate takes part in a handover, or waits for its end.
func (s succession) underWay(now time.Duration) bool { return s.offered(now) || s.claim.nonce != 0 }
