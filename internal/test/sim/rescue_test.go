package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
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

func TestPrimaryInRescueModeIsReplacedOnlyOnceItIsReadOnly(t *testing.T) {
	t.Parallel()
	for _, forced := range []bool{false, true} {
		c := scripted(t, func(*Options) {})
		p := c.servers[0]
		p.rescue = rescueWithoutWrites
		p.jam = []*write{{c: c}} // a long write to a MyISAM table
		c.pass(time.Minute)
		require.Zero(t, c.servers[1].openedAt, "there would be two writers")
		require.Contains(t, c.newestRecord(t, operation.Failover).Detail, "commits did not end in time")
		if forced {
			c.command(c.leader(), monitor.Command{Action: monitor.ActFailover, Force: true})
		} else {
			p.jam = nil
		}
		c.pass(time.Minute)
		require.Nil(t, c.w.failed)
		require.True(t, c.confirmsOn(c.servers[1]), "forced: %v", forced)
	}
}

// saveData starts a session that the process list shows, and that has changed no row.
func (s *server) saveData() *session {
	s.backup = s.connect("person", "backup")
	return s.backup
}

// A client that bypasses read_only would otherwise go on writing there.
func TestFailoverDisconnectsAPrimaryThatWritesInRescueMode(t *testing.T) {
	t.Parallel()
	for _, mode := range []topology.Rescue{{}, rescueWithWrites} {
		c := looping(t)
		p := c.servers[0]
		p.rescue = mode
		var dump *session
		for i := 0; c.servers[1].openedAt == 0; i++ {
			require.Less(t, i, 10, "the crash loop leads to a failover")
			c.crash(p, false, 2*time.Second)
			c.pass(2*time.Second + time.Millisecond)
			dump = p.saveData()
			c.pass(25 * time.Second)
		}
		require.Nil(t, c.w.failed)
		require.False(t, dump.alive)
	}
}

func TestMinorityDisconnectsOnlyAPrimaryThatTakesWrites(t *testing.T) {
	t.Parallel()
	for _, mode := range []topology.Rescue{{}, rescueWithWrites, rescueWithoutWrites} {
		c := scripted(t, func(o *Options) { o.FenceMinority, o.SemiSync = true, false })
		p := c.servers[0]
		c.split(1<<p.index|1<<(len(c.servers)+c.leader().index), time.Hour)
		p.rescue = mode
		dump := p.saveData()
		c.pass(30 * time.Second)
		require.Equal(t, !mode.RefusesWrites, p.readOnly)
		require.Equal(t, mode.RefusesWrites, dump.alive)
	}
}

func TestReplicaThatWritesInRescueModeAcknowledgesAfterAFailover(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	c.servers[2].rescue = rescueWithWrites
	c.rest()
	require.True(t, c.leader().View().Readiness.Ready)
	c.servers[0].crash("crash")
	c.rest()
	c.offered(t, c.servers[1], "after the failover")
	require.True(t, c.servers[2].follows(c.servers[1]))
	require.True(t, c.servers[1].semi.primary && c.confirmsOn(c.servers[1]))
}

func TestPairWithAServerThatRefusesWrites(t *testing.T) {
	t.Parallel()
	layouts := []string{"pair", "witness"}
	eachPair(t, "the partner goes on", layouts, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.restartIn(s1, rescueWithoutWrites)
		c.pass(time.Minute)
		c.requireAlone(t, s2)
		require.Zero(t, s1.refusedWrites)
		c.restartIn(s1, topology.Rescue{})
		c.requireLossless(t)
	})
	eachPair(t, "its permission cannot be withdrawn", layouts, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.beginMaintenance(s2)
		c.pass(10 * time.Second)
		c.requireAlone(t, s1)
		c.restartIn(s1, rescueWithoutWrites)
		c.pass(10 * time.Second)
		c.command(c.leader(), monitor.Command{Action: monitor.ActMaintenance, Server: s2.name, Value: "off"})
		c.pass(time.Minute)
		require.Zero(t, s2.openedAt)
		require.Empty(t, c.leader().Operations())
		require.Contains(t, fmt.Sprint(c.leader().View()), "that permission cannot be withdrawn")
		c.command(c.leader(), monitor.Command{Action: monitor.ActFailover, Force: true})
		c.pass(time.Minute)
		c.requireAlone(t, s2)
	})
	witness := []string{"witness"}
	eachPair(t, "the witness cannot store a permission", witness, unchanged, func(t *testing.T, c *cluster, s1, _ *server) {
		c.restartIn(c.servers[2], rescueWithoutWrites)
		c.pass(20 * time.Second)
		require.False(t, c.leader().View().Readiness.Ready)
		s1.crash("crash")
		c.pass(time.Minute)
		require.Contains(t, fmt.Sprint(c.leader().History()), "s3 (innodb_force_recovery=6)")
	})
	eachPair(t, "the row ends without the witness", witness, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.beginMaintenance(s2)
		c.pass(10 * time.Second)
		c.requireAlone(t, s1)
		c.restartIn(c.servers[2], rescueWithoutWrites)
		c.pass(10 * time.Second)
		c.command(c.leader(), monitor.Command{Action: monitor.ActMaintenance, Server: s2.name, Value: "off"})
		c.pass(time.Minute)
		require.Empty(t, s1.named()+s2.named())
		ended := s1.state["alone"]
		c.pass(time.Minute)
		require.Equal(t, ended, s1.state["alone"], "the row is not written again and again")
	})
}
