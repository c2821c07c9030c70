package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// followedCluster has settled with default timing, and its monitors probe at different moments of the interval.
func followedCluster(t *testing.T, seed uint64, delay time.Duration) *cluster {
	t.Helper()
	c := calm(seed, func(o *Options) {
		o.Interval, o.Timeout, o.Chain, o.ReadOnly = 2*time.Second, 3*time.Second, false, true
	})
	t.Cleanup(c.end)
	c.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.SilentPrimaryDelay = delay
		return nil
	}
	r := generator(seed, "phase")
	phase := func() time.Duration { return time.Duration(r.Int64N(int64(c.opt.Interval))) }
	c.w.run(settledIn(c.opt))
	for _, m := range c.monitors {
		if m != c.leader() {
			c.freeze(m, c.opt.Interval+phase())
		}
	}
	c.w.run(c.w.now + settledIn(c.opt) + phase())
	return c
}

func TestSecondariesFollowAPromotionAtOnce(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	freeze := func(c *cluster) { c.check.published.freeze(c.w.now + time.Hour) }
	for name, tc := range map[string]struct {
		delay time.Duration
		event func(*cluster)
	}{
		"crash":      {0, func(c *cluster) { c.check.published.crash("crash") }},
		"freeze":     {0, freeze},
		"revocation": {3 * time.Second, freeze},
		"switchover": {0, func(c *cluster) { c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover}) }},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := uint64(1); seed <= steadyRuns; seed++ {
				c := followedCluster(t, seed, tc.delay)
				old, leader := c.check.published, c.leader()
				tc.event(c)
				until(t, c, time.Minute, 5*time.Millisecond, func() bool {
					p, _, ok := leader.Primary()
					return ok && p.Name != old.name
				})
				c.w.run(c.w.now + 250*time.Millisecond)
				require.NotEqual(t, old.name, c.check.published.name, "seed %d", seed)
				c.offered(t, c.check.published, "250 ms after the primary monitor")
			}
		})
	}
}

func TestIdleSecondariesProbeOncePerInterval(t *testing.T) {
	t.Parallel()
	c := followedCluster(t, 1, 0)
	c.check.published.crash("crash")
	c.w.run(c.w.now + 10*time.Second)
	for _, m := range c.monitors {
		if before := m.View().Tick; m != c.leader() {
			c.w.run(c.w.now + 20*c.opt.Interval)
			require.InDelta(t, 20, m.View().Tick-before, 1, m.name)
		}
	}
}
