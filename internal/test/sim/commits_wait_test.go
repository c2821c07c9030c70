package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestLossOfTheLastAcknowledgerIsReportedPromptly(t *testing.T) {
	t.Parallel()
	atEachPhase(t, func(t *testing.T, c *cluster) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.servers[1].types(t, "STOP SLAVE '"+c.servers[1].links[0].name+"'")
		c.rest()
		c.crash(c.servers[2], false, time.Hour)
		c.pass(2*c.opt.Interval + c.opt.Interval/4) // one tick finds the replica down, and the next has the primary's count
		for range 10 {
			for _, m := range c.monitors {
				require.Contains(t, faultCodes(m), "commits_wait", m.name)
			}
			c.pass(c.opt.Interval)
		}
	})
}

func TestUnreachableAcknowledgersAreNoOutage(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "cut off", func(t *testing.T, c *cluster) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.servers[1].types(t, "STOP SLAVE '"+c.servers[1].links[0].name+"'")
		m := c.leader()
		c.cutOff(m, time.Hour, "s3")
		for range 30 {
			c.pass(c.opt.Interval)
			require.NotContains(t, faultCodes(m), "commits_wait")
		}
	})
}
