package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestTwoMonitorsAgree(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	a := start(t, configOf(c, func(c *monitor.Config) { c.Name = "a" }))
	until(t, a, 5*time.Second, "a offers s1", offers("s1"))
	b := start(t, configOf(c, func(c *monitor.Config) { c.Name = "b" }))
	v := until(t, b, 5*time.Second, "b follows", allOf(offers("s1"), noFaults))
	require.Equal(suite.Safety(t), election.Secondary, v.Monitor.Role)
	v = until(t, a, 10*time.Second, "a settles", allOf(settled, holdsVotes(3), replicates("s2", "s1")))
	require.Equal(t, []string{"Primary", "Running"}, v.Servers[0].State)
	require.Equal(t, []string{"Replica", "Read-only", "Running"}, v.Servers[1].State)

	a.stop()
	require.Nil(suite.Safety(t), a.View().Primary)
	// Whether b names the primary throughout depends on the clock: see TestStopLeavesNoGap in the simulation.
	until(t, b, 2*time.Second, "b takes over", func(v monitor.View) bool { return v.Monitor.PrimaryLockHeld && offers("s1")(v) })
}
