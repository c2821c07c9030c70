package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// withTwoPrimaries returns a cluster that lost power after a failover from s1 to s2, before s3 followed s2. Each of the
// two has a write that the other lacks; that of s2 is returned.
func withTwoPrimaries(t *testing.T, semiSync, mysql bool) (*cluster, *write) {
	t.Helper()
	c := scripted(t, func(o *Options) { o.SemiSync, o.MySQL, o.Rebuild, o.WriteEvery = semiSync, mysql, true, 24*time.Hour })
	s1, s2, s3 := c.servers[0], c.servers[1], c.servers[2]
	c.commitOn(s1)
	c.net.part("s1", "s2", time.Hour)
	c.net.part("s1", "s3", time.Hour)
	c.commitOn(s1)
	s1.crash("crash")
	c.rest()
	c.offered(t, s2, "after the failover")
	require.Empty(t, c.ask(monitor.Command{Action: monitor.ActAcknowledge}))
	s3.byHand(false, s3.links[0], "")
	s3.change(s3.links[0].name, "s1", false, &answer{})
	w := c.commitOn(s2)
	s2.crash("crash")
	s3.crash("crash")
	c.replaceMonitors()
	c.net.heal()
	for _, s := range c.servers {
		s.boot()
	}
	c.rest()
	require.True(t, c.diverged() && s1.readOnly && s2.readOnly && s3.follows(s1) && s2.keeps(w))
	require.Equal(t, !semiSync, w.acked)
	require.Contains(t, c.faults(), "read_only_primary s1")
	return c, w
}

func forTwoPrimaries(t *testing.T, test func(*testing.T, *cluster, *write)) {
	t.Helper()
	for _, x := range []struct{ semiSync, mysql bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			c, w := withTwoPrimaries(t, x.semiSync, x.mysql)
			test(t, c, w)
		})
	}
}

func TestReplicaOfAFormerPrimaryDoesNotSupersedeTheSuccessor(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	forTwoPrimaries(t, func(t *testing.T, c *cluster, _ *write) {
		require.Contains(t, c.ask(switchoverTo("s3")), "s2, which was the primary last")
		c.servers[0].crash("crash")
		c.rest()
		require.True(t, c.servers[2].readOnly, "no automatic failover")
		require.Contains(t, c.ask(monitor.Command{Action: monitor.ActFailover}), "s2, which was the primary last")
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActFailover, Server: "s3", Force: true}))
		c.offered(t, c.servers[2], "forced")
	})
}

func TestReadinessForeseesThatTheSuccessorIsNotSuperseded(t *testing.T) {
	t.Parallel()
	forTwoPrimaries(t, func(t *testing.T, c *cluster, _ *write) {
		verdict := c.leader().View().Readiness
		require.False(t, verdict.Ready)
		require.Contains(t, fmt.Sprint(verdict.Blockers), "s2, which was the primary last, has transactions that s3 lacks")
	})
}

// The procedures are those of docs/runbooks/errant.md.
func TestOperatorKeepsTheSuccessor(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	forTwoPrimaries(t, func(t *testing.T, c *cluster, w *write) {
		s1, s2, s3 := c.servers[0], c.servers[1], c.servers[2]
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActPause}))
		s1.crash("shutdown")
		s2.change("", "s1", true, &answer{})
		c.rest()
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActFailover, Server: "s2", Force: true}))
		c.offered(t, s2, "forced")
		s1.boot()
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActResume}))
		c.replaceMonitors()
		c.rest()
		c.offered(t, s2, "s1 is back")
		s2.semi.primary = s2.semi.primary && c.opt.MySQL // on MariaDB, commits that wait would block the copy
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true}))
		s2.semi.primary = c.opt.SemiSync
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActRebuild, Server: "s1", Force: true}))
		c.starAround(t, s2)
		require.True(t, s1.keeps(w) && s2.keeps(w) && s3.keeps(w))
		require.True(t, c.commitOn(s2).acked)
	})
}

func TestOperatorKeepsTheFormerPrimary(t *testing.T) {
	t.Parallel()
	forTwoPrimaries(t, func(t *testing.T, c *cluster, _ *write) {
		s1 := c.servers[0]
		s1.readOnly, s1.opened = false, true
		c.rest()
		c.offered(t, s1, "it was made writable")
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActRebuild, Server: "s2", Force: true}))
		c.starAround(t, s1)
	})
}

// New monitors see only the replicas below the relay, and take the relay for the primary.
func TestRelayThatDiesWithItsPrimaryIsNotReplaced(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) {
		asPrepared(o)
		*o = o.installed()
		o.Servers, o.Chain = 5, true
	})
	c.servers[1].held = true
	c.pass(5 * time.Second)
	for i := range c.monitors {
		c.restart(i, time.Second, func(m *instance) { c.kill(m, false) })
	}
	c.crash(c.servers[0], false, time.Hour)
	c.crash(c.servers[1], false, time.Hour)
	c.pass(2 * time.Minute)
	require.Nil(t, c.w.failed)
	require.Empty(t, c.leader().Operations())
}
