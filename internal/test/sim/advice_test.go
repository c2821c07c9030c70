package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// remedies joins the remedies of the primary monitor's faults.
func (c *cluster) remedies() string {
	var all []string
	for _, f := range c.leader().View().Faults {
		all = append(all, f.Remedy)
	}
	return strings.Join(all, "\n")
}

func TestFlashbackIsAdvisedOnlyIfItIsAccepted(t *testing.T) {
	t.Parallel()
	for _, reversible := range []bool{true, false} {
		c, old := irreversiblePrimary(t, "MySQL", func(p *operation.Policy) { p.AutoFlashback = false })
		if reversible {
			old.undoing.obstacle = ""
		}
		c.pass(30 * time.Second)
		require.NotEmpty(t, old.waiting, "the inspection changes nothing")
		require.Equal(t, reversible, strings.Contains(c.remedies(), "lockstepctl flashback s1"), c.remedies())
		require.Contains(t, c.remedies(), "kill the server s1")
	}
}

func TestForcedFailoverIsOfferedOnlyIfItIsAccepted(t *testing.T) {
	t.Parallel()
	c := obstructed(t, "MariaDB", "max_connections", time.Hour)
	require.NotContains(t, c.remedies(), "--force", "it may be a burst")
	c.pass(20 * time.Second)
	require.Contains(t, c.remedies(), "lockstepctl failover --force")
	c.mustRefuse(t, monitor.Command{Action: monitor.ActFailover}, "primary_up", "lockstepctl failover --force")
	c.net.cut("s1", "s2", c.w.now+time.Minute)
	require.True(t, c.commitOn(c.servers[0]).acked)
	c.servers[2].crash("crash")
	c.pass(2 * time.Second)
	c.mustRefuse(t, forcedFailover, "primary_up", "--force overrides no check")
	require.NotContains(t, c.remedies(), "lockstepctl failover")
}
