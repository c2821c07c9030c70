package evidence

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// TestHigherNumberOfAFormerPrimaryProvesNothing: s1 is the primary and s3 a former one. The log of s2 has nothing that s1 wrote.
func TestHigherNumberOfAFormerPrimaryProvesNothing(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		primary, replica string
		errno            uint64
		lacking          string
	}{
		"s3 went on after its replacement":  {"0-3-34,0-1-37", "0-3-38", 0, "0-1-37"},
		"s2 was copied in the term of s3":   {"0-1-37,0-3-38", "0-3-38", 0, ""},
		"s1 has lost the last writes of s3": {"0-1-37,0-3-38", "0-3-40", 0, ""},
		"the writer is not a member":        {"0-1-37", "0-9-38", 0, ""},
		"a removed server went on":          {"0-9-34,0-1-37", "0-9-38", 0, "0-1-37"},
		"the unseen s1 has refused s2":      {"", "0-3-38", sqlcode.MasterFatalErrorReadingBinlog, "0-1-37"},
		"the unseen s1 has served s2":       {"", "0-3-38", 0, ""},
	} {
		primary, replica := servingPair(t)
		primary.BinlogState, primary.EverSeen = logOf(t, tc.primary), tc.primary != ""
		replica.BinlogState = logOf(t, tc.replica)
		replica.CurrentPos = replica.BinlogState.Position()
		replica.Replication[0].Received, replica.Replication[0].IOErrno = replica.CurrentPos, tc.errno
		servers := []topology.Server{*primary, *replica, {Settings: topology.Settings{Name: "s3"}, ServerID: 3}}
		f := Facts{Servers: servers, Graph: topology.NewGraph(servers)}
		require.Equal(t, tc.lacking, f.Lacking(1, logOf(t, "0-1-37").Position()), name)
	}
}

// TestPromotedCopyContinuesWhatItHasApplied: s2 was copied in the term of s1, and has been promoted and written to.
func TestPromotedCopyContinuesWhatItHasApplied(t *testing.T) {
	t.Parallel()
	for applied, lacking := range map[string]string{"0-1-100": "", "0-3-49": "0-3-50", "0-3-100": "0-1-60"} {
		primary, promoted := servingPair(t)
		primary.BinlogState, primary.EverSeen = logOf(t, "0-3-50,0-1-100"), true
		promoted.BinlogState, promoted.SlavePos = logOf(t, "0-2-101"), logOf(t, applied).Position()
		promoted.CurrentPos, promoted.Replication = promoted.BinlogState.Position(), nil
		servers := []topology.Server{*primary, *promoted}
		f := Facts{Servers: servers, Graph: topology.NewGraph(servers)}
		require.Equal(t, lacking, f.Lacking(1, logOf(t, cmp.Or(lacking, "0-3-50")).Position()), applied)
	}
}

// TestRefusalOfThePrimarysOwnWritesIsNoFork: the unseen s1 has lost the end of its log, and s2 was copied in its term.
func TestRefusalOfThePrimarysOwnWritesIsNoFork(t *testing.T) {
	t.Parallel()
	primary, replica := servingPair(t)
	primary.BinlogState, primary.EverSeen = gtid.State{}, false
	replica.BinlogState = logOf(t, "0-1-100")
	replica.CurrentPos = replica.BinlogState.Position()
	link := &replica.Replication[0]
	link.Received, link.SourceServerID, link.IOErrno = replica.CurrentPos, 1, sqlcode.MasterFatalErrorReadingBinlog
	servers := []topology.Server{*primary, *replica}
	f := Facts{Servers: servers, Graph: topology.NewGraph(servers)}
	require.Empty(t, f.Lacking(1, logOf(t, "0-3-30").Position()))
}

// TestReplicasShowAForkWhenThePrimaryWasNeverSeen: s2 has 0-3-38, has never connected to s1, and still names s3 as its source.
func TestReplicasShowAForkWhenThePrimaryWasNeverSeen(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		logged, received string // by s4
		sourceID         uint64
		lacking          string
	}{
		"s4 has applied what s1 wrote":       {"0-3-34,0-1-37", "0-1-37", 1, "0-1-37"},
		"s4 has only received it":            {"0-3-34", "0-1-37", 1, "0-1-37"},
		"s4 has restarted":                   {"0-3-34,0-1-37", "", 0, "0-1-37"},
		"s4 has nothing that s3 wrote":       {"0-5-34,0-1-37", "0-1-37", 1, "0-1-37"},
		"s2 was copied in a later term":      {"0-1-37,0-3-38", "0-3-38", 0, ""},
		"the primary has the server_id 3":    {"0-3-34,0-1-37", "0-1-37", 3, ""},
		"s4 knows nothing of what s1 logged": {"0-3-34", "0-3-34", 1, ""},
	} {
		primary, forked := servingPair(t)
		_, other := servingPair(t)
		primary.BinlogState, primary.EverSeen, primary.ServerID = gtid.State{}, false, 0
		forked.BinlogState, other.BinlogState = logOf(t, "0-3-38"), logOf(t, tc.logged)
		forked.CurrentPos, other.CurrentPos = forked.BinlogState.Position(), other.BinlogState.Position()
		forked.Replication = []topology.Replication{{Host: "db1", Port: 3306, SourceServerID: 3, Received: forked.CurrentPos}}
		other.Name, other.Address, other.ServerID = "s4", "db4:3306", 4
		other.Replication[0].Received, other.Replication[0].SourceServerID = logOf(t, tc.received).Position(), tc.sourceID
		servers := []topology.Server{*primary, *forked, *other}
		f := Facts{Servers: servers, Graph: topology.NewGraph(servers)}
		require.Equal(t, tc.lacking, f.Lacking(1, logOf(t, "0-1-37").Position()), name)
		if tc.received == "0-1-37" {
			require.Equal(t, tc.lacking != "", f.isBehind(1, 2), name)
		}
	}
}

func logOf(t *testing.T, text string) gtid.State {
	t.Helper()
	log, err := gtid.ParseState(text)
	require.NoError(t, err)
	return log
}
