package planning

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// The heartbeats of MySQL move a replica's position during the search.
func TestSearchOfMySQLLastsWhileTheFirstCommitWaits(t *testing.T) {
	t.Parallel()
	const uuid = "11111111-1111-1111-1111-111111111111"
	var h search
	ongoing := func(committed, committing string) bool {
		p, r := server(1, executed(uuid, uuid+committed), strong), replica(2, 1, acknowledges)
		r.Replication[0].ReadFile, r.Replication[0].ReadPos = "binlog.000001", 8_000_000
		var err error
		p.Committing, err = gtid.ParseSet(uuid + committing)
		require.NoError(t, err)
		return h.observe(cluster(p, r), 0, time.Minute)
	}
	require.True(t, ongoing(":1-5", ":6"))
	require.True(t, ongoing(":1-5", ":6-7"))
	require.False(t, ongoing(":1-7", ":8"))
}
