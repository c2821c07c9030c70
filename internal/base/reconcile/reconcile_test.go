package reconcile

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const storedAt = time.Hour

func position(t *testing.T, text string) gtid.Position {
	t.Helper()
	p, err := gtid.ParsePosition(text)
	require.NoError(t, err)
	return p
}

func channel(name string, source int, io, sql string) topology.Replication {
	return topology.Replication{Name: name, Host: fmt.Sprint("10.0.0.", source), Port: 3306, SourceServerID: uint64(source), IO: io, SQL: sql}
}

// promoted is a cluster just after s2 has replaced s1. s3 still replicates from s1, and all are at 0-1-10.
func promoted(t *testing.T) []topology.Server {
	t.Helper()
	servers := make([]topology.Server, 3)
	for i := range servers {
		servers[i] = topology.Server{Name: fmt.Sprint("s", i+1), Address: fmt.Sprintf("10.0.0.%d:3306", i+1),
			Evidence: topology.Answered, EverSeen: true, ReplicationKnown: true, ServerID: uint64(i + 1),
			ReadOnly: topology.Yes,
			SlavePos: position(t, "0-1-10"), CurrentPos: position(t, "0-1-10")}
	}
	servers[1].ReadOnly, servers[2].Replication = topology.No, []topology.Replication{channel("", 1, "Yes", "Yes")}
	return servers
}

func TestNext(t *testing.T) {
	t.Parallel()
	source := func(n int, io, sql string) func(*topology.Server) {
		return func(s *topology.Server) { s.Replication = []topology.Replication{channel("", n, io, sql)} }
	}
	ahead := func(s *topology.Server) { s.CurrentPos = position(t, "0-1-11") }
	restarted := func(s *topology.Server) { s.StartedAt = 2 * storedAt }
	for name, x := range map[string]struct {
		server     int
		task, want Task
		change     func(*topology.Server)
	}{
		"not repointed":               {2, Follow, Follow, func(*topology.Server) {}},
		"stopped, and not repointed":  {2, Follow, Follow, source(1, "No", "No")},
		"repointed, and not started":  {2, Follow, Follow, source(2, "No", "No")},
		"its IO thread is not":        {2, Follow, Follow, source(2, "No", "Yes")},
		"repointed":                   {2, Follow, Confirm, source(2, "Connecting", "Yes")},
		"moved by an operator":        {2, Follow, "", source(9, "Yes", "Yes")},
		"in maintenance":              {2, Follow, "", func(s *topology.Server) { s.Maintenance = true }},
		"has more of the old primary": {2, Follow, Hold, ahead},
		"never seen":                  {2, Follow, "", func(s *topology.Server) { s.EverSeen, s.Evidence = false, topology.TimedOut }},
		"already detached":            {2, Detach, "", func(s *topology.Server) { s.Replication = nil }},
		"task of a newer release":     {2, "other", "", func(*topology.Server) {}},
		"not demoted":                 {0, Demote, Demote, func(*topology.Server) {}},
		"demoted":                     {0, Demote, Confirm, source(2, "Yes", "Yes")},
		"has committed since":         {0, Demote, Release, ahead},
		"has restarted since":         {0, Demote, Release, restarted},
		"is writable again":           {0, Demote, Release, func(s *topology.Server) { s.ReadOnly = topology.No }},
	} {
		servers := promoted(t)
		x.change(&servers[x.server])
		var got Task
		in := Intent{From: "s1", To: "s2", Duties: []Duty{{Server: servers[x.server].Name, Task: x.task}}}
		for _, d := range Next(in, storedAt, servers, topology.NewGraph(servers)) {
			got = d.Task
		}
		require.Equal(t, x.want, got, name)
	}

	servers, in := promoted(t), Intent{From: "s1", To: "s2", Duties: []Duty{{Server: "s3", Task: Follow, Rewind: true}}}
	require.True(t, Next(in, storedAt, servers, topology.NewGraph(servers))[0].Rewind)
	restarted(&servers[2])
	require.False(t, Next(in, storedAt, servers, topology.NewGraph(servers))[0].Rewind, "it may have been restored from a backup")
}

func TestReview(t *testing.T) {
	t.Parallel()
	servers, follow := promoted(t), []Duty{{Server: "s3", Task: Follow}}
	planned := Intent{Kind: "failover", Stage: Planned, From: "s1", To: "s2", Required: "0-1-10", Duties: follow}
	next, unrecorded := Review(planned, &servers[1])
	require.True(t, unrecorded)
	require.Equal(t, Promoted, next.Stage)
	require.Equal(t, follow, next.Duties)

	discarded := planned
	discarded.Required = "0-1-11"
	next, unrecorded = Review(discarded, &servers[1])
	require.False(t, unrecorded, "an operator has promoted it without its relay log")
	require.Zero(t, next)

	next, _ = Review(planned, &servers[0])
	require.Zero(t, next, "the old primary serves again")

	planned.Kind, planned.Events = "switchover", &Events{Disabled: [][2]string{{"app", "off"}}}
	next, _ = Review(planned, &servers[0])
	require.Equal(t, Intent{To: "s1", Duties: []Duty{{Server: "s1", Task: EnableEvents}}, Events: planned.Events}, next)
	next, _ = Review(planned, &servers[2])
	require.Zero(t, next, "another server has become the primary")
}

