package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
)

// TestCommitsThatWaitForALogin: the primary has not failed where its replicas are about to get the
// password with which it lets them in.
func TestCommitsThatWaitForALogin(t *testing.T) {
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env()), ops: newOperations()}
	m.env.Policy.AutoRejoin = true
	st := snapshottest.New(election.Primary)
	require.False(t, m.awaitsReplica(st.Servers, 0, true))
	for i := range st.Servers[1:] {
		st.Servers[i+1].Replication[0].IO, st.Servers[i+1].Replication[0].IOErrno = "Connecting", 1045
	}
	require.True(t, m.awaitsReplica(st.Servers, 0, true))
	require.False(t, m.awaitsReplica(st.Servers, 0, false), "they cannot get it")
}
