package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// wallOff keeps all servers from connecting to one.
func (c *cluster) wallOff(source *server, drops bool) {
	for _, s := range c.servers {
		c.net.block(s, source, firewallRule{until: time.Hour, drops: drops})
	}
}

func (c *cluster) newestRecord(t *testing.T, kind operation.Kind) (newest operation.Record) {
	t.Helper()
	for _, rec := range c.leader().History() {
		if rec.Kind == kind && rec.StartedAt.After(newest.StartedAt) {
			newest = rec
		}
	}
	require.NotEmpty(t, newest.ID)
	return newest
}

// commitDirectly is a write of a client that no partition keeps from the server.
func (c *cluster) commitDirectly(s *server) *write {
	w := &write{c: c, from: c.monitors[0], sent: c.w.now, direct: true}
	s.commit(w)
	return w
}

func (c *cluster) confirmsOn(s *server) bool {
	w := c.commitDirectly(s)
	c.pass(time.Second)
	return w.acked
}

func TestSwitchoverToAnUnreachableServerIsUndone(t *testing.T) {
	t.Parallel()
	for drops, text := range map[bool]string{false: "s3 cannot replicate from s2: error 2003", true: "s3 has had no answer from s2"} {
		onBothFlavors(t, fmt.Sprint("drops=", drops), func(t *testing.T, c *cluster) {
			c.wallOff(c.servers[1], drops)
			for range 2 {
				c.command(c.leader(), switchoverTo("s2"))
				c.pass(5 * time.Second)
				rec := c.newestRecord(t, operation.Switchover)
				require.Equal(t, operation.Undone, rec.Outcome)
				require.Contains(t, rec.Detail, text)
				require.Zero(t, c.servers[1].openedAt)
				c.starAround(t, c.servers[0])
				require.True(t, c.confirmsOn(c.servers[0]))
			}
		})
	}
}

func TestFailedConnectionIsRemembered(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	attempt := func() string {
		c.command(c.leader(), switchoverTo("s2"))
		c.pass(5 * time.Second)
		return c.newestRecord(t, operation.Switchover).Outcome
	}
	c.wallOff(c.servers[1], false)
	require.Equal(t, operation.Undone, attempt())
	require.False(t, c.leader().View().Readiness.Ready)

	c.servers[2].held = true
	c.commitOn(c.servers[0])
	require.Equal(t, operation.Undone, attempt(), "s3 cannot test the connection again")

	c.servers[2].held = false
	c.net.heal()
	c.pass(10 * time.Second)
	require.Equal(t, operation.Done, attempt())
	require.Nil(t, c.w.failed)
}

// The monitor may learn of the crash before or after the follower's error.
func TestCrashedTargetIsNoBrokenPath(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, time.Second} {
		onBothFlavors(t, fmt.Sprint(delay), func(t *testing.T, c *cluster) {
			c.pass(10 * time.Second) // uptime cannot show a restart just after a start
			c.wallOff(c.servers[1], false)
			c.command(c.leader(), switchoverTo("s2"))
			until(t, c, 5*time.Second, time.Millisecond, func() bool { return c.servers[2].links[0].host == "s2" })
			c.pass(delay)
			c.crash(c.servers[1], false, 5*time.Second)
			c.pass(3 * time.Second)
			c.net.heal()
			c.pass(time.Minute)
			require.NotEqual(t, operation.Done, c.newestRecord(t, operation.Switchover).Outcome)
			require.True(t, c.leader().View().Readiness.Ready, c.leader().View().Readiness)
		})
	}
}

func TestStrandedFirstFollowerWithdrawsReadiness(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "takeover", func(t *testing.T, c *cluster) {
		stranded := func() bool { return c.servers[2].links[0].host == "s2" }
		c.wallOff(c.servers[1], true)
		c.command(c.leader(), switchoverTo("s2"))
		until(t, c, 5*time.Second, time.Millisecond, stranded)
		c.kill(c.leader(), false)
		until(t, c, 30*time.Second, time.Millisecond, c.servers[0].writes)
		c.pass(3 * time.Second)
		require.True(t, stranded())
		require.False(t, c.leader().View().Readiness.Ready)
		c.pass(20 * time.Second)
		c.starAround(t, c.servers[0])
	})
}

