package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestParallelAppliersAreAdvised(t *testing.T) {
	notes := func(appliers string, seconds, delay uint64) []string {
		s, r := snapshottest.New(election.Primary), Report{}
		link := &s.Servers[1].Replication[0]
		link.Received, _ = gtid.ParsePosition("0-1-500")
		link.SecondsBehind, link.Seconds, link.Delay = topology.Yes, seconds, delay
		c := Settings{known: map[string]map[string]string{"s2": {"slave_parallel_threads": appliers, "slave_parallel_workers": appliers}}}
		c.adviseParallel(s, &r)
		return r.Notes
	}
	require.Regexp(t, "s2 lags.*slave_parallel_threads = 8", notes("0", 5, 0))
	require.Empty(t, notes("4", 5, 0))
	require.Empty(t, notes("0", 1, 0))
	require.Empty(t, notes("0", 5, 5))
}
