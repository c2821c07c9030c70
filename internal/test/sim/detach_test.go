package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// idleInstalled has four installed servers and no clients, so that a detached replica lacks no transaction.
func idleInstalled(t *testing.T, mysql, enforces bool) *cluster {
	t.Helper()
	o := Options{Servers: 4, Monitors: 2, Lag: 2 * time.Millisecond, NetTimeout: 8 * time.Second, WriteEvery: time.Hour}.afterPrepare()
	if mysql {
		o = o.onMySQL()
	}
	c := newCluster(1, o.installed(), true)
	t.Cleanup(c.end)
	c.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.AutoRejoin, cfg.Policy.AutoFlashback, cfg.Policy.EnforceReadOnly = enforces, enforces, enforces
		return nil
	}
	c.w.run(30 * time.Second)
	c.write(0)
	c.w.run(c.w.now + 3*time.Second)
	return c
}

func TestDetachedReplicaIsNoSuccessor(t *testing.T) {
	t.Parallel()
	crash := func(c *cluster) { c.crash(c.servers[0], false, time.Hour) }
	for _, x := range []struct {
		name     string
		enforces bool
		happens  func(c *cluster)
		want     string
	}{
		{"the primary crashes", false, crash, "s2"},
		{"its monitor crashes too", false, func(c *cluster) {
			c.kill(c.leader(), false)
			crash(c)
		}, "s2"},
		{"all monitors restart", false, func(c *cluster) {
			for i := range c.monitors {
				c.restart(i, time.Second, func(m *instance) { c.kill(m, false) })
			}
			crash(c)
		}, "s2"},
		{"the primary restarts", true, func(c *cluster) { c.crash(c.servers[0], false, 0) }, "s1"},
		{"the primary is set read-only", false, func(c *cluster) { c.servers[0].stopWrites(time.Hour) }, ""},
	} {
		for _, mysql := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/mysql=%t", x.name, mysql), func(t *testing.T) {
				t.Parallel()
				c := idleInstalled(t, mysql, x.enforces)
				c.servers[3].detachForTrial()
				c.w.run(c.w.now + 3*time.Second)
				require.NotNil(t, c.check.trial)
				x.happens(c)
				c.w.run(c.w.now + 40*time.Second)
				p, _, _ := c.leader().Primary()
				c.requireSound(t, p.Name == x.want, "the primary is %q: %s", p.Name, c.leader().View().Reason)
				require.False(t, c.servers[1].keeps(c.check.trial))
			})
		}
	}
}

func TestOperatorMayChooseADetachedReplica(t *testing.T) {
	t.Parallel()
	c := besideAnotherTool(t, 1, false)
	c.opt.WriteEvery = 100 * time.Hour
	c.w.run(c.w.now + 20*time.Second)
	promoteByHand(t, c, c.servers[2:])
	c.servers[1].opened = true
	c.w.run(c.w.now + 10*time.Second)
	c.servers[0].readOnly = true
	c.runUntil(t, "s2 is published", c.servers[1].publishes)
}

// A secondary reads the state table every ten seconds, so the rule is set at each point of that period.
// It also reads the table when it loses the primary, so that happens first.
func TestTakeoverObeysARuleThatItHasJustRead(t *testing.T) {
	t.Parallel()
	for delay := time.Duration(0); delay < 10*time.Second; delay += 2 * time.Second {
		c := idleInstalled(t, false, true)
		c.w.run(c.w.now + delay)
		for _, m := range c.monitors {
			if m != c.leader() {
				c.cutOff(m, time.Hour, "s1")
			}
		}
		c.pass(c.opt.timing().Notice)
		c.command(c.leader(), monitor.Command{Action: monitor.ActPromotion, Server: "s2", Value: "must_not"})
		c.w.run(c.w.now + time.Second)
		c.freeze(c.leader(), time.Hour)
		c.servers[0].freeze(c.w.now + time.Hour)
		c.runUntil(t, "a failover", func() bool { return c.check.published != c.servers[0] })
		require.Equal(t, "s3", c.check.published.name, "after %v", delay)
	}
}
