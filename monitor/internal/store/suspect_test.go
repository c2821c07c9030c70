package store

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// filtering returns a cluster whose servers have one rule each; "" for none.
func filtering(rules [3]string) *snapshot.Snapshot {
	s := snapshottest.New(election.Primary)
	for i, rule := range rules {
		sv := &s.Servers[i]
		sv.Apply = topology.ApplySettings{Known: true}
		if rule != "" {
			sv.Apply.Filters = []string{rule}
		}
		for k := range sv.Replication {
			sv.Replication[k].Filters, sv.Replication[k].Filtered = sv.Apply.Filters, rule != ""
		}
	}
	return s
}

func TestWhichFilterChangesMakeASuspect(t *testing.T) {
	t.Parallel()
	const a, b = "replicate_ignore_db=a", "replicate_ignore_db=b"
	applied, err := gtid.ParsePosition("0-1-1")
	require.NoError(t, err)
	for name, tc := range map[string]struct {
		before, after [3]string
		idle, suspect bool
	}{
		"removed":                {before: [3]string{1: a}, suspect: true},
		"removed before a write": {before: [3]string{1: a}, idle: true},
		"kept":                   {before: [3]string{1: a}, after: [3]string{1: a}},
		"changed":                {before: [3]string{1: a}, after: [3]string{1: b}},
		"rolled out":             {before: [3]string{1: a}, after: [3]string{a, a, a}},
		"another is rolled out":  {before: [3]string{1: a}, after: [3]string{b, b, b}, suspect: true},
		"shared":                 {before: [3]string{a, a, a}},
		"a skipped event":        {before: [3]string{1: "sql_slave_skip_counter=1"}},
	} {
		st, s := New(snapshottest.Env()), filtering(tc.before)
		s.Previous = filtering(tc.before).Servers
		if !tc.idle {
			s.Servers[1].CurrentPos = applied
		}
		st.Suspects.ObserveFilters(s)
		require.False(t, st.Suspects.Has("s2"), name)

		st = successorOf(st)
		st.Suspects.ObserveFilters(filtering(tc.after))
		require.Equal(t, tc.suspect, st.Suspects.Has("s2"), name)
	}
}

func TestFilterOnAnIdleCluster(t *testing.T) {
	t.Parallel()
	const a = "replicate_ignore_db=a"
	none, own, shared := [3]string{}, [3]string{1: a}, [3]string{a, a, a}
	at := func(position string, rules [3]string, changes ...func(*topology.Server)) *snapshot.Snapshot {
		applied, err := gtid.ParsePosition(position)
		require.NoError(t, err)
		s := filtering(rules)
		for i := range s.Servers {
			s.Servers[i].CurrentPos = applied
		}
		for _, change := range changes {
			change(&s.Servers[1])
		}
		return s
	}
	unread := func(s *topology.Server) { s.Apply.Known = false }
	rebuilding := func(s *topology.Server) { s.Rebuilding = "it is being rebuilt" }
	withoutGTIDs := func(s *topology.Server) { s.GTIDMode = "OFF" }
	for name, tc := range map[string]struct {
		// watched is what the monitor saw before it led, or nil.
		watched, led *snapshot.Snapshot
		suspect      bool
	}{
		"there at first sight":         {nil, at("0-1-5", own), true},
		"there before a takeover":      {at("0-1-5", own), at("0-1-5", own), true},
		"added since the last write":   {at("0-1-5", none), at("0-1-5", own), false},
		"added before the last write":  {at("0-1-4", none), at("0-1-5", own), true},
		"perhaps among unread options": {at("0-1-5", none, unread), at("0-1-5", own), true},
		"on an empty server":           {nil, at("", own), false},
		"on a server without GTIDs":    {nil, at("", own, withoutGTIDs), true},
		"on a new copy":                {at("0-1-5", own, rebuilding), at("0-1-5", own), false},
		"shared":                       {nil, at("0-1-5", shared), false},
	} {
		st := New(snapshottest.Env())
		if tc.watched != nil {
			st.Suspects.WatchFilters(tc.watched)
		}
		st.Suspects.WatchFilters(tc.led)
		st.Suspects.ObserveFilters(tc.led)
		require.False(t, st.Suspects.Has("s2"), name)

		st, removed := successorOf(st), at("0-1-5", none)
		st.Suspects.WatchFilters(removed)
		st.Suspects.ObserveFilters(removed)
		require.Equal(t, tc.suspect, st.Suspects.Has("s2"), name)

		st.Suspects.Set("s2", false)
		st.Suspects.ObserveFilters(removed)
		require.Empty(t, st.Suspects.value, "%s: a rebuild or a forced rejoin ends it", name)
	}
}

// afterWriteOnS3 returns a store that has seen s3 apply a transaction.
func afterWriteOnS3(t *testing.T, s *snapshot.Snapshot) *Store {
	t.Helper()
	applied, err := gtid.ParsePosition("0-1-1")
	require.NoError(t, err)
	s.Previous = slices.Clone(s.Servers)
	s.Servers[2].CurrentPos = applied
	st := New(snapshottest.Env())
	st.Suspects.ObserveFilters(s)
	require.False(t, st.Suspects.Has("s3"))
	return st
}

func TestFilterIsRemovedWithItsChannel(t *testing.T) {
	t.Parallel()
	st := afterWriteOnS3(t, filtering([3]string{2: "replicate_ignore_db=a"}))
	s := filtering([3]string{})
	s.Servers[2].Replication = nil
	s.Graph = topology.NewGraph(s.Servers)
	st.Suspects.ObserveFilters(s)
	require.False(t, st.Suspects.Has("s3"), "the filter may return with the next channel")
	st.Annotate(&s.Servers[2])
	defects := topology.Unfit(s.Servers, s.Graph, 0, 2)
	require.Len(t, defects, 1)
	require.Equal(t, "filtered", defects[0].Code)
}

func TestReplicaLeavesAFilteredRelay(t *testing.T) {
	t.Parallel()
	rules := [3]string{1: "replicate_ignore_db=a"}
	s := filtering(rules)
	link := &s.Servers[2].Replication[0]
	link.Host, link.SourceServerID = "10.0.0.2", 2
	s.Graph = topology.NewGraph(s.Servers)
	st := afterWriteOnS3(t, s)
	st.Suspects.ObserveFilters(filtering(rules))
	require.True(t, st.Suspects.Has("s3"))
}

func TestFilterNotesFollowTheData(t *testing.T) {
	t.Parallel()
	rules := [3]string{2: "replicate_ignore_db=a"}
	for suspect, s := range map[bool]*snapshot.Snapshot{false: filtering(rules), true: filtering([3]string{})} {
		st := afterWriteOnS3(t, filtering(rules))
		st.Removed.Track("s3", "db3:3306", true)
		st.env.Servers = []string{"s1", "s2"}
		addServer(st, "s9", "db9:3306", st.Removed.stamp("s3"), false)
		s.Servers[2].Name = "s9"
		st.Suspects.ObserveFilters(s)
		require.Equal(t, suspect, st.Suspects.Has("s9"))
	}
}
