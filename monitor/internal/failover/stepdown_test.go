package failover

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestPrimaryThatStoodStillIsWaitedFor: its replicas hear it again before this monitor does, which keeps its
// locks for as long as it takes to connect.
func TestPrimaryThatStoodStillIsWaitedFor(t *testing.T) {
	t.Parallel()
	st := snapshottest.New(election.Primary)
	c := New(snapshottest.Env(), nil, nil, nil)
	c.verdict = operation.Verdict{Failed: true, Alive: true, Since: time.Second}
	st.Now = time.Hour
	require.Zero(t, c.StepDown(st, false), "they have just heard it")
	st.Now += 2 * (st.Timing.Interval + st.Timing.Timeout)
	alive := c.verdict
	c.verdict = operation.Verdict{Failed: true, Revocable: true, RevokeAt: st.Now}
	require.Zero(t, c.StepDown(st, false), "a revocation needs the locks")
	c.verdict = alive
	require.NotZero(t, c.StepDown(st, false))
	c.verdict.Alive = false
	c.StepDown(st, false)
	require.Zero(t, c.stepDown.aliveSince)
}
