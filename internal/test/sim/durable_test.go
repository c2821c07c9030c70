package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func asPrepared(o *Options) { o.Cuts, o.Everywhere = true, true }

// commitOn has a client write to a server, and lets less time pass than a monitor needs to notice.
func (c *cluster) commitOn(s *server) *write {
	w := &write{c: c, from: c.leader(), sent: c.w.now}
	c.send(w, s)
	c.w.run(c.w.now + 20*time.Millisecond)
	return w
}

// whole requires a primary that has the write, and replicas that all have its data.
func (c *cluster) whole(t *testing.T, w *write) {
	t.Helper()
	p := c.primary()
	c.offered(t, p, "all servers are back")
	require.True(t, w.acked && p.keeps(w), "%s is lost", w.gtid)
	for _, s := range c.servers {
		require.True(t, s.follows(p) && !s.differs(p), s.String())
	}
}

// waits requires that no server takes writes.
func (c *cluster) waits(t *testing.T) {
	t.Helper()
	require.Nil(t, c.w.failed)
	for _, s := range c.servers {
		require.False(t, s.writes(), s.String())
	}
}

func TestPowerFailureInEveryBootOrder(t *testing.T) {
	t.Parallel()
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			c := scripted(t, asPrepared)
			c.net.part("s1", "s3", c.w.now+2*time.Second)
			c.slowApply["s2"] = c.w.now + 2*time.Second
			w := c.commitOn(c.servers[0])
			for n, i := range order {
				c.crash(c.servers[i], true, time.Duration(n)*40*time.Second)
			}
			c.replaceMonitors()
			c.w.run(c.w.now + 80*time.Second)
			c.rest()
			c.whole(t, w)
		})
	}
}

func TestTruncatingRecoveryNeedsFlushLevel3(t *testing.T) {
	t.Parallel()
	for _, defaultFlush := range []bool{false, true} {
		c := scripted(t, func(o *Options) { asPrepared(o); o.DefaultFlush, o.WriteEvery = defaultFlush, time.Hour })
		c.w.run(c.w.now.Truncate(time.Second) + time.Second)
		w := c.commitOn(c.servers[0])
		for _, s := range c.servers {
			c.crash(s, true, time.Second)
		}
		c.rest()
		require.True(t, w.acked)
		for _, s := range c.servers {
			require.Equal(t, !defaultFlush, s.keeps(w), s.String())
		}
		require.Nil(t, c.w.failed)
		require.Equal(t, defaultFlush, c.stats.Exempt[p1NoCopy.String()] > 0)
	}
}

func TestFailoverWaitsForTheOnlyAcknowledger(t *testing.T) {
	t.Parallel()
	for name, down := range map[string]time.Duration{"restarts": 0, "stays away": time.Hour} {
		for _, cold := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", new monitors: ", cold), func(t *testing.T) {
				c := scripted(t, func(o *Options) { asPrepared(o); o.Servers = 5 })
				p, only := c.servers[0], c.servers[1]
				for _, s := range c.servers[2:] {
					c.net.cut(p.name, s.name, c.w.now+time.Second)
				}
				c.slowApply[only.name] = c.w.now + time.Second
				w := c.commitOn(p)
				c.crash(p, false, time.Hour)
				c.crash(only, false, down)
				if cold {
					c.replaceMonitors()
				}
				c.rest()
				c.waits(t)
				p.boot()
				only.boot()
				c.rest()
				c.whole(t, w)
			})
		}
	}
}

// Recovery removes a commit whose acknowledgement never arrived. The replica that has it is frozen.
func TestRestartedPrimaryDoesNotReuseAGTID(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	p, away := c.servers[0], c.servers[1]
	confirmed := c.commitOn(p)
	c.net.cut(p.name, "s3", c.w.now+time.Second)
	c.net.cut(away.name, p.name, c.w.now+time.Second)
	w := c.commitOn(p)
	require.True(t, away.keeps(w) && !w.acked)
	away.freeze(time.Hour)
	c.crash(p, false, 0)
	c.rest()
	away.goOn()
	c.rest()
	c.whole(t, confirmed)
}

func TestRowsThatTheBinaryLogLostAreNotAppliedTwice(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Lossy, o.DefaultFlush = true, true })
	old := c.servers[0]
	c.crash(old, true, time.Hour)
	last := old.data.rows[len(old.log)-2:]
	old.data.retain(last)
	old.loseTail(len(last))
	c.rest()
	old.boot()
	c.rest()
	c.offered(t, c.servers[1], "after the failover")
	require.Empty(t, old.links)
	require.Contains(t, c.faults(), "not_joined s1")
}

// faults lists the primary monitor's faults by code and server.
func (c *cluster) faults() (out []string) {
	for _, f := range c.leader().View().Faults {
		out = append(out, f.Code+" "+f.Server)
	}
	return out
}

// A primary that was cut off returns with commits that wait. Clients may have killed some of them.
func TestHealingKeepsWhatAKillConfirmed(t *testing.T) {
	t.Parallel()
	for _, cuts := range []bool{false, true} {
		for _, killed := range []bool{false, true} {
			t.Run(fmt.Sprint("truncating: ", cuts, ", killed: ", killed), func(t *testing.T) {
				c := scripted(t, func(o *Options) { o.Cuts, o.Heal = cuts, true })
				old := c.servers[0]
				for _, s := range c.servers[1:] {
					c.net.part(old.name, s.name, time.Hour)
				}
				w := c.commitOn(old)
				c.commitOn(old)
				c.split(1, time.Hour)
				if killed {
					old.killWait(len(old.waiting) - 1)
				}
				c.rest()
				c.net.heal()
				c.w.run(c.w.now + 3*time.Minute)
				c.offered(t, c.servers[1], "after the failover")
				require.Equal(t, killed, w.acked)
				require.Equal(t, killed, old.keeps(w))
				require.Equal(t, !killed, old.follows(c.servers[1]))
				require.True(t, killed || w.saved)
			})
		}
	}
}

func TestRelocateAndResetKeepTheData(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	w := c.commitOn(c.servers[0])
	c.command(c.leader(), monitor.Command{Action: monitor.ActRelocate, Server: "s3", Below: "s2"})
	c.rest()
	require.Same(t, c.servers[1], c.servers[2].links[0].from)
	c.whole(t, w)

	c.slowApply["s3"] = c.w.now + 3*time.Second
	w = c.commitOn(c.servers[0])
	c.command(c.leader(), monitor.Command{Action: monitor.ActResetReplication, Server: "s2"})
	c.rest()
	c.offered(t, c.servers[1], "after the reset")
	require.True(t, c.servers[2].data.unlogged[w])
	c.whole(t, w)
}
