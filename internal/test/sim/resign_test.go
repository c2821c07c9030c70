package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFormerLeaderDropsItsAdvice(t *testing.T) {
	t.Parallel()
	c := settledWith(t, 2, nil)
	first := c.leader()
	c.diverge(c.servers[2], c.servers[1])
	c.w.run(c.w.now + time.Minute)
	require.Contains(t, faultCodes(first), "not_joined")
	first.ReleaseLocks(time.Minute)
	c.w.run(c.w.now + time.Minute)
	require.NotContains(t, faultCodes(first), "not_joined", "it no longer checks whether that is true")
	require.Contains(t, faultCodes(c.monitors[1]), "not_joined")
}
