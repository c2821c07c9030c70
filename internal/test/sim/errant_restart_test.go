package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestPrimaryRestartsBesideAnErrantReplica(t *testing.T) {
	t.Parallel()
	for name, openFor := range map[string]time.Duration{"an errant write": 0, "the replica was opened meanwhile": 5 * time.Second} {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			p, replica := c.servers[0], c.servers[2]
			c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
			c.crash(p, false, time.Minute)
			c.pass(10 * time.Second)
			replica.readOnly, replica.opened = false, true
			c.commitOn(replica)
			if openFor > 0 {
				c.pass(openFor)
			}
			replica.readOnly = true
			c.replaceMonitors()
			c.pass(90 * time.Second)
			c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
			c.pass(30 * time.Second)
			require.Equal(t, openFor > 0, p.readOnly, c.leader().View().Diagnoses)
		})
	}
}
