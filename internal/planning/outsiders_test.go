package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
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
		p := policy(func(p *operation.Policy) { p.NoAcknowledger, p.AutoRejoin = operation.NoAcknowledgerAsync, rejoins })
		pl := newPlanner(c, p)
		require.Equal(t, !rejoins, pl.goesAsynchronous(pl.acknowledgers(1), 1))
	}
}

// Without read_only in its my.cnf, a replica of a former primary is writable after a restart.
func TestSemiSyncStaysOnForAWritableReplicaOfAFormerPrimary(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change  func(*Cluster, *operation.Policy)
		counted bool
	}{
		"restarted":               {func(*Cluster, *operation.Policy) {}, true},
		"primary side on":         {func(c *Cluster, _ *operation.Policy) { c.Servers[2].SemiSync.PrimaryOn = true }, true},
		"written to":              {func(c *Cluster, _ *operation.Policy) { c.Servers[2].BinlogState = state("0-1-100,0-3-101") }, false},
		"itself a former primary": {func(c *Cluster, _ *operation.Policy) { c.Former = append(c.Former, "s3") }, false},
		"read_only unknown":       {func(c *Cluster, _ *operation.Policy) { c.Servers[2].ReadOnly = topology.Unknown }, false},
		"semi-sync stays anyway":  {func(_ *Cluster, p *operation.Policy) { p.NoAcknowledger = operation.NoAcknowledgerWait }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster(server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 4, lost, acknowledges), server(4, down))
			c.Former, c.Servers[2].ReadOnly = []string{"s4"}, topology.No
			p := policy(func(p *operation.Policy) { p.NoAcknowledger, p.AutoRejoin = operation.NoAcknowledgerAsync, true })
			tc.change(&c, &p)
			pl := newPlanner(c, p)
			require.Equal(t, tc.counted, pl.rejoining(1) == 1)
			require.Equal(t, !tc.counted && p.NoAcknowledger == operation.NoAcknowledgerAsync, pl.goesAsynchronous(pl.acknowledgers(1), 1))
		})
	}
}

func TestWritableMySQLReplicaWhoseApplierCanHangIsNotReliedOn(t *testing.T) {
	t.Parallel()
	for _, primarySide := range []bool{true, false} {
		c := cluster(server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 4, lost, acknowledges), server(4, down))
		s := &c.Servers[2]
		s.Flavor, s.ReadOnly, s.SemiSync.PrimaryOn = topology.MySQL, topology.No, primarySide
		pl := newPlanner(c, policy(func(p *operation.Policy) { p.NoAcknowledger = operation.NoAcknowledgerAsync }))
		require.Equal(t, !primarySide, pl.readOnlyForRejoin(2))
	}
}
