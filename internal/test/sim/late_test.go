package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// TestLateByteIsCounted has the primary stand still, for less than its followers notice,
// while the last that its publisher ever sends arrives, and the network split meanwhile. The
// session that publishes it lives for a wait_timeout from when the server goes on. In every
// other run the followers stand still too, as on one host with it.
func TestLateByteIsCounted(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, x := range []struct{ interval, timeout time.Duration }{
		{2 * time.Second, 3 * time.Second}, {5 * time.Second, 10 * time.Second}, {time.Second, time.Second}, {200 * time.Millisecond, 400 * time.Millisecond}, {10 * time.Second, time.Second},
	} {
		for part := range 40 {
			c := calm(uint64(part+1), func(o *Options) {
				o.Interval, o.Timeout, o.Floor, o.Servers, o.FenceMinority = x.interval, x.timeout, 5*time.Second, 3, false
			})
			c.w.run(settledIn(c.opt) + x.interval*time.Duration(part%7)/7)
			old, leader := c.check.published, c.leader()
			require.NotNil(t, leader)
			for cn := leader.conns[old.index]; !cn.busy; {
				c.w.run(c.w.now + 100*time.Microsecond)
			}
			still := (x.interval + 2*x.timeout) * time.Duration(part/2+1) / 20
			old.freeze(c.w.now + still)
			for _, m := range c.monitors {
				if m != leader && part%2 == 1 {
					c.freeze(m, still)
				}
			}
			c.w.run(c.w.now + 5*time.Millisecond)
			split(c, leader, old)
			c.w.run(c.w.now + 2*c.opt.timing().StaleAfter())
			require.Nil(t, c.w.failed, "interval %v, timeout %v, stood still for %v", x.interval, x.timeout, still)
			require.NotSame(t, old, c.check.published)
			c.end()
		}
	}
}

// split leaves a primary alone with all monitors but one.
func split(c *cluster, leader *instance, primary *server) {
	until := c.w.now + time.Hour
	cut := func(a, b string) { c.net.part(a, b, until) }
	cut(leader.name, primary.name)
	for _, s := range c.servers {
		if s == primary {
			continue
		}
		cut(s.name, primary.name)
		for _, m := range c.monitors {
			if m != leader {
				cut(m.name, s.name)
			}
		}
	}
}

// TestPausedMachineIsNotTakenForASignOfLife is of a primary whose machine is paused, between
// two looks, after it has read the last that its publisher sent: its clock stands still, and so
// it says that its sessions were silent for less than they were.
func TestPausedMachineIsNotTakenForASignOfLife(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, x := range []struct{ interval, timeout time.Duration }{
		{2 * time.Second, 3 * time.Second}, {5 * time.Second, 10 * time.Second}, {time.Second, time.Second}, {10 * time.Second, time.Second},
	} {
		for part := range 60 {
			c := calm(uint64(part+1), func(o *Options) {
				o.Interval, o.Timeout, o.Floor, o.Servers, o.FenceMinority = x.interval, x.timeout, 5*time.Second, 3, false
			})
			c.w.run(settledIn(c.opt) + x.interval*time.Duration(part%7)/7)
			old, leader := c.check.published, c.leader()
			require.NotNil(t, leader)
			cn := leader.conns[old.index]
			for last := cn.ses.last; cn.ses.last == last; {
				c.w.run(c.w.now + 50*time.Microsecond)
			}
			split(c, leader, old)
			c.w.run(c.w.now + c.opt.timing().WaitTimeout*time.Duration(part%10+1)/12)
			old.pause((x.interval + x.timeout) * time.Duration(part/10+1) / 6)
			c.w.run(c.w.now + 2*c.opt.timing().StaleAfter())
			require.Nil(t, c.w.failed, "interval %v, timeout %v, part %d", x.interval, x.timeout, part)
			require.NotSame(t, old, c.check.published)
			c.end()
		}
	}
}

// pause has the machine of a server stand still, and its clock.
func (s *server) pause(d time.Duration) {
	s.c.w.after(d, func() {
		for _, ses := range s.sorted() {
			ses.last += d
			last := ses.last
			s.c.w.after(time.Duration(float64(ses.idle)/s.rate)-(s.c.w.now-last), func() {
				s.awake(func() {
					if ses.alive && ses.last == last {
						s.end(ses, "idle for wait_timeout")
					}
				})
			})
		}
	})
	s.freeze(s.c.w.now + d)
}

// Without a flashback, commits still wait on the abandoned successor when the backup ends.
func TestWithdrawnIntentRepointsNoReplica(t *testing.T) {
	t.Parallel()
	c := installedCluster(t, "MariaDB")
	old, next, replica := c.servers[0], c.servers[1], c.servers[2]
	next.undoing.obstacle = "a table has no primary key"
	c.backUp(replica, 30*time.Second)
	c.commitOn(old)
	c.pass(100 * time.Millisecond)
	c.command(c.leader(), switchoverTo(next.name))
	until(t, c, 10*time.Second, time.Millisecond, replica.isStopping)
	require.True(t, replica.isStopping() && next.writes())

	w := c.commitDirectly(next)
	c.restartMonitors(0)
	next.freeze(c.w.now + 20*time.Second)
	c.pass(20 * time.Second)
	require.True(t, old.writes(), "the intent was not withdrawn")
	c.pass(30 * time.Second)
	require.Nil(t, c.w.failed)
	require.False(t, w.acked)
	require.True(t, replica.follows(old))
}

// isStopping reports whether a session waits for both replication threads to stop.
func (s *server) isStopping() bool {
	return slices.ContainsFunc(s.sorted(), func(ses *session) bool { return ses.current == "STOP SLAVE ''" })
}
