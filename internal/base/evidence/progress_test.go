package evidence

import (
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
		"the unseen s1 has refused s2":      {"", "0-3-38", sqlcode.MasterFatalErrorReadingBinlog, "0-1-37"},
		"the unseen s1 has served s2":       {"", "0-3-38", 0, ""},
	} {
		logOf := func(text string) gtid.State {
			log, err := gtid.ParseState(text)
			require.NoError(t, err)
			return log
		}
		primary, replica := servingPair(t)
		primary.BinlogState, primary.EverSeen = logOf(tc.primary), tc.primary != ""
		replica.BinlogState = logOf(tc.replica)
		replica.CurrentPos = replica.BinlogState.Position()
		replica.Replication[0].Received, replica.Replication[0].IOErrno = replica.CurrentPos, tc.errno
		servers := []topology.Server{*primary, *replica, {Settings: topology.Settings{Name: "s3"}, ServerID: 3}}
		f := Facts{Servers: servers, Graph: topology.NewGraph(servers)}
		require.Equal(t, tc.lacking, f.Lacking(1, logOf("0-1-37").Position()), name)
	}
}
