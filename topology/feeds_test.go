package topology

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// fed has applied transactions that came from server number 9, outside of the cluster.
func fed(s *Server) {
	from(9)(s)
	s.BinlogState, s.CurrentPos, s.SlavePos = state("0-1-100,7-9-5"), position("0-1-100,7-9-5"), position("0-1-100,7-9-5")
}

func TestFeedDomains(t *testing.T) {
	has := func(text string) func(*Server) { return func(s *Server) { s.BinlogState = state(text) } }
	for name, x := range map[string]struct {
		primary, two, three func(*Server)
		feeds               []uint32
	}{
		"a feed":                                 {feeds: []uint32{7}},
		"a feed of a replica of a replica":       {two: func(s *Server) { s.Replication = nil; from(3)(s); fed(s); s.Replication = s.Replication[:1] }, feeds: []uint32{7}},
		"no source outside":                      {three: func(s *Server) { s.Replication = s.Replication[:1] }},
		"the primary had it":                     {primary: has("0-1-100,7-9-1")},
		"the primary had applied it":             {primary: func(s *Server) { s.SlavePos = position("7-9-1") }},
		"the primary's position had it":          {primary: at("0-1-100,7-9-1")},
		"the primary writes there":               {primary: func(s *Server) { s.DomainID = 7 }},
		"the primary has a feed":                 {primary: from(8)},
		"the primary was never seen":             {primary: neverSeen},
		"a server that may have written it":      {two: neverSeen},
		"the primary wrote there last":           {three: has("0-1-100,7-9-4,7-1-5")},
		"the primary wrote there before":         {three: has("0-1-100,7-1-4,7-9-5")},
		"the replica wrote there":                {three: func(s *Server) { s.CurrentPos = position("0-1-100,7-3-5") }},
		"another replica wrote there":            {three: func(s *Server) { s.BinlogPos = position("0-1-100,7-2-5") }},
		"it has received what the primary wrote": {three: func(s *Server) { s.Replication[0].Received = position("0-1-100,7-1-6") }},
		"a replica without a feed has it":        {two: received("0-1-100,7-9-1")},
	} {
		t.Run(name, func(t *testing.T) {
			servers := []Server{deadPrimary(), server(2, candidate, orphaned), server(3, candidate, orphaned, fed)}
			for i, change := range []func(*Server){x.primary, x.two, x.three} {
				if change != nil {
					change(&servers[i])
				}
			}
			require.Equal(t, x.feeds, FeedDomains(servers, NewGraph(servers), 0))
		})
	}
}

// TestFeedDoesNotDecide: neither does a feed win, nor does it keep others from it.
func TestFeedDoesNotDecide(t *testing.T) {
	prefer := func(s *Server) { s.Promotion = Prefer }
	r := rank(deadPrimary(), server(2, candidate, orphaned, fed), server(3, candidate, orphaned))
	require.Equal(t, "s3", r.Best, r.Reason)
	require.Contains(t, r.Reason, "ranks first by promotion rule, external channels and site among 2")
	r = rank(deadPrimary(), server(2, candidate, orphaned, fed), server(3, candidate, orphaned, received("0-1-101")))
	require.Equal(t, "s3", r.Best, r.Reason)
	r = rank(deadPrimary(), server(2, candidate, orphaned, fed, received("0-1-101")), server(3, candidate, orphaned))
	require.Equal(t, "s2", r.Best, "what the primary wrote is not left out")
	r = rank(deadPrimary(), server(2, candidate, orphaned, fed, prefer), server(3, candidate, orphaned))
	require.Equal(t, "s2", r.Best, "a person has said so")
	failed := func(s *Server) { s.Replication[len(s.Replication)-1].IO = "Connecting" }
	r = rank(deadPrimary(), server(2, candidate, orphaned, from(9), failed, prefer), server(3, candidate, orphaned, from(9)))
	require.Equal(t, "s3", r.Best, "it could not follow s2")
	r = rank(deadPrimary(), server(2, candidate, orphaned, from(9), failed), server(3, candidate, orphaned, from(9), failed))
	require.Equal(t, "s2", r.Best, "nobody gets anything")

	primary := deadPrimary()
	from(9)(&primary)
	r = rank(primary, server(2, candidate, orphaned), server(3, candidate, orphaned, from(9)))
	require.Equal(t, "s3", r.Best, "it goes on with the feed that the primary had")
	r = rank(primary, server(2, candidate, orphaned), server(3, candidate, orphaned, from(8)))
	require.Equal(t, "s2", r.Best, "that is another one")
}

func TestAheadByAFeed(t *testing.T) {
	servers := []Server{server(1), server(2, candidate, fed)}
	require.Empty(t, Ahead(servers, 0, true))
	require.Empty(t, Ahead(servers, 0, false))
	servers[1].Replication[0].Received = position("0-1-101")
	require.Contains(t, Ahead(servers, 0, false), "s2 has transactions that it lacks (0-1-101")
}

func TestRefusedBesideAFeed(t *testing.T) {
	servers := []Server{server(1), replica(2, 1, from(9), func(s *Server) { s.Replication[0].IO, s.Replication[0].IOErrno = "No", 1236 })}
	faults := ClusterFaults(servers, NewGraph(servers), 0)[1]
	require.Equal(t, CodeNotReplicating, faults[0].Code)
	require.Equal(t, "if that has the transaction now, START SLAVE on s2", faults[0].Remedy)
}

