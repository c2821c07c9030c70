package planning

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestReplicaThatRefusesIsNoAcknowledger(t *testing.T) {
	t.Parallel()
	for cause, refuses := range map[string]change{
		"s3 cannot open its relay log": func(s *topology.Server) { s.Replication[0].RelayLogUnopened = true },
		"s3 says no": func(s *topology.Server) {
			s.Faults = []topology.Fault{{Code: report.CodeRejoinFailed, Text: "s3 says no"}}
		},
	} {
		s3 := replica(3, 1, acknowledges, threads("No", "No"), refuses)
		running := cluster(server(1, strong), replica(2, 1, acknowledges), s3)
		failed := cluster(server(1, down, strong), replica(2, 1, lost, acknowledges), s3)
		failed.PrimaryDead = true
		async := policy()
		async.NoAcknowledger = operation.NoAcknowledgerAsync

		f := ForecastFailover(Sight{Cluster: running, Policy: policy()})
		require.Equal(t, "s2", f.Successor, cause)
		require.Len(t, f.Obstacles, 1, cause)
		require.Equal(t, "commits on s2 would hang if it were promoted, because "+cause, f.Obstacles[0].Text)

		plan, err := PlanFailover(failed, policy(), Request{Automatic: true})
		require.NoError(t, err, "a prediction refuses no failover: %s", cause)
		require.Equal(t, "s2", plan.To, cause)
		require.Empty(t, plan.warning, cause)

		f = ForecastFailover(Sight{Cluster: running, Policy: async})
		require.Empty(t, f.Obstacles, cause)
		require.True(t, f.Asynchronous, cause)
		plan, err = PlanFailover(failed, async, Request{Automatic: true})
		require.NoError(t, err, cause)
		require.Contains(t, plan.warning, "semi-sync is off on s2", cause)

		spare := cluster(append(slices.Clone(failed.Servers), replica(4, 1, lost, func(s *topology.Server) { s.SemiSync.Known = true }))...)
		a := newPlanner(spare, async).acknowledgers(1)
		require.Equal(t, acknowledgers{chosen: []int{3}, enlist: []int{3}}, a, "s4 takes its place: %s", cause)
	}
}
