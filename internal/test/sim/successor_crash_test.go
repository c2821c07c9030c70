package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// crashLosingLast crashes a server at flush level 1 before InnoDB has flushed its latest commit.
func (c *cluster) crashLosingLast(s *server, down time.Duration) {
	s.data.flushed, s.data.loggedAt = len(s.log)-1, c.w.now
	c.crash(s, false, down)
}

func TestFormerPrimaryHasWhatItsSuccessorLost(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) {
		o.Cuts, o.DefaultFlush, o.WriteEvery, o.Layout.MustNot = true, true, 24*time.Hour, []int{2}
	})
	c.commitOn(c.servers[0])
	w := c.commitOn(c.servers[0])
	c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
	c.rest()
	c.offered(t, c.servers[1], "after the switchover")
	c.crashLosingLast(c.servers[1], 100*time.Millisecond)
	require.False(t, c.servers[1].keeps(w))
	c.rest()
	c.whole(t, w)
}

// The failover kills the switchover's STOP SLAVE, and queues a START SLAVE behind it.
func TestReplicaThatWasSlowToStopFollowsTheNextPrimary(t *testing.T) {
	t.Parallel()
	for offset := range time.Duration(5) {
		c := scripted(t, func(*Options) {})
		slow := c.servers[2]
		slow.held = true
		c.pass(time.Second)
		c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
		until(t, c, time.Second, time.Millisecond, c.servers[1].writes)
		c.pass(150 * time.Millisecond)
		require.True(t, slow.links[0].leaving)
		c.crash(c.servers[1], false, 10*time.Second)
		c.pass(3*time.Second + offset*time.Millisecond)
		slow.held = false
		c.pass(2 * time.Minute)
		c.whole(t, c.commitOn(c.primary()))
	}
}

// The former primary rejoins before the first write, which semi-sync does not protect yet.
func TestAsynchronousPromotionIsJudgedWhenItIsMade(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) {
		o.Servers, o.Mode, o.Cuts, o.DefaultFlush, o.WriteEvery = 2, election.MajorityOfRunning, true, true, 24*time.Hour
		o.Layout.NoAcknowledger, o.State = operation.NoAcknowledgerAsync, false // the row "alone" would protect the write
	})
	old, next := c.servers[0], c.servers[1]
	c.commitOn(old)
	c.commitOn(old)
	c.crashLosingLast(old, 100*time.Millisecond)
	for end := c.w.now + time.Minute; c.w.now < end && !c.acknowledges(next); {
		c.pass(time.Millisecond)
	}
	w := c.commitOn(next)
	require.True(t, w.acked && !w.safe)
	require.Nil(t, c.w.failed)
}

func TestCheckerRejectsAsynchronousPromotionBesideAnAcknowledger(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Layout.NoAcknowledger = operation.NoAcknowledgerAsync })
	c.crash(c.servers[0], false, time.Hour)
	c.rest()
	c.primary().semi.primary = false
	c.commitOn(c.primary())
	require.ErrorContains(t, c.w.failed, "P4")
}

// s1 cannot be set read-only while its commits wait, and has all that the replicas of s2 have.
func TestFailoverThatAdoptsAFormerPrimaryStrandsItsSuccessor(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.WriteProbe, o.WriteEvery = true, 24*time.Hour })
	first, second := c.servers[0], c.servers[1]
	c.commitOn(first)
	for _, s := range []*server{first, second} {
		s.hang(c.w.now + time.Hour)
		c.jammed = s
		c.commitOn(s)
		c.rest()
	}
	c.offered(t, first, "after both failovers")
	require.True(t, second.data.rows[len(second.log)-1].stranded)
}

// The failover has repointed s3, and has not stored the promotion.
func TestReplicaLeavesASuccessorThatCrashedAtItsPromotion(t *testing.T) {
	t.Parallel()
	c := idleInstalled(t, true, true)
	old, next := c.servers[0], c.servers[1]
	old.freeze(c.w.now + 20*time.Second)
	c.commitOn(old)
	until(t, c, 10*time.Second, 100*time.Microsecond, next.writes)
	require.True(t, next.writes())
	c.kill(c.leader(), false)
	c.crash(next, false, 20*time.Second)
	c.pass(2 * time.Minute)
	c.requireSound(t, c.servers[2].links[0].from == c.primary(), "s3 follows %s", c.servers[2].links[0].from.name)
}
