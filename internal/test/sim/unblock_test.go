package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// The block belongs to the monitor's connection, which outlives the majority.
func TestCommitsAreReleasedWhenASwitchoverLosesItsMajority(t *testing.T) {
	t.Parallel()
	c := calm(1, func(o *Options) { o.Monitors, o.Chain = 1, false })
	defer c.end()
	c.w.run(settledIn(c.opt))
	m, old := c.leader(), c.check.published
	c.command(m, monitor.Command{Action: monitor.ActSwitchover})
	until(t, c, 10*time.Second, 100*time.Microsecond, func() bool { return old.blocker != nil })
	require.NotNil(t, old.blocker)

	m.ReleaseLocks(time.Hour)
	c.w.run(c.w.now + 2*c.opt.Interval)
	require.Nil(t, c.w.failed)
	require.Nil(t, old.blocker, "commits are still blocked")
}
