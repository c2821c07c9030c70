package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// settledWith returns a settled cluster of three servers with a state table, whose monitors are configured by a test.
func settledWith(t *testing.T, monitors int, configure func(*instance, *monitor.Config) []monitor.Option) *cluster {
	t.Helper()
	c := calm(1, func(o *Options) {
		o.Servers, o.Monitors, o.Interval, o.Timeout = 3, monitors, time.Second, time.Second
		o.State, o.ReadOnly, o.Chain, o.FenceMinority, o.Block = true, true, false, false, 0
	})
	t.Cleanup(c.end)
	c.configure = configure
	c.w.run(settledIn(c.opt))
	require.Same(t, c.monitors[0], c.leader())
	return c
}

func TestRateLimitAlsoHoldsBackTheFenceCommand(t *testing.T) {
	t.Parallel()
	brake := &monitor.Brake{}
	brake.Set(1, 24*time.Hour)
	hang := func(name string) *cluster {
		c := settledWith(t, 1, func(m *instance, cfg *monitor.Config) []monitor.Option {
			cfg.Cluster, cfg.Policy.StateSchema, m.c.opt.State, m.c.opt.FenceOften = name, "-", false, 100
			return []monitor.Option{monitor.WithBrake(brake), monitor.WithFencer(m.fence)}
		})
		c.servers[0].freeze(time.Hour)
		c.w.run(c.w.now + time.Minute)
		return c
	}
	require.Equal(t, 1, hang("first").stats.Fenced)
	second := hang("second")
	require.Zero(t, second.stats.Fenced)
	require.Contains(t, second.leader().View().Operations.Pending, "max_failovers is 1")
}

func TestNoFencingWithoutASuccessor(t *testing.T) {
	t.Parallel()
	c := settledWith(t, 1, func(m *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Servers[1].Promotion, cfg.Servers[2].Promotion, m.c.opt.FenceOften = "must_not", "must_not", 100
		return []monitor.Option{monitor.WithFencer(m.fence)}
	})
	c.servers[0].freeze(c.w.now + time.Minute)
	c.w.run(c.w.now + 2*time.Minute)
	require.Zero(t, c.stats.Fenced)
	c.kept(t, c.servers[0])
}

func TestForecastWaitsForTheFenceCommandAsTheDetectorDoes(t *testing.T) {
	t.Parallel()
	c := settledWith(t, 1, func(m *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.SilentPrimaryDelay = 0
		return []monitor.Option{monitor.WithFencer(m.fence)}
	})
	v := c.leader().View()
	timing := v.Monitor.Timing
	require.GreaterOrEqual(t, v.Readiness.HangOutageMS, timing.WaitTimeoutMS+timing.NoticeMS, "%+v %+v", v.Readiness, timing)
}
