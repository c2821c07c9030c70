package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

var (
	rescueWithWrites    = topology.Rescue{Level: 1}
	rescueWithoutWrites = topology.Rescue{Level: 6, ReadOnly: true, RefusesWrites: true}
)

// restartIn restarts a server before a failover is due.
func (c *cluster) restartIn(s *server, mode topology.Rescue) {
	c.crash(s, false, 100*time.Millisecond)
	s.rescue = mode
}

func faultCodesOn(v monitor.View, server string) (codes []string) {
	for _, f := range v.Faults {
		if f.Server == server {
			codes = append(codes, f.Code)
		}
	}
	return codes
}

func TestPrimaryThatRefusesWritesInRescueModeIsReplacedAndLeftAlone(t *testing.T) {
	t.Parallel()
	for _, mysql := range []bool{false, true} {
		c := scripted(t, func(o *Options) {
			if o.FenceOften, o.Heal = 100, true; mysql {
				*o = o.onMySQL()
			}
		})
		p := c.servers[0]
		c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
		c.pass(5 * time.Second)
		c.restartIn(p, rescueWithoutWrites)
		c.pass(10 * time.Second)
		dump := p.connect("a person", "app")
		c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
		c.rest()
		c.offered(t, c.servers[1], "after the pause")
		require.Zero(t, c.stats.Fenced)
		require.True(t, dump.alive, "the session that saves the data is not killed")
		require.Empty(t, p.links, "it is not rejoined")
		require.Equal(t, []string{"rescue_mode"}, faultCodesOn(c.leader().View(), "s1"))

		c.restartIn(p, topology.Rescue{})
		c.rest()
		require.Len(t, p.links, 1, "it rejoins after an ordinary start")
		require.Empty(t, faultCodesOn(c.leader().View(), "s1"))
	}
}

func TestPrimaryThatWritesInRescueModeIsKeptAndNeverFenced(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.FenceOften = 100 })
	p := c.servers[0]
	p.rescue = rescueWithWrites
	c.rest()
	c.kept(t, p)
	require.Equal(t, []string{"rescue_mode"}, faultCodesOn(c.leader().View(), "s1"))
	p.freeze(c.w.now + time.Hour)
	c.rest()
	c.offered(t, c.servers[1], "after the freeze")
	require.Zero(t, c.stats.Fenced)
}

func TestPrimaryInRescueModeIsReplacedOnlyWhenAReplicaHasItsCommits(t *testing.T) {
	t.Parallel()
	c := looping(t)
	p := c.servers[0]
	for _, r := range c.servers[1:] {
		c.net.part(p.name, r.name, c.w.now+time.Minute)
	}
	c.pass(3 * time.Second)
	c.restartIn(p, rescueWithoutWrites)
	c.pass(50 * time.Second)
	require.Empty(t, c.leader().Operations())
	c.pass(2 * time.Minute)
	c.offered(t, c.servers[1], "after the replicas have reconnected")
	require.False(t, c.diverged(), "nothing was lost")
}

func TestReplicaInRescueModePassesItsTransactionsOn(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(*Options) {})
	c.servers[1].rescue = rescueWithWrites
	c.net.part("s1", "s3", forGood)
	c.pass(3 * time.Second)
	c.servers[0].crash("crash")
	c.rest()
	c.offered(t, c.servers[2], "after the failover")
	require.False(t, c.diverged(), "nothing was lost")
}
