package operation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestAbsentFormerPrimaryHasTheOnlyOtherCopy(t *testing.T) {
	t.Parallel()
	logged := func(text string) func(*topology.Server) {
		return func(s *topology.Server) { s.BinlogState = state(text) }
	}
	plan := func(primary *topology.Server, former string) error {
		logged("0-9-101,0-1-102")(primary)
		_, err := PlanFailover(cluster(*primary, replica(2, 1, lost, acknowledges), server(4, down, logged(former))), policy(), Request{})
		return err
	}
	require.ErrorContains(t, plan(new(server(1, down, strong)), "0-9-101"), "has 0-9-101, which s1 had too and s2 lacks")
	require.NoError(t, plan(new(server(1, down, strong)), "0-1-100"), "the replica has all that it has")
	require.NoError(t, plan(new(server(1, down)), "0-9-101"), "asynchronous replication promises only max_loss")
}

func TestSemiSyncStaysOnForAReplicaOfAFormerPrimary(t *testing.T) {
	t.Parallel()
	for _, rejoins := range []bool{true, false} {
		c := cluster(server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 4, lost, acknowledges), server(4, down))
		c.Former = []string{"s4"}
		p := policy(func(p *Policy) { p.NoAcknowledger, p.AutoRejoin = NoAcknowledgerAsync, rejoins })
		pl := newPlanner(c, p)
		require.Equal(t, !rejoins, pl.goesAsynchronous(pl.acknowledgers(1), 1))
	}
}