func TestLowDiskSwitchoverTriesAnotherTarget(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { asPrepared(o); o.Checks, o.Block = true, time.Hour })
	c.wallOff(c.servers[1], false)
	c.servers[0].conditions.lowDisk = time.Hour
	c.pass(2 * time.Minute)
	c.starAround(t, c.servers[2])
}

func TestOneFirstFollowerIsEnough(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { asPrepared(o); o.Servers = 5 })
	c.net.block(c.servers[2], c.servers[1], firewallRule{until: time.Hour})
	c.command(c.leader(), switchoverTo("s2"))
	c.pass(3 * time.Second)
	require.True(t, c.confirmsOn(c.servers[1]))
}

func TestRecordNamesTheReplicaThatCannotConnect(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	c.wallOff(c.servers[1], false)
	forced := switchoverTo("s2")
	forced.Force = true
	c.command(c.leader(), forced)
	c.pass(35 * time.Second)
	rec := c.newestRecord(t, operation.Switchover)
	require.True(t, rec.CommitsHang)
	require.Contains(t, rec.Detail, "s3 cannot replicate from s2: error 2003")
}

// cutOffAtPromotion leaves s2 writable and followed by s3, without an answer to any monitor.
func cutOffAtPromotion(t *testing.T, c *cluster) {
	t.Helper()
	next := c.servers[1]
	c.onStatement = func(_ *instance, s *server, sql string) {
		if s == next && strings.Contains(sql, "read_only=0") {
			c.onStatement = nil
			for _, m := range c.monitors {
				c.net.part(m.name, next.name, time.Hour)
			}
		}
	}
	c.command(c.leader(), switchoverTo("s2"))
	until(t, c, 5*time.Second, time.Millisecond, next.writes)
	require.True(t, next.writes())
}

func TestTargetWhosePromotionIsUnanswered(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "loses its follower before the primary is reopened", func(t *testing.T, c *cluster) {
		cutOffAtPromotion(t, c)
		until(t, c, 30*time.Second, time.Millisecond, c.servers[0].writes)
		require.False(t, c.confirmsOn(c.servers[1]))
		require.True(t, c.confirmsOn(c.servers[0]))
	})
	for _, silence := range []time.Duration{2 * time.Second, 3 * time.Second, 20 * time.Second} {
		onBothFlavors(t, fmt.Sprint("keeps a confirmed commit/", silence), func(t *testing.T, c *cluster) {
			cutOffAtPromotion(t, c)
			w := c.commitDirectly(c.servers[1])
			c.pass(silence)
			require.True(t, w.acked)
			require.True(t, c.servers[0].readOnly)
			require.Equal(t, "s2", c.servers[2].links[0].host)
			require.True(t, c.servers[2].links[0].io, "a recall has begun")
			c.net.heal()
			c.pass(time.Minute)
			c.whole(t, w)
		})
	}
}

// Writes return without an operator, although the lost server does not.
func TestLossAfterEveryStatementBeforeThePromotion(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	losses := []struct {
		server          string
		monitor, walled bool
	}{
		{"", true, true}, {"s2", true, true}, {"s2", false, true},
		{"s1", false, false}, {"s2", false, false}, {"s3", false, false}, {"s1", true, false}, {"s2", true, false}, {"s3", true, false},
	}
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		for _, loss := range losses {
			for n, reached := 0, true; reached; n++ {
				reached = false
				t.Run(fmt.Sprint(flavor, "/", loss, "/", n), func(t *testing.T) {
					c := installedCluster(t, flavor)
					if loss.walled {
						c.wallOff(c.servers[1], false)
					}
					c.command(c.leader(), switchoverTo("s2"))
					c.afterBatch(n, func(m *instance) {
						if reached = c.servers[1].openedAt == 0; loss.monitor {
							c.kill(m, false)
						}
						if loss.server != "" {
							c.crash(c.byName(loss.server), loss.monitor, time.Hour)
						}
					})
					c.pass(time.Second)
					c.onStatement = nil
					c.pass(time.Minute)
					require.Nil(t, c.w.failed)
					require.True(t, c.primary().up && c.confirmsOn(c.primary()), "%v\n%v", c.servers, c.leader().View().Faults)
				})
			}
		}
	}
}
