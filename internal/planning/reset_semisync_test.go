package planning

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// An interrupted reset has turned semi-sync off on s1, so only the record has the settings.
func TestRepeatedResetRestoresSemiSyncIfAReplicaAcknowledges(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		replica  topology.Server
		restored bool
	}{
		"acknowledges": {replica(2, 1, acknowledges), true},
		"asynchronous": {replica(2, 1), false},
		"down":         {replica(2, 1, acknowledges, down), false},
	} {
		c := cluster(server(1, readOnly), x.replica)
		c.SemiSync = server(1, strong).SemiSync
		plan := printed(t, c, policy(), Request{Kind: operation.ResetReplication, Force: true})
		require.Contains(t, plan, "s1: set writable", name)
		require.Equal(t, x.restored, strings.Contains(plan, "rpl_semi_sync_master_enabled=1"), name)
	}
}
