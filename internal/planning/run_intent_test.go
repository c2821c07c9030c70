package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestEarlyRepointingIsRecordedAsAStop(t *testing.T) {
	t.Parallel()
	fenced := func(s *topology.Server) { s.Replication[0].IO = "No" }
	for sql, want := range map[string]reconcile.Stops{
		"Yes": {"s2": {""}, "s3": {""}},
		"No":  {"s2": {""}, "receiver s3": nil},
	} {
		stopped := func(s *topology.Server) { s.Replication[0].IO, s.Replication[0].SQL = "No", sql }
		servers := []topology.Server{server(1, silent, strong), replica(2, 1, acknowledges, fenced), replica(3, 1, acknowledges, stopped)}
		plan := newFake(t, servers...).start(policy(), Request{Kind: operation.Failover}).Plan
		require.Equal(t, want, plan.stops(cluster(servers...)), sql)
	}
}

func TestFailoverRecordsOnlyTheReceiverOfAReplicaInMaintenance(t *testing.T) {
	t.Parallel()
	inMaintenance := func(s *topology.Server) { s.Maintenance = true }
	servers := []topology.Server{server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges),
		replica(4, 1, acknowledges, inMaintenance)}
	plan := newFake(t, servers...).start(policy(), Request{Kind: operation.Failover}).Plan
	require.Equal(t, reconcile.Stops{"s2": {""}, "s3": {""}, "receiver s4": nil}, plan.stops(cluster(servers...)))
}
