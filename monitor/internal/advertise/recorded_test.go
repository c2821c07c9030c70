package advertise

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestUnreachableRecordedPrimaryIsNamed(t *testing.T) {
	t.Parallel()
	s, m := newStage(election.Primary).Input, memory{}
	s.Recorded, s.Servers[0].Evidence, s.Servers[1].Replication = "s1", topology.Refused, nil
	s.Graph = topology.NewGraph(s.Servers)
	c := m.choose(s)
	require.Empty(t, c.Name)
	require.Contains(t, c.Reason, "s1, which was the primary last")
}

func TestFormerPrimaryDoesNotDisplaceUnloggedRows(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*Input)
		want   string
	}{
		"read-only":         {func(*Input) {}, "s3"},
		"down":              {func(s *Input) { s.Servers[2].Evidence = topology.Refused }, "s3"},
		"no unlogged rows":  {func(s *Input) { s.Servers[2].Unlogged = nil }, "s1"},
		"forced promotion":  {func(s *Input) { s.Successor = "s1" }, "s1"},
		"never the primary": {func(s *Input) { s.Replaced = nil }, "s1"},
		"demoted by hand":   {func(s *Input) { s.Servers[2].Replication = s.Servers[1].Replication }, "s1"},
	} {
		s, m := newStage(election.Primary).Input, memory{}
		s.Recorded, s.Replaced = "s3", map[string]bool{"s1": true}
		s.Servers[2].Replication, s.Servers[2].Unlogged = nil, []string{"rows"}
		c.change(&s)
		s.Graph = topology.NewGraph(s.Servers)
		got := m.choose(s)
		require.Equal(t, c.want, got.Name, name)
		require.Equal(t, c.want == "s1", got.Usable, name)
	}
}

func TestRecordedPrimaryBesideASilentServerWithAReplica(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*Input)
		want   string
	}{
		"it can confirm commits": {func(*Input) {}, "s1"},
		"it is dead":             {func(s *Input) { s.Servers[0].Evidence = topology.Refused }, "s3"},
		"the replica is stopped": {func(s *Input) { s.Servers[1].Replication[0].IO = "No" }, "s3"},
	} {
		s, m := newStage(election.Primary).Input, memory{}
		s.Recorded, s.Servers[2].Replication = "s3", nil
		s.Servers[0].Evidence, s.Servers[2].ReadOnly = topology.TimedOut, topology.No
		s.Servers[1].SemiSync = topology.SemiSync{Known: true, ReplicaOn: true}
		s.Now += s.Timing.StaleAfter()
		c.change(&s)
		s.Graph = topology.NewGraph(s.Servers)
		got := m.choose(s)
		require.Equal(t, c.want, got.Name, name)
		require.Equal(t, c.want == "s3", got.Usable, name)
	}
}

func TestRecordedPrimaryWithAChannelToAFormerOne(t *testing.T) {
	t.Parallel()
	returns := func(s *Input) { s.Servers[1].Evidence, s.Servers[1].ReadOnly = topology.Answered, topology.No }
	wrote := func(s *Input) {
		var err error
		s.Servers[0].BinlogState, err = gtid.ParseState("0-1-999")
		require.NoError(t, err)
	}
	for name, c := range map[string]struct {
		changes []func(*Input)
		want    string
		usable  bool
	}{
		"the source is down":         {nil, "s1", true},
		"it was never the primary":   {[]func(*Input){func(s *Input) { s.Replaced = nil }}, "", false},
		"no replica confirms it":     {[]func(*Input){func(s *Input) { s.Servers[2].Replication[0].IO = "No" }}, "", false},
		"it returns without a write": {[]func(*Input){returns, wrote}, "s1", false},
		"it returns with all":        {[]func(*Input){returns}, "s2", true},
		"demoted by hand":            {[]func(*Input){returns, wrote, func(s *Input) { s.Servers[0].ReadOnly = topology.Yes }}, "s2", true},
	} {
		s, m := newStage(election.Primary).Input, memory{}
		s.Recorded, s.Replaced = "s1", map[string]bool{"s2": true}
		s.Servers[0].Replication = []topology.Replication{{Host: "10.0.0.2", Port: 3306, IO: "Connecting", SQL: "Yes", IOErrno: 2003}}
		s.Servers[1].Evidence, s.Servers[1].Replication = topology.Refused, nil
		s.Now += s.Timing.StaleAfter()
		for _, change := range c.changes {
			change(&s)
		}
		s.Graph = topology.NewGraph(s.Servers)
		got := m.choose(s)
		require.Equal(t, c.want, got.Name, "%s: %s", name, got.Reason)
		require.Equal(t, c.usable, got.Usable, name)
	}
}

func TestRecordThatMissedAPromotion(t *testing.T) {
	t.Parallel()
	logged := func(sv *topology.Server, state string) {
		var err error
		sv.CurrentPos, err = gtid.ParsePosition(state[strings.LastIndex(state, ",")+1:])
		require.NoError(t, err)
		sv.BinlogState, err = gtid.ParseState(state)
		require.NoError(t, err)
	}
	for name, c := range map[string]struct {
		change func(*Input)
		want   string
	}{
		"its last commit still waits": {func(*Input) {}, "s1"},
		"no failover was planned":     {func(s *Input) { s.ReplacesFailed = false }, "s3"},
		"another server was chosen":   {func(s *Input) { s.Successor = "s2" }, "s3"},
		"s1 was overruled":            {func(s *Input) { s.Servers[0].Overruled = true }, "s3"},
		"it confirms alone":           {func(s *Input) { s.Servers[2].SemiSync.PrimaryOn = false }, "s3"},
		"a replica has its commit":    {func(s *Input) { s.Servers[1].Replication[0].Received = s.Servers[2].CurrentPos }, "s3"},
		"no replica is ahead of it":   {func(s *Input) { logged(&s.Servers[1], "0-1-997") }, "s3"},
	} {
		s, m := newStage(election.Primary).Input, memory{}
		s.Recorded, s.Servers[2].Replication, s.Servers[2].ReadOnly = "s3", nil, topology.No
		s.Servers[2].SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: math.MaxInt64, WaitNoReplica: true,
			WaitPoint: "AFTER_SYNC"}
		s.Successor, s.ReplacesFailed = "s1", true
		logged(&s.Servers[0], "0-1-999")
		logged(&s.Servers[1], "0-1-999")
		logged(&s.Servers[2], "0-1-997,0-3-998")
		c.change(&s)
		s.Graph = topology.NewGraph(s.Servers)
		got := m.choose(s)
		require.Equal(t, c.want, got.Name, "%s: %s", name, got.Reason)
	}
}
