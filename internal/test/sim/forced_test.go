package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// diverge leaves a server beside the cluster, with a transaction of another one that nobody else has.
func (c *cluster) diverge(s, by *server) {
	for len(s.links) > 0 {
		s.forget(s.links[0])
	}
	last, _ := s.last()
	s.append(&write{gtid: gtid.GTID{Server: by.id, Seq: last.Seq + 1000}, on: by})
	c.w.run(c.w.now + 2*c.opt.Interval)
}

// TestForcedFailoverGivesAPrimary: the only other server has more than the replica of a dead
// primary, or is away when that is decided. A person forces the failover all the same. Every
// monitor offers the new primary then, whoever leads and whoever comes back.
func TestForcedFailoverGivesAPrimary(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) { o.Servers, o.Chain, o.State, o.ReadOnly, o.Block = 3, false, true, true, 0 })
		c.w.run(settledIn(c.opt))
		old, to, diverged := c.check.published, c.servers[1], c.servers[2]
		c.diverge(diverged, old)
		old.crash("crash")
		c.w.run(c.w.now + 2*settledIn(c.opt))
		require.Same(t, old, c.check.published, "seed %d", seed+1)
		c.command(c.leader(), monitor.Command{Action: monitor.ActFailover, Force: true})
		c.w.run(c.w.now + settledIn(c.opt))
		c.offered(t, to, "forced")
		c.kill(c.leader(), false)
		c.w.run(c.w.now + settledIn(c.opt))
		c.offered(t, to, "another one leads")
		diverged.crash("crash")
		old.boot()
		c.w.run(c.w.now + settledIn(c.opt))
		diverged.boot()
		c.w.run(c.w.now + settledIn(c.opt))
		c.offered(t, to, "all are back")
		old.crash("crash")
		c.w.run(c.w.now + settledIn(c.opt))
		c.offered(t, to, "nothing replicates from it")
		c.end()
	}
}

// TestForcedFailoverOverAReplica: the replica that has more is told to follow the new primary and
// cannot.
func TestForcedFailoverOverAReplica(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) {
			o.Servers, o.Chain, o.State, o.ReadOnly, o.Block, o.SemiSync, o.Apart, o.Cuts = 3, false, true, true, time.Hour, false, false, false
		})
		c.w.run(settledIn(c.opt))
		old, to := c.servers[0], c.servers[1]
		c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
		c.w.run(c.w.now + 2*c.opt.Interval)
		c.net.cut(old.name, to.name, c.w.now+10*time.Second)
		c.w.run(c.w.now + 3*c.opt.Interval)
		old.crash("crash")
		c.w.run(c.w.now + 2*settledIn(c.opt))
		c.command(c.leader(), monitor.Command{Action: monitor.ActFailover, Server: to.name, Force: true})
		c.w.run(c.w.now + settledIn(c.opt))
		c.kill(c.leader(), false)
		c.w.run(c.w.now + 3*settledIn(c.opt))
		c.offered(t, to, "another one leads")
		c.end()
	}
}

// TestOverruledServerCountsAgain: a server that was away when a failover was forced has joined
// since, and was the primary until the power went everywhere. Who was the primary before, and lacks
// what it has, is not taken for it.
func TestOverruledServerCountsAgain(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) {
			o.Servers, o.Chain, o.State, o.ReadOnly, o.Block, o.SemiSync, o.Apart, o.Cuts = 3, false, true, true, 0, false, false, false
		})
		c.w.run(settledIn(c.opt))
		away, chosen, diverged := c.servers[0], c.servers[1], c.servers[2]
		c.diverge(diverged, away)
		away.crash("crash")
		c.w.run(c.w.now + 2*settledIn(c.opt))
		c.command(c.leader(), monitor.Command{Action: monitor.ActFailover, Force: true})
		c.w.run(c.w.now + settledIn(c.opt))
		away.boot()
		c.w.run(c.w.now + 2*settledIn(c.opt))
		require.True(t, away.follows(chosen), "seed %d", seed+1)

		last, _ := chosen.last()
		for _, l := range away.links {
			l.disconnect()
		}
		chosen.append(&write{gtid: gtid.GTID{Server: chosen.id, Seq: last.Seq + 1}, on: chosen}) // nobody receives it
		chosen.crash("crash")
		c.w.run(c.w.now + 2*settledIn(c.opt))
		require.Equal(t, away.name, c.check.published.name, "seed %d", seed+1)
		chosen.boot()
		c.w.run(c.w.now + 2*settledIn(c.opt))
		for _, m := range c.monitors {
			c.kill(m, false)
		}
		for _, s := range c.servers {
			s.crash("the power is gone")
		}
		c.w.run(c.w.now + time.Second)
		for _, s := range c.servers {
			s.boot()
		}
		for i := range c.monitors {
			c.start(i)
		}
		c.w.run(c.w.now + 3*settledIn(c.opt))
		for _, m := range c.monitors {
			p, _, ok := m.Primary()
			require.False(t, ok && p.Name != away.name, "seed %d: %s offers %s: %s", seed+1, m.name, p.Name, m.View().Reason)
		}
		c.end()
	}
}
