package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// withReplicasCutOff runs a test for each flavor, on a prepared cluster whose replicas receive nothing.
func withReplicasCutOff(t *testing.T, test func(t *testing.T, c *cluster, p *server)) {
	t.Helper()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		t.Run(flavor, func(t *testing.T) {
			c := scripted(t, func(o *Options) {
				if asPrepared(o); flavor == "MySQL" {
					*o = o.onMySQL()
				}
				o.WriteEvery, o.Flashback = time.Hour, true
			})
			c.commitOn(c.servers[0])
			c.net.part("s1", "s2", time.Hour)
			c.net.part("s1", "s3", time.Hour)
			test(t, c, c.servers[0])
		})
	}
}

// loadAsynchronously has an operator turn semi-sync off for some time, and write at the end of it.
func (c *cluster) loadAsynchronously(p *server, lasts time.Duration) *write {
	p.semi.primary, c.check.relaxed = false, true
	c.pass(lasts)
	w := c.commitOn(p)
	p.semi.primary = true
	return w
}

func (c *cluster) requireLoss(t *testing.T, want readiness.Loss) {
	t.Helper()
	for _, m := range c.monitors {
		require.Equal(t, want, m.View().Readiness.Loss, m.name)
	}
}

func TestFailoverWaitsForWhatWasConfirmedWithoutSemiSync(t *testing.T) {
	t.Parallel()
	for _, replaced := range []string{"never", "before it is on", "after the crash"} {
		withReplicasCutOff(t, func(t *testing.T, c *cluster, p *server) {
			w := c.loadAsynchronously(p, 5*time.Second)
			if replaced == "before it is on" {
				c.replaceMonitors()
			}
			c.rest()
			c.requireLoss(t, readiness.LossUnreplicated)
			require.False(t, c.leader().View().Readiness.Ready, replaced)
			if c.crash(p, false, time.Hour); replaced == "after the crash" {
				c.replaceMonitors()
			}
			c.pass(time.Minute)
			require.False(t, c.ran(operation.Failover), replaced)
			require.Contains(t, c.faults(), "unacknowledged_commits s1", replaced)
			require.NotContains(t, c.servers[1].state["unacknowledged"].value, "shut_down")

			c.net.heal()
			p.boot()
			c.pass(2 * time.Minute)
			c.whole(t, w)
			c.requireLoss(t, readiness.LossNone)
			require.Equal(t, "{}", c.servers[1].state["unacknowledged"].value)
		})
	}
}

func TestUnseenAsynchronousCommitWithdrawsTheClaim(t *testing.T) {
	t.Parallel()
	withReplicasCutOff(t, func(t *testing.T, c *cluster, p *server) {
		c.pass(300 * time.Millisecond) // between two probes
		w := c.loadAsynchronously(p, 0)
		c.rest()
		c.requireLoss(t, readiness.LossUnreplicated)
		c.crash(p, false, time.Hour)
		c.replaceMonitors()
		c.pass(time.Minute)
		require.True(t, c.ran(operation.Failover))
		require.NotContains(t, c.servers[1].state["deposed s1"].value, "lossless")
		c.net.heal()
		p.boot()
		c.pass(time.Minute)
		require.True(t, w.acked && p.keeps(w))
	})
}

func TestWaitingCommitLeavesTheClaim(t *testing.T) {
	t.Parallel()
	withReplicasCutOff(t, func(t *testing.T, c *cluster, p *server) {
		p.semi.primary = false
		c.pass(5 * time.Second)
		p.semi.primary = true
		require.False(t, c.commitOn(p).acked)
		c.rest()
		c.requireLoss(t, readiness.LossNone)
		c.replaceMonitors()
		c.rest()
		c.requireLoss(t, readiness.LossNone)
		c.crash(p, false, time.Hour)
		c.pass(time.Minute)
		require.Contains(t, c.servers[1].state["deposed s1"].value, `"lossless":true`)
	})
}

func TestCommitsBeforeReadOnlyAreFound(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "semi-sync was off between two probes", func(t *testing.T, c *cluster) {
		p := c.servers[0]
		c.pass(300 * time.Millisecond)
		c.net.part("s1", "s2", time.Hour)
		c.net.part("s1", "s3", time.Hour)
		w := c.loadAsynchronously(p, 0)
		p.stopWrites(time.Hour)
		c.pass(30 * time.Second)
		c.crash(p, false, time.Minute)
		c.pass(time.Minute)
		require.False(t, c.rowHas("deposed s1", `"lossless":true`))
		c.net.heal()
		c.pass(2 * time.Minute)
		require.True(t, w.acked && p.keeps(w))
	})
}
