package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestReplicasThatMaySlowWrites(t *testing.T) {
	received, err := gtid.ParsePosition("0-1-900")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		change func(*topology.Server, *view.OperationsView)
		counts bool
	}{
		"healthy":            {func(*topology.Server, *view.OperationsView) {}, true},
		"down":               {func(s *topology.Server, _ *view.OperationsView) { s.Evidence = topology.TimedOut }, false},
		"SQL thread stopped": {func(s *topology.Server, _ *view.OperationsView) { s.Replication[0].SQL = "No" }, false},
		"disconnected":       {func(s *topology.Server, _ *view.OperationsView) { s.Replication[0].IO = "Connecting" }, false},
		"backup":             {func(s *topology.Server, _ *view.OperationsView) { s.Activity.Backup = true }, false},
		"blocked":            {func(s *topology.Server, _ *view.OperationsView) { s.Activity.Blocked = true }, false},
		"delayed": {func(_ *topology.Server, f *view.OperationsView) {
			f.Rejected = map[string]string{"s2": "it is delayed"}
		}, false},
		"no failover": {func(_ *topology.Server, f *view.OperationsView) { f.Next = "" }, false},
	} {
		servers := []topology.Server{
			{Name: "s1", Address: "s1:3306",
				Evidence: topology.Answered, EverSeen: true, ServerID: 1},
			{Name: "s2", Address: "s2:3306",
				Evidence: topology.Answered, EverSeen: true, ServerID: 2,
				Replication: []topology.Replication{{Host: "s1", Port: 3306, SourceServerID: 1, IO: "Yes", SQL: "Yes",
					Received: received}}},
		}
		forecast := view.OperationsView{Next: "s3"}
		c.change(&servers[1], &forecast)
		found := applyingSuccessors(servers, topology.NewGraph(servers), 0, forecast)
		require.Equal(t, c.counts, len(found) == 1 && !found[0].Excused && found[0].Backlog == 900, name)
	}
}
