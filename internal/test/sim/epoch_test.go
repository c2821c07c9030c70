package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// withoutFormerPrimary returns a cluster whose first primary, s1, has died and was replaced.
func withoutFormerPrimary(t *testing.T, servers int) *cluster {
	t.Helper()
	c := scripted(t, func(o *Options) { asPrepared(o); o.Servers = servers })
	c.crash(c.servers[0], false, time.Hour)
	c.rest()
	c.command(c.leader(), monitor.Command{Action: monitor.ActAcknowledge})
	c.rest()
	c.offered(t, c.servers[1], "after the failover")
	return c
}

func TestNewMonitorDoesNotWaitForAFormerPrimary(t *testing.T) {
	t.Parallel()
	for servers, x := range map[int]struct {
		down    time.Duration
		primary int
	}{3: {0, 1}, 5: {time.Hour, 2}} {
		c := withoutFormerPrimary(t, servers)
		w := c.commitOn(c.servers[1])
		c.crash(c.servers[1], false, x.down)
		c.replaceMonitors()
		c.rest()
		c.offered(t, c.servers[x.primary], "s1 cannot have received anything from s2")
		require.True(t, w.acked && c.primary().keeps(w))
	}
}

func TestFormerPrimaryCountsAgainAfterItsRejoin(t *testing.T) {
	t.Parallel()
	c := withoutFormerPrimary(t, 5)
	former, p := c.servers[0], c.servers[1]
	former.boot()
	c.rest()
	require.True(t, former.follows(p))
	for _, s := range c.servers[2:] {
		c.net.cut(p.name, s.name, c.w.now+time.Second)
	}
	require.True(t, c.commitOn(p).acked)
	c.crash(p, false, time.Hour)
	c.crash(former, false, time.Hour)
	c.replaceMonitors()
	c.rest()
	c.waits(t)
}

func TestFormerPrimaryCountsAgainAfterAnUnseenRejoin(t *testing.T) {
	t.Parallel()
	for name, blind := range map[string]func(*cluster, *instance){
		"the monitors cannot reach it": func(c *cluster, m *instance) { c.net.part(m.name, "s1", c.w.now+time.Hour) },
		"the monitors are stopped":     (*cluster).halt,
	} {
		t.Run(name, func(t *testing.T) {
			c := withoutFormerPrimary(t, 5)
			former, p, leader := c.servers[0], c.servers[1], c.leader()
			for _, m := range c.monitors {
				if m != leader {
					blind(c, m)
				}
			}
			blind(c, leader)
			c.rest()
			former.boot()
			former.change("", p.name, true, &answer{})
			former.byHand(true, former.links[0], "")
			c.rest()
			require.True(t, former.follows(p))
			for _, s := range c.servers[2:] {
				c.net.cut(p.name, s.name, c.w.now+time.Second)
			}
			w := &write{c: c, from: leader, sent: c.w.now}
			c.send(w, p)
			c.pass(20 * time.Millisecond)
			require.True(t, w.acked)
			c.crash(p, false, time.Hour)
			c.crash(former, false, time.Hour)
			c.replaceMonitors()
			c.rest()
			c.waits(t)
		})
	}
}

// TestServerCountsBeforeItsRejoinIsSeen: the last probe of the only acknowledger shows it without a channel.
func TestServerCountsBeforeItsRejoinIsSeen(t *testing.T) {
	t.Parallel()
	for name, takeover := range map[string]bool{"by the monitor that rejoins it": false, "by the next monitor": true} {
		t.Run(name, func(t *testing.T) {
			c := withoutFormerPrimary(t, 5)
			former, p, leader := c.servers[0], c.servers[1], c.leader()
			c.command(leader, monitor.Command{Action: monitor.ActPause})
			c.rest()
			former.boot()
			c.rest()
			require.Empty(t, former.links)
			c.command(leader, monitor.Command{Action: monitor.ActResume})
			for limit := c.w.now + time.Minute; len(former.links) == 0 && c.w.now < limit; {
				c.pass(100 * time.Microsecond)
			}
			for _, m := range c.monitors {
				c.net.part(m.name, former.name, c.w.now+time.Hour)
			}
			c.pass(2 * time.Second)
			for _, s := range c.servers[2:] {
				c.net.cut(p.name, s.name, c.w.now+time.Second)
			}
			require.True(t, c.commitOn(p).acked)
			if c.crash(p, false, time.Hour); takeover {
				c.kill(leader, false)
			}
			c.rest()
			c.waits(t)
		})
	}
}

func TestSemiSyncIsKeptWithoutARecord(t *testing.T) {
	t.Parallel()
	for _, down := range []time.Duration{0, time.Hour} {
		t.Run(fmt.Sprint("down for ", down), func(t *testing.T) {
			c := scripted(t, func(o *Options) { o.State = false })
			c.servers[0].cnf.semi.primary = false
			c.crash(c.servers[0], false, down)
			c.replaceMonitors()
			c.rest()
			require.Nil(t, c.w.failed)
			require.True(t, c.primary().writes() && c.primary().semi.primary)
		})
	}
}

func TestGTIDsReusedByAPrimaryThatStartsWritableAreReported(t *testing.T) {
	t.Parallel()
	for _, lost := range []int{0, 1} {
		c := scripted(t, func(o *Options) { o.ReadOnly, o.Cuts, o.WriteEvery = false, true, time.Hour })
		p := c.servers[0]
		c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
		c.commitOn(p)
		c.commitOn(p)
		c.rest()
		c.crash(p, false, time.Hour)
		if lost > 0 {
			p.loseTail(lost)
		}
		c.w.run(c.w.now + 5*time.Second)
		p.boot()
		c.commitOn(p)
		c.rest()
		require.Nil(t, c.w.failed)
		require.Equal(t, lost > 0, slices.Contains(c.faults(), "reused_gtids s2"), c.faults())
	}
}

func TestSwitchoverWaitsForTheComparisonOfLogs(t *testing.T) {
	t.Parallel()
	for takes, want := range map[time.Duration]string{5 * time.Second: "s2", time.Hour: "s1"} {
		c := scripted(t, func(o *Options) { o.Lossy = true })
		p := c.servers[0]
		p.slowLogs = c.w.now + takes
		require.Equal(t, "compare binary logs", c.mustAccept(t, switchToS2).Plan.Steps[0].Name)
		c.pass(2 * time.Second)
		require.False(t, p.readOnly)
		c.pass(40 * time.Second)
		require.Equal(t, want, c.check.published.name)
		c.mustFinish(t, monitor.Command{Action: monitor.ActSwitchover, Server: "s3", Force: true})
		require.Nil(t, c.w.failed)
	}
}
