package membership

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestOnlookerForeseesTheRefusal(t *testing.T) {
	t.Parallel()
	remove := members.Request{Action: members.Remove, Server: members.Member{Name: "s3"}}
	peer := func(follows, otherList bool) (p presence.Peer) {
		p.Follows, p.OtherList = follows, otherList
		return p
	}
	for want, change := range map[string]func(*situation){
		"":                           func(*situation) {},
		"the majority would be lost": func(s *situation) { s.Rows[1].Answered = false },
		"too few replicas":           func(s *situation) { s.Servers[0].SemiSync = topology.SemiSync{PrimaryOn: true} },
		"would not follow":           func(s *situation) { s.peers.live = []presence.Peer{peer(false, false)} },
		"has other servers":          func(s *situation) { s.peers.live = []presence.Peer{peer(true, false), peer(true, true)} },
	} {
		s, _ := moving()
		s.Servers[2].SemiSync.ReplicaOn = true
		change(&s)
		_, refusal := s.answer(remove)
		require.Contains(t, refusal, want)
		require.Equal(t, want == "", refusal == "")

		for i := range s.Rows {
			s.Rows[i].ServerLock.State = locks.Other
		}
		k := &Keeper{list: s.list, peers: *s.peers}
		require.Equal(t, refusal, k.Forecast(s.Snapshot)(remove))
	}

	s, _ := moving()
	s.onlooker, s.peers.live = true, []presence.Peer{peer(true, true), peer(true, true)}
	require.Empty(t, s.objection(), "only the file of lockstepctl may differ")
}