func TestNewIntentInherits(t *testing.T) {
	t.Parallel()
	sql, rewound := Duty{Server: "s2", Task: RunPromotionSQL}, Duty{Server: "s3", Task: Follow, Rewind: true}
	stored := Intent{Stage: Promoted, From: "s1", To: "s2", Duties: []Duty{sql, rewound}}

	adopting := Intent{Stage: Planned, From: "s1", To: "s2", Adopts: true, Duties: []Duty{{Server: "s3", Task: Follow}, {Server: "s4", Task: Follow}}}
	require.Equal(t, []Duty{sql, rewound, {Server: "s4", Task: Follow}}, adopting.Replacing(stored).Duties)

	cancelled := Intent{Stage: Planned, From: "s2", To: "s3"}.Replacing(stored)
	require.Equal(t, Intent{To: "s2", Duties: []Duty{sql}}, cancelled.Withdrawn(true))
}

func TestStops(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		channels []topology.Replication
		undone   bool
		start    []string
	}{
		"replicates":                  {[]topology.Replication{channel("", 2, "Yes", "Yes")}, true, nil},
		"connects to the primary":     {[]topology.Replication{channel("", 2, "Connecting", "Yes")}, true, nil},
		"connects to the old primary": {[]topology.Replication{channel("", 1, "Connecting", "Yes")}, false, nil},
		"stopped":                     {[]topology.Replication{channel("", 2, "No", "No")}, false, nil},
		"no channel":                  {nil, false, nil},
		"stopped beside a feed":       {[]topology.Replication{channel("", 2, "No", "No"), channel("feed", 9, "Yes", "No")}, false, []string{"", "feed"}},
		"an operator's stop":          {[]topology.Replication{channel("", 2, "Yes", "Yes"), channel("other", 9, "No", "No")}, true, nil},
	} {
		servers, stops := promoted(t), Stops{"s3": {"", "feed"}}
		servers[2].Replication = x.channels
		g := topology.NewGraph(servers)
		require.Equal(t, x.undone, stops.Undone(servers, g, 1, 2), name)
		require.Equal(t, x.start, stops.ToStart(servers, g, 1, 2), name)
	}

	in := Intent{To: "s2", Duties: []Duty{{Server: "s3", Task: Follow, Retire: []string{"shared"}}, {Server: "s4", Task: Hold}}}
	require.Equal(t, Stops{"s3": {"", "feed"}}, Stops{"s2": {""}, "s3": {"feed", "shared"}, "s4": {""}}.AfterPromotion(in))
}

func TestStopsOfALostOperationAreInherited(t *testing.T) {
	t.Parallel()
	in := Intent{Stage: Planned, From: "s1", To: "s2", Duties: []Duty{
		{Server: "s1", Task: Demote},
		{Server: "s2", Task: ResumeFeeds, Start: []string{"feed"}},
		{Server: "s3", Task: Follow},
		{Server: "s4", Task: Follow, ReceiveOnly: true},
		{Server: "s5", Task: Hold},
	}}
	require.Equal(t, Stops{"s2": {""}, "s3": {""}, "receiver s4": nil}, Stops{"s2": {""}}.Inheriting(in))
	require.Empty(t, Stops{}.Inheriting(in.Rest()))
}

func TestStopOfAFeedDoesNotCoverTheOtherChannel(t *testing.T) {
	t.Parallel()
	servers := promoted(t)
	servers[2].Replication = []topology.Replication{channel("", 1, "No", "No"), channel("feed", 9, "Yes", "Yes")}
	for want, rows := range map[statetable.OwnStop][]Stops{
		statetable.NoOwnStop:   {nil, {"s3": {"feed"}}},
		statetable.OwnIOStop:   {{"s3": {"feed"}, "receiver s3": nil}},
		statetable.OwnFullStop: {{"s3": nil}, {"s3": {"", "feed"}}},
	} {
		for _, stops := range rows {
			require.Equal(t, want, stops.InCluster(servers, topology.NewGraph(servers), 2), stops)
		}
	}
}

func TestDrained(t *testing.T) {
	t.Parallel()
	s, stops := promoted(t)[2], Stops{"s3": nil}
	s.Replication = []topology.Replication{channel("", 1, "No", "No")}
	link := &s.Replication[0]
	require.True(t, stops.Drained(&s))
	require.False(t, Stops{}.Drained(&s), "an operator has stopped it")
	link.Received = position(t, "0-1-11")
	require.False(t, stops.Drained(&s), "starting it would discard its relay log")
	link.Received, link.SourceServerID = gtid.Position{}, 0
	require.False(t, stops.Drained(&s), "it has restarted")
}

func TestRepeatedFailoverInheritsTheSeal(t *testing.T) {
	stored := Intent{Stage: Planned, From: "s1", To: "s2", Seals: true}
	require.True(t, Intent{Stage: Planned, From: "s1", To: "s3"}.Replacing(stored).MayHaveSealed("s1"))
	require.False(t, Intent{Stage: Planned, From: "s2", To: "s3"}.Replacing(stored).Seals)
	stored.Stage = Promoted
	require.False(t, Intent{Stage: Planned, From: "s1", To: "s3"}.Replacing(stored).Seals)
}
