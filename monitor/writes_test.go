package monitor

import (
	"fmt"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestWriteProbeOfTheProcessBefore: storage that hung says nothing of a server that was
// started again since, which may be read-only, so that nothing can be written to it.
func TestWriteProbeOfTheProcessBefore(t *testing.T) {
	for _, c := range []struct {
		started time.Duration
		want    topology.Evidence
	}{
		{100 * time.Second, topology.WriteFailed},
		{101 * time.Second, topology.WriteFailed}, // whole seconds, rounded differently
		{110 * time.Second, topology.Answered},
	} {
		m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env()), writes: writes{server: "s1", failures: writeFailures, started: 100 * time.Second}}
		servers := []topology.Server{{Settings: topology.Settings{Name: "s1"}, Evidence: topology.Answered, StartedAt: c.started}}
		for range 2 {
			m.stalled(servers)
			require.Equal(t, c.want, servers[0].Evidence, "%v", c.started)
		}
	}
}

// TestWriteProbeThatIsNotLetIn: that is a fault of the monitor's account, not of the table.
func TestWriteProbeThatIsNotLetIn(t *testing.T) {
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env()), log: zerolog.Nop()}
	expired := &mysql.MySQLError{Number: 1862, Message: "Your password has expired"}
	m.probed(topology.Server{}, expired)
	require.Len(t, m.writeProbeFault(), 1)
	m.probed(topology.Server{}, fmt.Errorf("connect: %w: %w", backend.ErrShut, expired))
	require.Empty(t, m.writeProbeFault())
}

// TestCommitsThatWaitForALogin: the primary has not failed where its replicas are about to get the
// password with which it lets them in.
func TestCommitsThatWaitForALogin(t *testing.T) {
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env()), ops: newOperations(), logins: logins{accepted: map[string]bool{"s1": true}, refusals: map[string]int{}}}
	m.env.Policy.AutoRejoin = true
	st := newStage(election.Primary)
	require.False(t, m.awaitsReplica(st.Servers, 0))
	for i := range st.Servers[1:] {
		st.Servers[i+1].Replication[0].IO, st.Servers[i+1].Replication[0].IOErrno = "Connecting", 1045
	}
	require.True(t, m.awaitsReplica(st.Servers, 0))
	m.logins.refusals["s1"] = 1
	require.False(t, m.awaitsReplica(st.Servers, 0), "they cannot get it")
}
