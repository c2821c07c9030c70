package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// The tests in this file check what turns automatic operations on and off.

func TestNothingIsChangedWithoutAPolicy(t *testing.T) {
	t.Parallel()
	c := underPolicy(t, asPrepared, func(p *operation.Policy) { *p = operation.Policy{} })
	s2, s3 := c.servers[1], c.servers[2]
	s2.readOnly, s2.opened = false, true
	s3.forget(s3.links[0])
	c.rest()
	require.Contains(t, c.faults(), "writable_beside_primary s2")
	require.False(t, s2.readOnly)
	c.kept(t, c.servers[0])

	s2.readOnly, s2.opened = true, false
	c.crash(c.servers[0], false, time.Hour)
	c.rest()
	c.waits(t)
	require.Contains(t, c.leader().View().Operations.Pending, "auto_failover is off")
	require.Empty(t, c.leader().Operations())
	require.Empty(t, s3.links)
}

func TestEnforceReadOnlyAlone(t *testing.T) {
	t.Parallel()
	c := underPolicy(t, asPrepared, func(p *operation.Policy) { manualOnly(p); p.EnforceReadOnly = true })
	for _, opened := range [][]*server{c.servers[1:2], c.servers[2:], c.servers[1:]} {
		for _, s := range opened {
			s.readOnly, s.opened = false, true
		}
		until(t, c, 3*c.opt.Interval, 10*time.Millisecond, func() bool {
			c.kept(t, c.servers[0])
			return false
		})
		c.starAround(t, c.servers[0])
	}
	c.servers[0].readOnly, c.servers[0].sealedAt = true, c.w.now
	c.rest()
	c.waits(t)
}

func TestPauseOutlivesItsMonitor(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	require.Contains(t, c.mustAccept(t, monitor.Command{Action: monitor.ActPause}).Text, "paused")
	c.halt(c.leader())
	c.rest()
	require.Contains(t, c.leader().View().Operations.Paused, "lockstepctl resume")

	s3 := c.servers[2]
	s3.forget(s3.links[0])
	c.crash(s3, false, time.Second) // it returns without a source, as after a restore
	c.rest()
	require.Empty(t, s3.links)
	c.crash(c.servers[0], false, time.Hour)
	c.rest()
	require.Contains(t, c.leader().View().Operations.Pending, "automatic operations are paused")
	require.Empty(t, c.leader().Operations())

	c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
	c.rest()
	c.offered(t, c.servers[1], "after the pause")
	require.True(t, s3.follows(c.servers[1]))
	require.Empty(t, c.leader().View().Operations.Paused)
}

// The secondary has read the state table before the failover, and takes over right after it.
func TestFailoverBlockOutlivesItsMonitor(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { asPrepared(o); o.Block = time.Hour })
	old, successor := c.servers[0], c.servers[1]
	c.crash(old, false, 3*time.Second)
	until(t, c, time.Minute, 10*time.Millisecond, func() bool { return old.up && old.follows(successor) })
	c.halt(c.leader())
	c.pass(c.opt.Interval)
	c.crash(successor, false, time.Hour)
	c.rest()
	c.waits(t)
	require.Contains(t, c.leader().View().Operations.Pending, "automatic failover is blocked")
	require.Empty(t, c.leader().Operations())
}

func TestAcknowledgingOneClusterReleasesAnother(t *testing.T) {
	t.Parallel()
	brake := &monitor.Brake{}
	brake.Set(1, 24*time.Hour)
	losePrimary := func(name string) *cluster {
		c := settledWith(t, 1, func(_ *instance, cfg *monitor.Config) []monitor.Option {
			cfg.Cluster, cfg.Policy.StateSchema = name, "-"
			return []monitor.Option{monitor.WithBrake(brake)}
		})
		c.opt.State = false
		c.crash(c.servers[0], false, time.Hour)
		c.rest()
		return c
	}
	east, west := losePrimary("east"), losePrimary("west")
	east.offered(t, east.servers[1], "the first failover")
	west.waits(t)
	require.Regexp(t, "east failed over.*max_failovers is 1|max_failovers is 1.*east failed over", west.leader().View().Operations.Pending)

	east.mustAccept(t, monitor.Command{Action: monitor.ActAcknowledge})
	west.rest()
	west.offered(t, west.servers[1], "after the acknowledgement")
}
