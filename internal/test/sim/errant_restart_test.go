package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// writeOnReplica opens a replica for one write, between two probes.
func (c *cluster) writeOnReplica(s *server) {
	s.readOnly, s.opened = false, true
	c.commitOn(s)
	s.readOnly = true
}

func TestPrimaryRestartsBesideAnErrantReplica(t *testing.T) {
	t.Parallel()
	for name, openedMeanwhile := range map[string]bool{"an errant write": false, "the replica was opened meanwhile": true} {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			c.opt.WriteEvery, c.opt.WriteProbe = 1000*time.Hour, false // the next write would stop an errant MariaDB replica
			c.replaceMonitors()
			c.rest()
			c.command(c.leader(), switchoverTo("s2"))
			c.rest()
			p, replica := c.servers[1], c.servers[0]
			c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
			c.writeOnReplica(replica)
			c.pass(10 * time.Second)
			c.crash(p, false, time.Minute)
			c.pass(10 * time.Second)
			if openedMeanwhile {
				c.writeOnReplica(replica)
			}
			c.replaceMonitors()
			c.pass(90 * time.Second)
			c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
			c.pass(30 * time.Second)
			require.Equal(t, openedMeanwhile, p.readOnly, c.leader().View().Diagnoses)
		})
	}
}
