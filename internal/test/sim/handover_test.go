package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// withoutSecond returns a cluster in which only m2 has auto_failover, after m1 has settled while m2 was down.
func withoutSecond(t *testing.T, seed uint64) *cluster {
	t.Helper()
	c := calm(seed, func(o *Options) { o.Chain, o.Layout.Manual = false, []int{0, 2} })
	t.Cleanup(c.end)
	c.w.run(101 * time.Millisecond)
	c.kill(c.monitors[1], false)
	c.w.run(settledIn(c.opt) + c.opt.Interval*time.Duration(seed%7)/7)
	require.Same(t, c.monitors[0], c.leader())
	require.Equal(t, monitor.HolderCannotFailOver, c.monitors[2].View().Holder)
	return c
}

func TestHandoverKeepsThePrimaryAdvertised(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for seed := uint64(1); seed <= steadyRuns; seed++ {
		c := withoutSecond(t, seed)
		c.start(1)
		follows, leads := false, false
		for end := c.w.now + 2*settledIn(c.opt); c.w.now < end; {
			c.w.run(c.w.now + time.Millisecond)
			for i, m := range c.monitors {
				_, _, ok := m.Primary()
				if follows = follows || ok && i == 1; !ok && (i != 1 || follows) {
					require.Failf(t, "write gap", "seed %d, %s at %v: %s", seed, m.name, c.w.now, m.View().Reason)
				}
			}
			if was := leads; c.leader() == c.monitors[1] {
				leads = true
			} else if was {
				require.Failf(t, "the majority moved again", "seed %d", seed)
			}
		}
		require.Nil(t, c.w.failed, "seed %d", seed)
		require.True(t, leads, "seed %d", seed)
		require.Equal(t, monitor.HolderCanFailOver, c.monitors[0].View().Holder)
	}
}

func TestHandoverAfterThePrimaryHasDied(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 10; seed++ {
		c := withoutSecond(t, seed)
		c.servers[0].crash("crash")
		c.start(1)
		c.w.run(c.w.now + 3*settledIn(c.opt))
		require.NotSame(t, c.servers[0], c.check.published, "seed %d", seed)
		c.offered(t, c.check.published, "after the failover")
	}
}

func TestNoHandoverToAMonitorThatCannotReachThePrimary(t *testing.T) {
	t.Parallel()
	c := withoutSecond(t, 1)
	c.net.part("m2", "s1", time.Hour)
	c.start(1)
	until(t, c, 5*time.Minute, 100*time.Millisecond, func() bool { return c.leader() != c.monitors[0] })
	require.Same(t, c.monitors[0], c.leader())
}