// TestFeedUUIDs: what a feed brings to MySQL replicas the primary does not lack, but for what a server of the cluster wrote.
func TestFeedUUIDs(t *testing.T) {
	const one, two, three, nine = "11111111-1111-1111-1111-111111111111", "22222222-2222-2222-2222-222222222222", "33333333-3333-3333-3333-333333333333", "99999999-9999-9999-9999-999999999999"
	set := func(text string) gtid.Position {
		s, err := gtid.ParseSet(text)
		require.NoError(t, err)
		return gtid.PositionOfSet(s)
	}
	is := func(uuid, done string) func(*Server) {
		return func(s *Server) {
			id, err := gtid.ParseUUID(uuid)
			require.NoError(t, err)
			s.Flavor, s.UUID, s.CurrentPos, s.BinlogPos, s.BinlogState = MySQL, id, set(done), set(done), gtid.StateOfSet(set(done).Set())
		}
	}
	old, err := gtid.ParseUUID(nine)
	require.NoError(t, err)
	for name, x := range map[string]struct {
		primary string
		change  func(servers []Server)
		feed    bool
	}{
		"a feed":                       {primary: one + ":1-9", feed: true},
		"the primary had it":           {primary: one + ":1-9," + nine + ":1"},
		"a server wrote it before":     {primary: one + ":1-9", change: func(s []Server) { s[0].WroteAs = []gtid.UUID{old} }},
		"it came from the primary too": {primary: one + ":1-9", change: func(s []Server) { s[2].Replication[0].Received = set(nine + ":1") }},
		"not seen to come by the feed": {primary: one + ":1-9", change: func(s []Server) { s[2].Replication[1].Received = gtid.Position{} }},
		"a server was never seen":      {primary: one + ":1-9", change: func(s []Server) { s[1].EverSeen = false }},
	} {
		t.Run(name, func(t *testing.T) {
			servers := []Server{server(1, is(one, x.primary)), replica(2, 1, is(two, one+":1-9")), replica(3, 1, from(9), is(three, one+":1-9,"+nine+":1-5"))}
			servers[2].Replication[1].Received = set(nine + ":4-5")
			if x.change != nil {
				x.change(servers)
			}
			require.Equal(t, x.feed, len(FeedUUIDs(servers, NewGraph(servers), 0)) == 1)
			require.Equal(t, x.feed, Ahead(servers, 0, false) == "")
		})
	}
}

// A former primary that applied the rest of its feed would get those rows twice.
func TestRemediesForAFeedThatASwitchoverLeftBehind(t *testing.T) {
	t.Parallel()
	stopped := func(s *Server) { s.Replication[1].Name, s.Replication[1].IO, s.Replication[1].SQL = "feed", "No", "No" }
	servers := []Server{server(1), replica(2, 1, from(9), stopped)}
	faults := ClusterFaults(servers, NewGraph(servers), 0)[1]
	require.Equal(t, []string{"not_replicating", "external_source"}, codes(faults))
	require.Equal(t, "if a switchover has left the channel behind, set it up on s1; otherwise START SLAVE 'feed' on s2", faults[0].Remedy)
	require.Contains(t, faults[1].Remedy, "then, run RESET SLAVE 'feed' ALL on s2")
}

// The relay log may have the only copy of a commit of a former primary, which the channel reaches by an unknown address.
func TestBacklogThatAMemberMayHaveWrittenMakesAServerAhead(t *testing.T) {
	t.Parallel()
	set, err := gtid.ParseSet("11111111-1111-1111-1111-111111111111:1")
	require.NoError(t, err)
	silent := []Server{server(1, neverSeen)}
	for name, x := range map[string]struct {
		received gtid.Position
		writer   []Server
	}{
		"never seen, with its own domain": {position("1-1-5"), silent},
		"never seen, on MySQL":            {gtid.PositionOfSet(set), silent},
		"with a new server ID":            {position("0-1-101"), []Server{server(1, down, func(s *Server) { s.ServerID = 11 })}},
		"removed from the configuration":  {position("0-1-101"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			servers := append([]Server{server(2), replica(3, 1)}, x.writer...)
			r := &servers[1].Replication[0]
			r.Name, r.Host, r.IO, r.SQL, r.Received = "main", "alias", "No", "No", x.received
			require.NotEmpty(t, Ahead(servers, 0, false))
			require.False(t, choose("", servers...).Usable)
		})
	}
}

// A removed primary looks like an external source, so what a stopped channel has received from it still counts.
func TestBacklogOfARemovedMySQLPrimaryMakesAServerAhead(t *testing.T) {
	t.Parallel()
	upTo := func(last string) gtid.Position {
		set, err := gtid.ParseSet("11111111-1111-1111-1111-111111111111:1-" + last)
		require.NoError(t, err)
		return gtid.PositionOfSet(set)
	}
	applied := func(s *Server) {
		s.Flavor, s.BinlogState = MySQL, gtid.StateOfSet(upTo("5").Set())
		s.CurrentPos, s.BinlogPos, s.SlavePos = upTo("5"), upTo("5"), upTo("5")
	}
	servers := []Server{server(2, applied), replica(3, 1, applied)}
	r := &servers[1].Replication[0]
	r.Name, r.IO, r.SQL, r.Received = "main", "No", "No", upTo("5")
	require.Empty(t, Ahead(servers, 0, false))
	r.Received = upTo("6")
	require.NotEmpty(t, Ahead(servers, 0, false))
}
