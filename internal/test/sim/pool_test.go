package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// withFullPools runs a test on installed clusters of both flavors, whose clients have one connection each.
func withFullPools(t *testing.T, servers int, test func(t *testing.T, c *cluster, p *server)) {
	t.Helper()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		t.Run(fmt.Sprint(flavor, " with ", servers), func(t *testing.T) {
			c := scripted(t, func(o *Options) {
				if asPrepared(o); flavor == "MySQL" {
					*o = o.onMySQL()
				}
				*o = o.installed()
				o.Servers, o.Pool = servers, 1
			})
			test(t, c, c.servers[0])
			require.Nil(t, c.w.failed)
		})
	}
}

func (c *cluster) requireCommits(t *testing.T) {
	t.Helper()
	before := c.stats.Acked
	c.pass(10 * time.Second)
	require.Greater(t, c.stats.Acked, before+10, "commits do not end")
}

func TestFullPoolsAreReleased(t *testing.T) {
	t.Parallel()
	withFullPools(t, 3, func(t *testing.T, c *cluster, p *server) {
		for _, seconds := range []time.Duration{3, 3, 6, 9, 12, 3} {
			c.loseAcks(p, seconds*time.Second)
			c.pass((seconds + 10) * time.Second)
			c.requireCommits(t)
		}
		c.kept(t, p)
		require.Equal(t, monitor.HealthOK, c.leader().View().Health)
	})
}

func TestPrimaryWhoseCommitsCannotBeReleasedIsReplaced(t *testing.T) {
	t.Parallel()
	withFullPools(t, 3, func(t *testing.T, c *cluster, p *server) {
		c.loseAcks(p, time.Minute)
		c.pass(45 * time.Second)
		require.NotEqual(t, p.name, c.primary().name)
		c.requireCommits(t)
		c.pass(2 * time.Minute)
		require.True(t, p.follows(c.primary()))
	})
}

// A successor would have no acknowledger, so the primary stays, and the first attempts are spent before the fault ends.
func TestReleasesResumeIfThePrimaryStays(t *testing.T) {
	t.Parallel()
	withFullPools(t, 2, func(t *testing.T, c *cluster, p *server) {
		c.loseAcks(p, 40*time.Second)
		c.pass(50 * time.Second)
		c.requireCommits(t)
		c.kept(t, p)
	})
}

func TestPrimaryThatMayNotBeReplacedKeepsItsReaders(t *testing.T) {
	t.Parallel()
	withFullPools(t, 3, func(t *testing.T, c *cluster, p *server) {
		c.ask(monitor.Command{Action: monitor.ActPause})
		c.loseAcks(p, 50*time.Second)
		c.pass(45 * time.Second)
		c.kept(t, p)
		require.Contains(t, fmt.Sprint(c.leader().View().Faults), "commits_wait")
		c.pass(15 * time.Second)
		c.requireCommits(t)
	})
}
