package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func eachFlavor(t *testing.T, test func(t *testing.T, options func(*Options))) {
	t.Parallel()
	for flavor, options := range map[string]func(*Options){
		"MariaDB": asPrepared,
		"MySQL":   func(o *Options) { asPrepared(o); *o = o.onMySQL() },
	} {
		t.Run(flavor, func(t *testing.T) {
			t.Parallel()
			test(t, options)
		})
	}
}

func TestReplicaThatMissedAFailoverInMaintenance(t *testing.T) {
	eachFlavor(t, func(t *testing.T, options func(*Options)) {
		for _, stopped := range []bool{false, true} {
			c := underPolicy(t, func(o *Options) { options(o); o.Servers = 5 }, func(p *operation.Policy) { p.AutoRejoin = false })
			link := c.servers[4].links[0]
			c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s5", Value: "on"})
			c.crash(c.servers[0], false, time.Hour)
			c.rest()
			require.False(t, link.io, "the failover has stopped its IO thread")
			if stopped {
				link.s.byHand(false, link, "")
			}
			c.rest()
			c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s5"})
			c.rest()
			require.Nil(t, c.w.failed)
			require.Same(t, c.primary(), link.from)
			require.True(t, link.connected)
			require.Equal(t, !stopped, link.sql)
		}
	})
}

func TestStopAfterAnInterruptedFailoverIsKept(t *testing.T) {
	eachFlavor(t, func(t *testing.T, options func(*Options)) {
		c := scripted(t, func(o *Options) { options(o); o.Servers = 5 })
		link := c.servers[4].links[0]
		c.afterStatement(link.s, "STOP", func(*instance) { link.s.freeze(c.w.now + time.Minute) })
		c.crash(c.servers[0], false, time.Hour)
		c.runUntil(t, "another server is the primary", func() bool { return c.check.published != c.servers[0] })
		c.pass(40 * time.Second)
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.pass(3 * time.Minute)
		require.True(t, link.sql && !link.connected, "it has missed the repointing")
		link.s.byHand(false, link, "")
		c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
		c.rest()
		require.Nil(t, c.w.failed)
		require.True(t, link.connected)
		require.False(t, link.sql)
	})
}

// pointAt gives a server a channel, as a person would.
func (s *server) pointAt(from *server) {
	l := &source{s: s, host: from.name, from: from, io: true, sql: true, received: s.slave}
	s.links = append(s.links, l)
	l.begin()
}

func TestPrimaryWithADeadChannelToItsPredecessor(t *testing.T) {
	suite.Extended(t)
	for name, meanwhile := range map[string]func(*testing.T, *cluster){
		"the same monitor": func(*testing.T, *cluster) {},
		"new monitors":     func(_ *testing.T, c *cluster) { c.replaceMonitors() },
		"paused":           func(t *testing.T, c *cluster) { c.mustAccept(t, monitor.Command{Action: monitor.ActPause}) },
	} {
		t.Run(name, func(t *testing.T) {
			eachFlavor(t, func(t *testing.T, options func(*Options)) {
				c := scripted(t, options)
				former := c.servers[0]
				c.crash(former, false, 10*time.Minute)
				c.rest()
				p := c.primary()
				meanwhile(t, c)
				p.pointAt(former)
				c.rest()
				c.offered(t, p, "beside the dead channel")
				require.Empty(t, p.links)
				c.pass(11 * time.Minute)
				require.True(t, former.running())
				c.offered(t, p, "after the return of the source")
			})
		})
	}
}

func TestUnfinishedCopyStopsReceiving(t *testing.T) {
	eachFlavor(t, func(t *testing.T, options func(*Options)) {
		c, ready := duringCopy(t, options)
		target := c.servers[2]
		ready()
		c.runUntil(t, "the data is deleted", func() bool { return target.gutted })
		c.replaceMonitors()
		c.runUntil(t, "the target has started with the copy", target.running)
		target.semi.replica = true
		target.pointAt(c.servers[0])
		c.rest()
		require.Nil(t, c.w.failed)
		require.Contains(t, c.faults(), "rebuild_unfinished s3")
		require.False(t, target.links[0].io)
	})
}
