package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// interruptReset asks for a reset, and calls do after the n-th batch of statements from the first deletion on.
// It reports whether there were that many.
func (c *cluster) interruptReset(to string, n int, do func(*cluster, *instance)) (reached bool) {
	leader, last, batches := c.leader(), time.Duration(0), 0
	c.onStatement = func(m *instance, _ *server, sql string) {
		if m != leader || c.w.now == last || batches == 0 && !strings.Contains(sql, `"histories"`) {
			return
		}
		if last, batches = c.w.now, batches+1; batches == n {
			c.w.after(0, func() { do(c, m) })
		}
	}
	c.burst(0)
	c.command(leader, monitor.Command{Action: monitor.ActResetReplication, Server: to})
	if c.pass(100 * time.Millisecond); batches == 0 && len(leader.Operations()) == 0 { // the target was a write behind
		c.command(leader, monitor.Command{Action: monitor.ActResetReplication, Server: to})
	}
	c.pass(2 * time.Second)
	c.onStatement = nil
	return batches >= n
}

func TestInterruptedResetIsFinished(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, to := range []string{"s1", "s2"} {
		for _, how := range interruptions {
			t.Run(to+"/"+how.name, func(t *testing.T) {
				t.Parallel()
				for n, reached := 1, true; reached; n++ {
					t.Run(fmt.Sprint(n), func(t *testing.T) {
						c := installedCluster(t, "MariaDB")
						reached = c.interruptReset(to, n, how.do)
						require.True(t, reached || n > 5)
						c.pass(interruptionLasts)
						require.Nil(t, c.w.failed)
						c.starAround(t, c.byName(to))
						require.True(t, c.byName(to).semi.primary)
					})
				}
			})
		}
	}
}

func TestResetWaitsForAServerThatFailsAfterItsDeletion(t *testing.T) {
	t.Parallel()
	c := installedCluster(t, "MariaDB")
	c.onStatement = func(_ *instance, s *server, sql string) {
		if s == c.servers[2] && sql == "RESET MASTER" {
			c.onStatement = nil
			c.w.after(0, func() { c.crash(c.servers[1], false, 90*time.Second) })
		}
	}
	c.command(c.leader(), monitor.Command{Action: monitor.ActResetReplication})
	c.pass(2 * time.Minute)
	require.Nil(t, c.onStatement)
	require.Nil(t, c.w.failed)
	c.starAround(t, c.servers[0])
}

func TestUnfinishedResetWaitsForItsServers(t *testing.T) {
	t.Parallel()
	for _, force := range []bool{false, true} {
		c := installedCluster(t, "MariaDB")
		require.True(t, c.interruptReset("s1", 1, func(c *cluster, _ *instance) { c.servers[2].crash("crash") }))
		c.pass(90 * time.Second)
		require.True(t, c.servers[0].readOnly && c.servers[1].readOnly)
		require.Contains(t, fmt.Sprint(c.leader().View().Faults), "bring back s3")
		if force {
			c.command(c.leader(), monitor.Command{Action: monitor.ActResetReplication, Force: true})
		} else {
			c.servers[2].boot()
		}
		c.pass(20 * time.Second)
		w := c.commitOn(c.servers[0])
		c.pass(time.Second)
		require.Nil(t, c.w.failed)
		require.True(t, w.acked && c.servers[0].semi.primary)
		require.Equal(t, !force, c.servers[2].follows(c.servers[0]))
	}
}

func TestServerLeftOutOfAResetNeedsARebuild(t *testing.T) {
	t.Parallel()
	c := installedCluster(t, "MariaDB")
	c.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.SalvageDir = t.TempDir()
		return nil
	}
	c.replaceMonitors()
	c.pass(3 * time.Minute) // the old history is longer than the new one
	s1, s2 := c.servers[0], c.servers[1]
	require.True(t, c.interruptReset("s1", 1, func(*cluster, *instance) { s1.crash("crash") }))
	c.pass(100 * time.Second)
	c.command(c.leader(), monitor.Command{Action: monitor.ActResetReplication, Server: "s2", Force: true})
	c.pass(20 * time.Second)
	require.True(t, !s2.readOnly && c.servers[2].follows(s2))
	require.Contains(t, c.faults(), "reused_gtids s1")

	s1.boot()
	c.pass(20 * time.Second)
	faults := fmt.Sprint(c.leader().View().Faults)
	require.Contains(t, faults, "lockstepctl rebuild s1 --force")
	require.NotContains(t, faults, "lockstepctl flashback")
	c.command(c.leader(), monitor.Command{Action: monitor.ActFlashback, Server: "s1", Force: true})
	c.pass(5 * time.Second)
	answer := c.told[len(c.told)-1]
	<-answer.done
	require.Contains(t, answer.refusal, "under the same GTIDs")
	require.Nil(t, c.w.failed)
}

// A reinstalled server has no GTIDs, like one whose history the reset has deleted.
func TestResetDoesNotOpenAReinstalledServer(t *testing.T) {
	t.Parallel()
	for _, away := range []time.Duration{10 * time.Second, 90 * time.Second} {
		c := installedCluster(t, "MariaDB")
		s1, s2 := c.servers[0], c.servers[1]
		require.True(t, c.interruptReset("s1", 3, func(*cluster, *instance) { s1.crash("crash") }))
		c.pass(away)
		s1.state = nil
		s1.boot()
		c.pass(90 * time.Second)
		require.True(t, s1.readOnly && s2.readOnly)
		require.Contains(t, fmt.Sprint(c.leader().View().Faults), "s1 was reinstalled")

		c.command(c.leader(), monitor.Command{Action: monitor.ActResetReplication, Server: "s2", Force: true})
		c.pass(20 * time.Second)
		require.Nil(t, c.w.failed)
		require.True(t, !s2.readOnly && c.servers[2].follows(s2))
		require.False(t, s1.follows(s2))
	}
}

// The stopped replica is level when the reset is planned, and misses a write just before the primary is read-only.
func TestResetChecksAStoppedReplicaAgain(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { asPrepared(o); o.WriteEvery = 24 * time.Hour })
	p, stopped := c.servers[0], c.servers[2]
	stopped.types(t, stopByHand)
	c.pass(3 * time.Second)
	var w *write
	c.onStatement = func(_ *instance, s *server, sql string) {
		if s == p && strings.Contains(sql, string(operation.ResetReplication)) { // the intent
			c.onStatement, w = nil, c.commitDirectly(p)
		}
	}
	c.command(c.leader(), monitor.Command{Action: monitor.ActResetReplication})
	c.pass(2 * time.Minute)
	require.Nil(t, c.w.failed)
	require.True(t, w != nil && w.acked)
	require.Contains(t, c.newestRecord(t, operation.ResetReplication).Detail, "catch up on s3")
	require.True(t, p.writes() && p.has(w.gtid))
}
