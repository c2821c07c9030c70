package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// besideAnotherTool returns a settled cluster whose monitors do not rejoin servers.
func besideAnotherTool(t *testing.T, seed uint64, autoFailover bool) *cluster {
	t.Helper()
	c := calm(seed, func(o *Options) { o.Chain, o.SemiSync, o.FenceMinority = false, false, false })
	t.Cleanup(c.end)
	c.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.AutoFailover, cfg.Policy.AutoRejoin, cfg.Policy.EnforceReadOnly = autoFailover, false, false
		return nil
	}
	c.w.run(settledIn(c.opt))
	c.offered(t, c.servers[0], "at first")
	return c
}

// promoteByHand makes s2 the primary of some servers, without regard to the locks.
func promoteByHand(t *testing.T, c *cluster, followers []*server) {
	t.Helper()
	run := func(s *server, sql string) {
		s.run(&session{owner: "tool", user: "root", alive: true}, sql, func(a answer) { require.NoError(t, a.err) })
	}
	channel := func(s *server) string { return "'" + s.links[0].name + "'" }
	s2 := c.servers[1]
	run(s2, "STOP SLAVE "+channel(s2)+";RESET SLAVE "+channel(s2)+" ALL")
	s2.readOnly = false
	for _, s := range followers {
		run(s, "STOP SLAVE "+channel(s)+";CHANGE MASTER "+channel(s)+" TO MASTER_HOST='s2', MASTER_PORT=3306, MASTER_USE_GTID=slave_pos;"+
			"START SLAVE "+channel(s))
	}
}

// cutOffPrimary leaves s1 running and writable, and reachable for all monitors but the primary one. s2 is the last to lose it.
func cutOffPrimary(c *cluster) {
	for _, s := range c.servers[2:] {
		c.net.part("s1", s.name, time.Hour)
	}
	c.w.run(c.w.now + time.Second)
	c.net.part("s1", "s2", time.Hour)
	c.net.part("s1", c.leader().name, time.Hour)
	c.w.run(c.w.now + c.opt.Interval + c.opt.Timeout)
}

func TestAdoptionWaitsForTheOldLocks(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 20; seed++ {
		c := besideAnotherTool(t, seed, seed%2 == 0)
		leader, s1, s2 := c.leader(), c.servers[0], c.servers[1]
		cutOffPrimary(c)
		promoteByHand(t, c, c.servers[2:])
		until(t, c, c.opt.timing().StaleAfter()+c.opt.timing().Notice, 10*time.Millisecond, s2.publishes)
		require.True(t, s2.publishes(), "seed %d: %s", seed, leader.View().Reason)
		require.False(t, s1.publishes(), "seed %d", seed)
		c.net.heal()
		c.w.run(c.w.now + settledIn(c.opt))
		c.offered(t, s2, "after the old primary has returned writable")
	}
}

func TestAdoptionNeedsAllLiveReplicas(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 6; seed++ {
		c := besideAnotherTool(t, seed, false)
		cutOffPrimary(c)
		promoteByHand(t, c, c.servers[3:])
		until(t, c, 3*settledIn(c.opt), 100*time.Millisecond, c.servers[1].publishes)
		require.False(t, c.servers[1].publishes(), "seed %d", seed)
	}
}

// No failover is on record, and the waiting commits keep SET GLOBAL read_only=1 from ending.
func TestPrimaryThatAnotherToolHasReplacedIsHealed(t *testing.T) {
	t.Parallel()
	for _, semiSync := range []bool{true, false} {
		c := installedCluster(t, "MariaDB")
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		cutOffAmidWrites(c)
		c.pass(5 * time.Second)
		promoteByHand(t, c, c.servers[2:])
		c.servers[1].semi.primary = semiSync
		c.rest()
		c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
		c.net.heal()
		c.pass(interruptionLasts)
		c.starAround(t, c.servers[1])
	}
}
