package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// spreadOverSites puts a round trip of 40 ms between any two hosts, and commits a write.
func (c *cluster) spreadOverSites() {
	c.net.oneWay = 20 * time.Millisecond
	c.commitOn(c.servers[0])
	c.pass(2 * time.Second)
}

func crashBetweenSites(c *cluster) {
	c.spreadOverSites()
	c.servers[0].crash("crash")
}

func switchBetweenSites(c *cluster) {
	c.spreadOverSites()
	c.command(c.leader(), switchoverTo("s2"))
}

// getsHeadStart runs a move from s1 to s2, and reports whether s3 is repointed before s2 is published, and what is stored by then.
func getsHeadStart(t *testing.T, c *cluster, move func(*cluster)) (early bool, stored string) {
	t.Helper()
	successor, replica, promoted := c.servers[1], c.servers[2], false
	c.onStatement = func(_ *instance, s *server, sql string) {
		if s == replica && strings.HasPrefix(sql, "CHANGE") {
			c.onStatement = nil
			promoted, early, stored = successor.writes(), c.check.published != successor, replica.state["primary"].value
		}
	}
	move(c)
	c.rest()
	require.True(t, promoted)
	c.offered(t, successor, "after the move")
	return early, stored
}

func TestHeadStartFollowsTheStoredPromotion(t *testing.T) {
	t.Parallel()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		early, stored := getsHeadStart(t, installedCluster(t, flavor), crashBetweenSites)
		require.True(t, early, flavor)
		require.Contains(t, stored, `"server":"s2"`, flavor)
	}
}

func TestHeadStartOnlyBetweenSites(t *testing.T) {
	t.Parallel()
	vacate := func(c *cluster) { // such a switchover has no first followers
		cmd := switchoverTo("s2")
		cmd.From = "s1"
		c.command(c.leader(), cmd)
	}
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		early, _ := getsHeadStart(t, installedCluster(t, flavor), func(c *cluster) { c.spreadOverSites(); vacate(c) })
		require.True(t, early, flavor)
		early, _ = getsHeadStart(t, installedCluster(t, flavor), vacate)
		require.False(t, early, flavor)
	}
}

func TestNoHeadStartWithABacklog(t *testing.T) {
	t.Parallel()
	early, _ := getsHeadStart(t, installedCluster(t, "MySQL"), func(c *cluster) {
		c.spreadOverSites()
		c.servers[2].held = true
		c.commitOn(c.servers[0])
		c.pass(100 * time.Millisecond)
		c.servers[0].crash("crash")
	})
	require.False(t, early)
}

func TestNoHeadStartInAForcedSwitchover(t *testing.T) {
	t.Parallel()
	early, _ := getsHeadStart(t, installedCluster(t, "MariaDB"), func(c *cluster) {
		c.spreadOverSites()
		forced := switchoverTo("s2")
		forced.Force = true
		c.command(c.leader(), forced)
	})
	require.False(t, early)
}

// Each server restarts after each statement of a move, with and without the primary monitor. A crashed primary thus returns.
func TestServerRestartsAfterEveryStatementBetweenSites(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		for name, move := range map[string]func(*cluster){"failover": crashBetweenSites, "switchover": switchBetweenSites} {
			for victim := range 3 {
				for _, withMonitor := range []bool{false, true} {
					for n, reached := 0, true; reached; n++ {
						reached = false
						t.Run(fmt.Sprintf("%s/%s/s%d/%t/%d", flavor, name, victim+1, withMonitor, n), func(t *testing.T) {
							c := installedCluster(t, flavor)
							move(c)
							c.afterBatch(n, func(m *instance) {
								if reached = true; withMonitor {
									c.restart(m.index, interruptionLasts, func(m *instance) { c.kill(m, false) })
								}
								c.crashOrBoot(c.servers[victim])
							})
							c.recoversFromMove(t)
						})
					}
				}
			}
		}
	}
}

// afterBatch calls do after batch n of a monitor. The statements of one instant count as one batch.
func (c *cluster) afterBatch(n int, do func(*instance)) {
	var last time.Duration
	c.onStatement = func(m *instance, _ *server, _ string) {
		if m == nil || c.w.now == last {
			return
		}
		if last, n = c.w.now, n-1; n < 0 {
			c.onStatement = nil
			c.w.after(0, func() { do(m) })
		}
	}
}

func (c *cluster) crashOrBoot(s *server) {
	if s.up {
		c.crash(s, false, 10*time.Second)
	} else {
		s.boot()
	}
}

func (c *cluster) recoversFromMove(t *testing.T) {
	t.Helper()
	c.pass(5 * time.Second)
	c.onStatement = nil
	c.pass(interruptionLasts)
	if old := c.servers[0]; !old.up {
		old.boot()
	}
	c.pass(2 * interruptionLasts)
	require.Nil(t, c.w.failed)
	require.NotNil(t, c.primary())
	w := c.commitOn(c.primary())
	c.pass(time.Second)
	require.True(t, w.acked)
	c.starAround(t, c.primary())
}
