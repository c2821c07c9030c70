package checks

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestSkippedCheckIsUnknown(t *testing.T) {
	t.Parallel()
	h := health{}.After(unanswered(allowance.ErrUsedUp))
	require.Error(t, h.Problem())
	require.Zero(t, h.Retry(time.Minute), "it queues again at once")

	w := Writes{failures: 1}
	w.record(&env.Env{}, &topology.Server{}, probeResult{err: allowance.ErrUsedUp})
	require.Equal(t, 1, w.failures)
}
