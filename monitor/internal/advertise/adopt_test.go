package advertise

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestAdoptionRule(t *testing.T) {
	t.Parallel()
	ahead, err := gtid.ParsePosition("0-1-7")
	require.NoError(t, err)
	fromS1 := topology.Replication{Host: "10.0.0.1", Port: 3306, IO: "Connecting", SQL: "Yes"}
	adopts := func(change func(*Input, *memory)) bool {
		s, m := newStage(election.Primary).Input, memory{current: "s1", led: true}
		s.Servers[0].Evidence, s.Servers[0].LockSentAt = topology.TimedOut, s.Now-s.Timing.StaleAfter()
		s.Servers[1].ReadOnly, s.Servers[1].Replication = topology.No, nil
		s.Servers[2].Replication[0].Host, s.Servers[2].Replication[0].SourceServerID = "10.0.0.2", 2
		change(&s, &m)
		s.Graph = topology.NewGraph(s.Servers)
		c, adopted := m.adopt(s, topology.Choice{Name: "s1"})
		require.Equal(t, adopted, c.Name == "s2" && c.Usable)
		return adopted
	}
	require.True(t, adopts(func(*Input, *memory) {}))
	require.True(t, adopts(func(s *Input, _ *memory) { s.Servers[0].CurrentPos = ahead }), "its last commit reached nobody")
	for name, change := range map[string]func(*Input, *memory){
		"the old locks may exist":      func(s *Input, _ *memory) { s.Servers[0].LockSentAt += time.Millisecond },
		"so may a predecessor's":       func(s *Input, _ *memory) { s.Election.Since = s.Now - s.Timing.Settle },
		"the old primary answers":      func(s *Input, _ *memory) { s.Servers[0].Evidence = topology.Answered },
		"it only rejects the monitor":  func(s *Input, _ *memory) { s.Servers[0].Evidence = topology.AccessDenied },
		"an operation is running":      func(s *Input, _ *memory) { s.Moving = true },
		"the new one still follows it": func(s *Input, _ *memory) { s.Servers[1].Replication = []topology.Replication{fromS1} },
		"the new one is excluded":      func(s *Input, _ *memory) { s.Servers[1].Promotion = topology.MustNot },
		"a replica was left behind":    func(s *Input, _ *memory) { s.Servers[2].Replication[0] = fromS1 },
		"a replica cannot connect":     func(s *Input, _ *memory) { s.Servers[2].Replication[0].IO = "Connecting" },
		"a replica is ahead":           func(s *Input, _ *memory) { s.Servers[2].CurrentPos = ahead },
		"a replica is writable":        func(s *Input, _ *memory) { s.Servers[2].ReadOnly = topology.No },
		"no replica is alive":          func(s *Input, _ *memory) { s.Servers[2].Evidence = topology.Refused },
		"it was split off earlier":     func(s *Input, m *memory) { m.rivalled, s.Servers[0].CurrentPos = true, ahead },
	} {
		require.False(t, adopts(change), name)
	}
}

func TestOpenedReplicaAwaitsConfirmation(t *testing.T) {
	t.Parallel()
	unread := func(s *Input) { s.Unread, s.Recorded, s.Servers[1].Unconfirmed = true, "", false }
	for name, x := range map[string]struct {
		change func(*Input, *memory)
		want   string
	}{
		"nobody follows it":         {func(*Input, *memory) {}, "s1"},
		"it was only chosen":        {func(_ *Input, m *memory) { m.current, m.led = "s2", true }, "s1"},
		"it has clients already":    {func(_ *Input, m *memory) { m.advertised = "s2" }, "s2"},
		"this monitor promoted it":  {func(_ *Input, m *memory) { m.promoted = "s2" }, "s2"},
		"no state table is kept":    {func(s *Input, _ *memory) { s.Recorded, s.StoppedByHand = "", "s1" }, "s1"},
		"the table is still unread": {func(s *Input, _ *memory) { unread(s) }, ""},
		"so it is, with a follower": {func(s *Input, _ *memory) {
			unread(s)
			s.Servers[2].Replication[0].Host, s.Servers[2].Replication[0].SourceServerID = "10.0.0.2", 2
		}, "s2"},
	} {
		s, m := newStage(election.Primary).Input, memory{}
		s.Recorded, s.Servers[0].ReadOnly = "s1", topology.Yes
		s.Servers[1].ReadOnly, s.Servers[1].Replication, s.Servers[1].Unconfirmed = topology.No, nil, true
		x.change(&s, &m)
		s.Graph = topology.NewGraph(s.Servers)
		c := m.awaitConfirmation(s, topology.Choice{Name: "s2", Usable: true})
		require.Equal(t, x.want, c.Name, name)
		require.Equal(t, x.want == "s2", c.Usable, name)
	}
}
