package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestFailoverWaitsForWhatAShutdownConfirmed(t *testing.T) {
	t.Parallel()
	c, w := withWaitingCommit(t, 3)
	p := c.servers[0]
	refused := func() {
		c.pass(time.Minute)
		require.Same(t, p, c.check.published)
		require.Contains(t, c.faults(), "unacknowledged_commits s1")
	}
	c.pass(3 * time.Second)
	c.shutDown(p, time.Hour)
	refused()
	require.True(t, w.acked)

	p.boot()
	c.rest()
	c.crash(p, false, time.Hour)
	refused()

	c.net.heal()
	p.boot()
	c.pass(2 * time.Minute)
	require.NotContains(t, c.faults(), "unacknowledged_commits s1")
	c.shutDown(p, time.Hour)
	c.pass(time.Minute)
	c.offered(t, c.servers[1], "a shutdown with healthy replicas")
	require.True(t, c.servers[1].keeps(w))
}

func TestFlashbackSparesWhatAnUnseenShutdownConfirmed(t *testing.T) {
	t.Parallel()
	c, w := withWaitingCommit(t, 3)
	p := c.servers[0]
	for _, m := range c.monitors {
		c.net.part(p.name, m.name, time.Hour)
	}
	c.pass(time.Minute)
	c.offered(t, c.servers[1], "after the failover")
	c.shutDown(p, time.Second)
	c.rest()
	c.crash(p, false, time.Second)
	c.net.heal()
	c.pass(time.Minute)
	require.True(t, w.acked && p.keeps(w))
	require.Contains(t, c.faults(), "not_healed s1")
}

func TestNewMonitorWaitsForWhatAShutdownConfirmed(t *testing.T) {
	t.Parallel()
	for _, forced := range []bool{false, true} {
		c, w := withWaitingCommit(t, 3)
		p := c.servers[0]
		c.pass(3 * time.Second)
		c.shutDown(p, time.Hour)
		c.pass(3 * time.Second)
		for range 2 {
			c.replaceMonitors()
			c.pass(time.Minute)
			require.False(t, c.ran(operation.Failover))
			require.Contains(t, c.faults(), "unacknowledged_commits s1")
		}
		if forced {
			require.Empty(t, c.ask(monitor.Command{Action: monitor.ActFailover, Force: true}))
		}
		p.cleanRuns = nil // the shutdown was killed
		c.net.heal()
		p.boot()
		c.pass(2 * time.Minute)
		require.True(t, p.keeps(w))
		require.Equal(t, "{}", c.servers[1].state["unacknowledged"].value)
		if !forced {
			c.crash(p, false, time.Hour)
			c.replaceMonitors()
			c.pass(time.Minute)
			c.offered(t, c.servers[1], "after a later crash")
			require.Contains(t, c.servers[1].state["deposed s1"].value, `"lossless":true`)
		}
	}
}

// No probe shows the commit, and the monitor that fails over has not seen the shutdown.
func TestFlashbackSparesWhatAKilledShutdownConfirmed(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) {
		asPrepared(o)
		*o = o.onMySQL()
		o.WriteEvery, o.Flashback = time.Hour, true
	})
	p := c.servers[0]
	c.commitOn(p)
	require.Empty(t, c.ask(monitor.Command{Action: monitor.ActPause}))
	for _, s := range c.servers[1:] {
		c.net.part("s1", s.name, time.Hour)
	}
	c.pass(300 * time.Millisecond) // between two probes
	w := c.commitOn(p)
	p.shutDown()
	p.cleanRuns = nil
	c.rest()
	c.replaceMonitors()
	c.rest()
	require.Empty(t, c.ask(monitor.Command{Action: monitor.ActResume}))
	c.pass(time.Minute)
	c.offered(t, c.servers[1], "after the failover")
	require.NotContains(t, c.servers[1].state["deposed s1"].value, `"lossless":true`, "an older release would undo it")
	c.net.heal()
	p.boot()
	c.pass(time.Minute)
	require.True(t, w.acked && p.keeps(w))
	require.Contains(t, c.faults(), "not_healed s1")
}

func TestShutDownPrimaryWithAnEmptiedTableIsRebuiltUnlessItHasMore(t *testing.T) {
	t.Parallel()
	for _, surplus := range []bool{false, true} {
		c := underPolicy(t, func(o *Options) {
			asPrepared(o)
			*o = o.onMySQL()
			o.WriteEvery, o.Flashback = time.Hour, true
		}, func(p *operation.Policy) { p.AutoRebuild = true })
		p := c.servers[0]
		p.nonTransactional = [][]string{{"app.search"}}
		p.emptyTables = p.nonTransactional
		if surplus {
			c.net.part("s1", "s2", time.Hour)
			c.net.part("s1", "s3", time.Hour)
		}
		c.pass(300 * time.Millisecond) // between two probes
		w := c.commitOn(p)
		p.shutDown()
		c.pass(time.Minute)
		c.offered(t, c.servers[1], "after the failover")
		c.net.heal()
		p.boot()
		c.pass(2 * time.Minute)
		require.Equal(t, !surplus, c.ran(operation.Rebuild))
		require.True(t, w.acked && p.keeps(w))
	}
}
