package evidence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestOnlyAnOlderCopyShowsAReusedGTID(t *testing.T) {
	t.Parallel()
	id := gtid.GTID{Server: 1, Seq: 81}
	primary := Logged{ID: id, Began: 100}
	require.True(t, primary.Reuses(Logged{ID: id, Began: 99}))
	for name, replica := range map[string]Logged{
		"a true copy":     {ID: id, Began: 100},
		"a filtered copy": {ID: id, Began: 101},
		"another GTID":    {ID: gtid.GTID{Server: 2, Seq: 81}, Began: 99},
		"no timestamp":    {ID: id},
		"not found":       {},
	} {
		require.False(t, primary.Reuses(replica), name)
	}
}

func TestBinaryLogsAreComparedOnlyIfCommitsCanBeLost(t *testing.T) {
	t.Parallel()
	for d, want := range map[topology.Durability]bool{
		{SyncBinlog: topology.No, FlushLog: topology.FlushAtCommit, Truncates: topology.No}:    true,
		{SyncBinlog: topology.Yes, FlushLog: topology.FlushAtPrepare, Truncates: topology.Yes}: true,
		{SyncBinlog: topology.Yes, FlushLog: topology.FlushAtPrepare, Truncates: topology.No}:  false,
		{SyncBinlog: topology.Yes, FlushLog: topology.FlushAtCommit, Truncates: topology.Yes}:  false,
	} {
		var s topology.Server
		s.Flavor, s.Durability = topology.MariaDB, d
		require.Equal(t, want, MayReuseGTIDs(&s), "%+v", d)
	}
}
