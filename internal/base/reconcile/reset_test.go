package reconcile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestUnfinishedReset(t *testing.T) {
	t.Parallel()
	in := Intent{Stage: Planned, To: "s1", Histories: Histories{"s1": {Applied: "0-1-7"}}}
	for name, x := range map[string]struct {
		server, applied string
		evidence        topology.Evidence
		writable        bool
		awaited         []string
		unfinished      bool
	}{
		"unchanged":          {"s1", "0-1-7", topology.Answered, false, nil, true},
		"deleted":            {"s1", "", topology.Outdated, false, nil, true},
		"down":               {"s1", "", topology.Refused, false, []string{"s1"}, true},
		"written to":         {"s1", "0-1-8", topology.Answered, false, nil, false},
		"lost a transaction": {"s1", "0-1-6", topology.Answered, false, nil, false},
		"writable":           {"s1", "0-1-7", topology.Answered, true, nil, false},
		"left out and back":  {"s2", "0-1-3", topology.Answered, false, nil, true},
		"left out and down":  {"s2", "", topology.Refused, false, nil, true},
	} {
		var s topology.Server
		var err error
		s.Name, s.Evidence, s.ReadOnly = x.server, x.evidence, topology.Yes
		if x.writable {
			s.ReadOnly = topology.No
		}
		s.SlavePos, err = gtid.ParsePosition(x.applied)
		require.NoError(t, err)
		awaited, unfinished := in.UnfinishedReset([]topology.Server{s})
		require.Equal(t, x.awaited, awaited, name)
		require.Equal(t, x.unfinished, unfinished, name)
	}
}

// A server without a history must not be joined to a primary that has kept its own: it would apply everything again.
func TestResetCountsAsPromotedOnlyAfterAllDeletions(t *testing.T) {
	t.Parallel()
	var primary topology.Server
	primary.Name = "s1"
	for _, from := range []string{"", "s2"} {
		_, promoted := Review(Intent{Stage: Planned, From: from, To: "s1", Histories: Histories{"s1": {Logged: "0-1-7"}, "s2": {}}}, &primary)
		require.False(t, promoted)
		_, promoted = Review(Intent{Stage: Planned, From: from, To: "s1", Histories: Histories{"s1": {}, "s2": {}}}, &primary)
		require.True(t, promoted)
	}
}

func TestResetAwaitsAReplacedServer(t *testing.T) {
	t.Parallel()
	var s topology.Server
	s.Name, s.Evidence, s.ReadOnly = "s1", topology.Answered, topology.Yes
	left, unread := Histories{"s1": {Logged: "0-1-7"}}, func(string) bool { return false }
	in := Intent{Stage: Planned, To: "s1"}.Deleting(left, func(string) bool { return true })
	require.True(t, in.Deleting(left, unread).SameData["s1"], "a repetition keeps what is known")

	in = Intent{Stage: Planned, To: "s1"}.Replacing(in.WithReplaced("s1"))
	awaited, unfinished := in.UnfinishedReset([]topology.Server{s})
	require.True(t, unfinished)
	require.Equal(t, []string{"s1"}, awaited)
	require.True(t, in.Deleting(Histories{"s2": {}}, unread).Replaced("s1"), "it was left out")
	require.False(t, in.Deleting(left, unread).Replaced("s1"), "an operator has named it")
}
