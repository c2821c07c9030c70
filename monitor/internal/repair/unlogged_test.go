package repair

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
)

func TestWitnessNeedsNoUnloggedRows(t *testing.T) {
	t.Parallel()
	s := snapshottest.New(election.Primary)
	s.Servers[0].Unlogged = []string{"the rows of noon"}
	s.Servers[1].Maintenance = true
	s.Servers[2].Maintenance, s.Servers[2].Replication = true, nil
	faults := unloggedFaults(&Input{Snapshot: s})
	require.Len(t, faults, 1)
	require.Equal(t, "s2", faults[0].Server)
}
