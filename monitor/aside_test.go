package monitor

import (
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestPrimaryThatStoodStillIsWaitedFor: its replicas hear it again before this monitor does, which keeps its
// locks for as long as it takes to connect.
func TestPrimaryThatStoodStillIsWaitedFor(t *testing.T) {
	t.Parallel()
	st := snapshottest.New(election.Primary)
	m := &Monitor{publisher: advertising("s1"), env: snapshottest.Env(), store: store.New(snapshottest.Env()), ops: newOperations(), log: zerolog.Nop(), clock: newRealClock()}
	m.ops.verdict = operation.Verdict{Failed: true, Alive: true, Since: time.Second}
	st.Now = time.Hour
	m.stepAside(st)
	require.Zero(t, m.aside.next, "they have just heard it")
	st.Now += 2 * (st.Timing.Interval + st.Timing.Timeout)
	m.stepAside(st)
	require.NotZero(t, m.aside.next)
	m.ops.verdict.Alive = false
	m.stepAside(st)
	require.Zero(t, m.aside.alive)
}
