package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestReplicasThatAreNotSeen: a monitor that is cut off from the replicas does not say that none
// is there, where the primary counts some.
func TestReplicasThatAreNotSeen(t *testing.T) {
	t.Parallel()
	wait := []FaultView{{Code: topology.CodeCommitsWait, Server: "s1"}}
	status := func(clients string) *sqlrows.Table {
		var rows [][]*string
		for _, r := range [][2]string{{"Rpl_semi_sync_master_clients", clients}, {"Rpl_semi_sync_master_wait_sessions", "0"}, {"Rpl_semi_sync_master_yes_tx", "7"}} {
			rows = append(rows, []*string{&r[0], &r[1]})
		}
		return &sqlrows.Table{Columns: []string{"Variable_name", "Value"}, Rows: rows}
	}
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env())}
	require.Len(t, m.acksFaults(wait), 1, "nothing is known")
	m.acks.seen(status("0"))
	require.Len(t, m.acksFaults(wait), 1)
	m.acks.seen(status("2"))
	require.Empty(t, m.acksFaults(wait))
	require.False(t, m.acks.stuck)
}
