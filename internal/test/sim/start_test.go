package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

// The tests in this file check how monitors gain and lose the majority, and what a new monitor makes of a cluster.

func TestTenMonitorsStartAtOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		c := calm(seed+1, func(o *Options) { o.Monitors = 10 })
		c.pass(time.Second)
		for _, m := range c.monitors {
			c.kill(m, false)
		}
		c.pass(time.Second)
		for i := range c.monitors {
			c.start(i)
		}
		var first *instance
		until(t, c, settledIn(c.opt), 20*time.Millisecond, func() bool {
			for _, m := range c.monitors {
				if role, _ := m.Role(); role != election.Secondary && first == nil {
					first = m
				} else if first != nil {
					require.Equal(t, m == first, role != election.Secondary, "seed %d: %s", c.seed, m.name)
				}
			}
			return false
		})
		require.Same(t, first, c.leader(), "seed %d", c.seed)
		c.kept(t, c.servers[0])
		c.end()
	}
}

func TestMonitorWithoutAMajorityKeepsNoLock(t *testing.T) {
	t.Parallel()
	c := settledWith(t, 1, nil)
	m := c.leader()
	c.cutOff(m, time.Hour, "s2", "s3")
	until(t, c, time.Minute, 10*time.Millisecond, func() bool { return !m.View().Monitor.Primary })
	require.False(t, namesPrimary(m))

	c.pass(c.opt.Interval + c.opt.Timeout)
	require.Contains(t, m.View().Monitor.Reason, "no majority: ")
	until(t, c, time.Minute, 10*time.Millisecond, func() bool {
		require.Nil(t, c.servers[0].locks[serverLock])
		require.Nil(t, c.servers[0].locks[primaryLock])
		require.False(t, namesPrimary(m))
		return false
	})
	c.net.heal()
	c.rest()
	c.kept(t, c.servers[0])
}

func TestSecondaryLeavesTheLockOfARestartedServer(t *testing.T) {
	t.Parallel()
	eachSettled(t, func(c *cluster, leader *instance) {
		restarted := c.servers[2]
		c.crash(restarted, false, time.Second)
		until(t, c, settledIn(c.opt), 10*time.Millisecond, func() bool {
			holder := restarted.locks[serverLock]
			require.True(t, holder == nil || holder.owner == leader.name, "seed %d", c.seed)
			require.Same(t, leader, c.leader(), "seed %d", c.seed)
			return false
		})
		require.NotNil(t, restarted.locks[serverLock], "seed %d", c.seed)
	})
}

func TestNewMonitorReplacesAPrimaryThatItNeverSaw(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.SemiSync, o.State = false, false })
	old := c.servers[0]
	c.crash(old, false, time.Hour)
	c.replaceMonitors()
	c.pass(c.opt.timing().StaleAfter() - roundTrips)
	c.waits(t) // the locks of an earlier monitor may still be followed
	c.rest()
	c.offered(t, c.servers[1], "after the failover")
}

func TestNewMonitorChoosesNeitherOfTwoWritableServers(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) {
		o.Servers, o.SemiSync, o.State, o.Apart, o.WriteEvery = 2, false, false, true, 24*time.Hour
	})
	s1, s2 := c.servers[0], c.servers[1]
	s2.forget(s2.links[0])
	s2.readOnly, s2.opened = false, true
	c.replaceMonitors()
	c.rest()
	require.Regexp(t, "2 writable servers.*s1, s2", c.leader().View().Reason)
	require.False(t, slices.ContainsFunc(c.monitors, namesPrimary))
	require.False(t, slices.ContainsFunc(c.servers, func(s *server) bool { return s.locks[primaryLock] != nil }))

	s1.readOnly, s1.sealedAt = true, c.w.now
	c.rest()
	c.offered(t, s2, "it is the only writable server")
}
