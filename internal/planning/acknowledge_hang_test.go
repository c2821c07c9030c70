package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

// TestStatusReadDuringARepointing: the IO thread of s2 was stopped when its semi-sync status was read.
func TestStatusReadDuringARepointing(t *testing.T) {
	t.Parallel()
	hang := func(variable bool, repointed string) string {
		s := replica(2, 1)
		s.SemiSync = topology.SemiSync{Known: true, ReplicaOn: variable, ReplicaStatus: topology.No}
		lanes := followUpLanes([][]Step{{replicateFrom(repointed, "s1", statement{repoints: true})}})
		return cluster(server(1, strong), s).afterRepointing(lanes).commitsHang("s1")
	}
	require.Empty(t, hang(true, "s2"))
	require.Contains(t, hang(false, "s2"), "commits hang")
	require.Contains(t, hang(true, "s3"), "commits hang", "s2 has not reconnected since its variable was set")
}
