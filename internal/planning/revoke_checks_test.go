package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRevocationIsRefused(t *testing.T) {
	t.Parallel()
	for reason, change := range map[string]func(*operation.Policy, *topology.Server){
		"relay_log is proceed": func(p *operation.Policy, _ *topology.Server) { p.RelayLog = operation.RelayLogProceed },
		"SQL thread of s3":     func(_ *operation.Policy, s *topology.Server) { s.Replication[0].SQL = "No" },
		"s3 cannot follow s2":  func(_ *operation.Policy, s *topology.Server) { maintenance(s) },
	} {
		p, servers := policy(), silentCluster()
		change(&p, &servers[2])
		_, err := PlanFailover(cluster(servers...), p, Request{Kind: operation.Failover, Revoke: true})
		require.ErrorContains(t, err, reason)
	}
}

func TestRevocationWaitsForEveryReplica(t *testing.T) {
	t.Parallel()
	stoppedIO := threads("No", "Yes")
	// s2 is the successor, s3 has been repointed to it, and s4 replicates from s3.
	planned := cluster(server(1, silent, strong), replica(2, 1), replica(3, 1), replica(4, 3))
	check := func(i int, s topology.Server) (bool, string) {
		servers := list(server(1, silent, strong), replica(2, 1, stoppedIO), replica(3, 2), replica(4, 3))
		servers[i] = s
		return revoked(planned, []string{"s3"})(cluster(servers...), start-second)
	}
	ok, why := check(1, replica(2, 1, stoppedIO))
	require.True(t, ok, why)
	for reason, s := range map[string]topology.Server{
		"s2 still receives":      replica(2, 1, lost),
		"s3 has not answered":    replica(3, 2, silent),
		"s4 has not answered":    replica(4, 3, func(s *topology.Server) { s.SentAt = start - 2*second }),
		"s3 has restarted":       replica(3, 2, func(s *topology.Server) { s.StartedAt = start }),
		"s3 is set to replicate": replica(3, 1, stoppedIO),
		"s4 is set to replicate": replica(4, 1, stoppedIO),
	} {
		ok, why := check(planned.Index(s.Name), s)
		require.False(t, ok, reason)
		require.Contains(t, why, reason)
	}
}

func TestRevocationIsCheckedAfterTheLastRepoint(t *testing.T) {
	t.Parallel()
	f := newFake(t, silentCluster()...)
	f.rule(rule{server: "s4", sql: "CHANGE MASTER", times: 1, effect: true, answer: Answer{Known: true},
		before: func() { f.server("s3").StartedAt = f.at }})
	run := f.start(policy(), Request{Kind: operation.Failover, Automatic: true, Revoke: true})
	f.drive(run, nil)
	require.Contains(t, run.Record.Detail, "s3 has restarted")
	require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
}
