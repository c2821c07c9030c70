package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func (c *cluster) secondaries() []*instance {
	return slices.DeleteFunc(slices.Clone(c.monitors), func(m *instance) bool { return m == nil || m.gone || m == c.leader() })
}

// atEachPhase begins a test at several points between two periodic queries.
func atEachPhase(t *testing.T, test func(*testing.T, *cluster)) {
	t.Helper()
	for phase := time.Duration(0); phase < 10*time.Second; phase += 3 * time.Second {
		onBothFlavors(t, phase.String(), func(t *testing.T, c *cluster) {
			c.pass(phase)
			test(t, c)
		})
	}
}

func TestSecondaryKnowsOfAPauseWhenThePrimaryFails(t *testing.T) {
	t.Parallel()
	atEachPhase(t, func(t *testing.T, c *cluster) {
		m := c.secondaries()[0]
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.crash(c.servers[0], false, time.Hour)
		c.runUntil(t, "an outage", func() bool { return m.View().Outage != nil })
		require.NotEmpty(t, m.View().Operations.Paused)
	})
}

func TestSecondaryDropsAnAcknowledgedFailover(t *testing.T) {
	t.Parallel()
	atEachPhase(t, func(t *testing.T, c *cluster) {
		c.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
			cfg.Policy.FailoverBlock = time.Hour
			return nil
		}
		c.replaceMonitors()
		c.rest()
		c.crash(c.servers[0], false, time.Hour)
		c.rest()
		m := c.secondaries()[0]
		require.NotEmpty(t, m.View().Operations.Blocked)
		c.mustAccept(t, monitor.Command{Action: monitor.ActAcknowledge})
		c.crash(c.primary(), false, time.Hour)
		c.runUntil(t, "an outage", func() bool { return m.View().Outage != nil })
		require.Empty(t, m.View().Operations.Blocked)
		require.NotContains(t, fmt.Sprint(m.View().WithReport().Diagnoses), "lockstepctl ack")
	})
}

func TestSecondaryFollowsAPauseWithTheReport(t *testing.T) {
	t.Parallel()
	atEachPhase(t, func(t *testing.T, c *cluster) {
		for _, action := range []monitor.Action{monitor.ActPause, monitor.ActResume} {
			asked := c.w.now
			c.mustAccept(t, monitor.Command{Action: action})
			c.w.run(asked + 6*c.opt.Interval)
			require.Equal(t, action == monitor.ActPause, c.secondaries()[0].View().Operations.Paused != "", action)
		}
	})
}
