package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// irreversiblePrimary returns a cluster whose former primary, s1, has returned with waiting commits that cannot be undone.
func irreversiblePrimary(t *testing.T, flavor string, policy func(*operation.Policy)) (*cluster, *server) {
	t.Helper()
	c := underPolicy(t, func(o *Options) {
		if asPrepared(o); flavor == "MySQL" {
			*o = o.onMySQL()
		}
		*o = o.installed()
	}, policy)
	old := c.servers[0]
	old.undoing.obstacle = "a table uses the engine MyISAM"
	cutOffAmidWrites(c)
	c.pass(20 * time.Second)
	c.net.heal()
	return c, old
}

func (c *cluster) ran(kind operation.Kind) bool {
	return slices.ContainsFunc(c.leader().History(), func(r operation.Record) bool { return r.Kind == kind })
}

func TestRefusedFlashbackLeadsToARebuild(t *testing.T) {
	t.Parallel()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		for _, interrupted := range []string{"undisturbed", "interrupted"} {
			t.Run(flavor+"/"+interrupted, func(t *testing.T) {
				c, old := irreversiblePrimary(t, flavor, func(p *operation.Policy) { p.AutoRebuild = true })
				stuck := slices.Clone(old.data.rows[old.committed():])
				require.True(t, c.watchUnverified(t, old, 30*time.Second, func() bool { return len(old.waiting) == 0 }))
				if interrupted == "interrupted" {
					c.restart(c.leader().index, 20*time.Second, func(m *instance) { c.kill(m, false) })
				}
				c.pass(time.Minute)
				require.True(t, c.allHealthy() && c.ran(operation.Rebuild) && old.follows(c.primary()))
				require.NotEmpty(t, stuck)
				for _, w := range stuck {
					require.True(t, w.saved && !w.acked && !old.keeps(w))
				}
			})
		}
	}
}

// Without a rebuild to follow, a kill by an operator is the only cure, and it works only while the commits wait.
func TestRefusedFlashbackLeavesTheCommitsWaiting(t *testing.T) {
	t.Parallel()
	c, old := irreversiblePrimary(t, "MariaDB", func(p *operation.Policy) { p.AutoRebuild = true })
	for _, s := range c.servers[1:] {
		if s != c.primary() {
			s.crash("crash") // the majority now needs the vote of s1
		}
	}
	c.pass(40 * time.Second)
	require.NotEmpty(t, old.waiting)
}

func TestRebuildEndsTheStuckCommitsFirst(t *testing.T) {
	t.Parallel()
	c, old := irreversiblePrimary(t, "MySQL", func(*operation.Policy) {})
	c.pass(30 * time.Second)
	require.NotEmpty(t, old.waiting, "without auto_rebuild, the refusal changes nothing")
	boots := old.boots
	c.command(c.leader(), monitor.Command{Action: monitor.ActRebuild, Server: "s1", Force: true})
	require.True(t, c.watchUnverified(t, old, 30*time.Second, func() bool { return len(old.waiting) == 0 }))
	require.True(t, old.boots == boots && !old.gutted, "the deletion would wait for their locks")
	c.pass(time.Minute)
	require.True(t, c.allHealthy())
}

func TestRestartGoesBeforeAFlashbackThatMayBeRefusedLate(t *testing.T) {
	t.Parallel()
	c, old := irreversiblePrimary(t, "MariaDB", func(p *operation.Policy) { p.RestartCommand = []string{"restart"} })
	old.undoing.obstacle = "" // nothing shows what is queued
	c.pass(time.Minute)
	require.True(t, c.allHealthy() && c.ran(operation.Restart))
	require.False(t, c.ran(operation.Flashback))
}

func TestNoMonitorCallsFlashedBackCommitsConfirmed(t *testing.T) {
	t.Parallel()
	c, old := irreversiblePrimary(t, "MariaDB", func(*operation.Policy) {})
	old.undoing.obstacle = ""
	require.True(t, c.watchUnverified(t, old, 30*time.Second, func() bool { return len(old.waiting) == 0 }))
	c.restart(c.leader().index, 0, func(m *instance) { c.kill(m, false) }) // the proof is not in the state table yet
	c.backUp(old, 30*time.Second)
	require.True(t, c.watchUnverified(t, old, 3*time.Minute, func() bool {
		for _, m := range c.monitors {
			require.NotContains(t, faultCodes(m), "unacknowledged_commits", m.name)
		}
		return c.allHealthy()
	}))
}

func TestBinaryLogNumbersContinue(t *testing.T) {
	t.Parallel()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		for name, obstacle := range map[string]string{"flashback": "", "rebuild": "DDL"} {
			t.Run(flavor+"/"+name, func(t *testing.T) {
				c, old := irreversiblePrimary(t, flavor, func(p *operation.Policy) { p.AutoRebuild = true })
				old.undoing.obstacle, old.rotations = obstacle, 3
				c.pass(90 * time.Second)
				require.True(t, c.allHealthy())
				require.Greater(t, old.rotations, uint64(3))
			})
		}
	}
}

func TestFlashbackFollowsTheEndOfALongObstacle(t *testing.T) {
	t.Parallel()
	const obstacle = 150 * time.Second // the pause has grown to over five minutes by then
	c, old, w := returningPrimary(t, func(*server) {})
	require.True(t, c.watchUnverified(t, old, time.Minute, func() bool { return c.leader().View().Servers[0].Evidence == "answered" }))
	c.servers[2].full = c.w.now + obstacle // the state cannot be written there
	c.w.run(c.w.now + obstacle)
	require.True(t, old.keeps(w))
	require.True(t, c.watchUnverified(t, old, time.Minute, c.allHealthy))
}
