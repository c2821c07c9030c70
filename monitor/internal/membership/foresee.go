package membership

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// Forecast lets a passive monitor apply the primary monitor's rules to what it has seen in one tick. The result stays valid
// after that tick.
func (k *Keeper) Forecast(s *snapshot.Snapshot) members.Forecast {
	seen := peers{live: slices.Clone(k.peers.live)}
	return situation{Snapshot: s, list: k.list, peers: &seen, onlooker: true}.foresee
}

func (s situation) foresee(r members.Request) string {
	if _, lost := forgets(s.list, r); lost || s.Index(s.Primary.Current) < 0 {
		return ""
	}
	_, refusal := s.answer(r)
	return refusal
}

// holds reports whether the primary monitor holds the lock of server i.
func (s situation) holds(i int) bool {
	if s.onlooker {
		return s.Rows[i].Answered && s.Rows[i].ServerLock.State == locks.Other
	}
	return holder(s.Rows[i]) != 0
}

// behind names a monitor whose list differs from that of the primary monitor. An onlooker whose own list no monitor has cannot tell.
func (s situation) behind() string {
	if s.onlooker && !slices.ContainsFunc(s.peers.live, func(p presence.Peer) bool { return !p.OtherList }) {
		return ""
	}
	return s.peers.behind()
}
