package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func (c *cluster) pass(d time.Duration) { c.w.run(c.w.now + d) }

// looping is an asynchronous cluster with default timing, in which a crash is not proof of death.
func looping(t *testing.T) *cluster {
	return scripted(t, func(o *Options) { o.SemiSync, o.Interval, o.Timeout = false, 2*time.Second, 3*time.Second })
}

// crashes has a server crash two seconds after each start, and start five seconds later.
func (c *cluster) crashes(s *server, times int) {
	for range times {
		c.crash(s, false, 5*time.Second)
		c.pass(7 * time.Second)
	}
}

func TestPrimaryInACrashLoopIsReplaced(t *testing.T) {
	t.Parallel()
	c := looping(t)
	p := c.servers[0]
	c.crashes(p, 7)
	c.pass(5 * time.Second)
	c.offered(t, c.servers[1], "after seven crashes")
	c.rest()
	require.False(t, c.diverged(), "nothing was lost")
}

func TestPrimaryThatRestartsIsKept(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]func(*cluster, *server){
		"twice": func(c *cluster, p *server) { c.crashes(p, 2) },
		"now and then": func(c *cluster, p *server) {
			for range 4 {
				c.crashes(p, 1)
				c.pass(3 * time.Minute)
			}
		},
		"during a pause": func(c *cluster, p *server) {
			p.cnf.readOnly = false
			c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
			c.pass(5 * time.Second)
			c.crashes(p, 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := looping(t)
			restart(c, c.servers[0])
			c.pass(10 * time.Second)
			c.kept(t, c.servers[0])
		})
	}
}

// The replicas cannot reach the primary, which has commits that they lack.
func TestCrashLoopLosesNothingThatThePrimaryStillHas(t *testing.T) {
	t.Parallel()
	c := looping(t)
	p := c.servers[0]
	for _, r := range c.servers[1:] {
		c.net.part(p.name, r.name, c.w.now+time.Hour)
	}
	c.pass(3 * time.Second)
	c.crashes(p, 3)
	c.pass(time.Minute)
	c.kept(t, p)
}

// loseAcknowledgements has a commit wait, and then ends the replicas' connections before they can acknowledge it.
func loseAcknowledgements(t *testing.T, received bool) (c *cluster, p *server) {
	c = scripted(t, func(o *Options) { o.WriteEvery, o.Pool = 24*time.Hour, 1 })
	p = c.servers[0]
	for _, r := range c.servers[1:] {
		if c.net.cut(r.name, p.name, c.w.now+time.Second); !received {
			c.net.part(r.name, p.name, c.w.now+time.Hour)
		}
	}
	c.write(c.leader().index)
	c.pass(500 * time.Millisecond)
	for _, r := range c.servers[1:] {
		if received {
			r.links[0].begin()
		}
	}
	require.Len(t, p.waiting, 1)
	return c, p
}

func TestLostAcknowledgementsAreReleased(t *testing.T) {
	t.Parallel()
	c, p := loseAcknowledgements(t, true)
	c.pass(10 * time.Second)
	require.Empty(t, p.waiting)
	require.Equal(t, 1, p.noTx)
	c.rest()
	c.kept(t, p)
	require.Equal(t, monitor.HealthOK, c.leader().View().Health)
}

func TestCommitThatNoReplicaHasIsNotReleased(t *testing.T) {
	t.Parallel()
	c, p := loseAcknowledgements(t, false)
	c.rest()
	require.Nil(t, c.w.failed)
	require.Len(t, p.waiting, 1)
}

func TestHealthEndsTheFailoverBlock(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Block, o.AutoAck = time.Hour, time.Minute })
	blocked := func() bool {
		return slices.ContainsFunc(c.monitors, func(m *instance) bool { return m.View().Operations.Blocked != "" })
	}
	c.crash(c.servers[0], false, 5*time.Minute)
	c.pass(5*time.Minute + 45*time.Second)
	require.True(t, blocked(), "the former primary has been back for less than a minute")

	c.crash(c.servers[2], false, 100*time.Millisecond)
	c.pass(45 * time.Second)
	require.True(t, blocked(), "a replica has restarted")

	c.replaceMonitors()
	c.pass(45 * time.Second)
	require.True(t, blocked(), "no monitor knows what happened before it started")

	c.pass(time.Minute)
	require.False(t, blocked())
	c.acknowledged = c.w.now
	c.replaceMonitors()
	c.rest()
	c.crash(c.servers[1], false, time.Hour)
	c.rest()
	require.Nil(t, c.w.failed)
	require.NotEqual(t, c.servers[1], c.primary())
	c.offered(t, c.primary(), "after the second failure")
}

func TestRecordsDateTheOutage(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(*Options) {})
	last := func(kind operation.Kind) operation.Record {
		list := c.leader().History()
		return list[slices.IndexFunc(list, func(r operation.Record) bool { return r.Kind == kind })]
	}
	c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
	c.rest()
	r := last(operation.Switchover)
	require.WithinRange(t, *r.WritesStoppedAt, r.StartedAt, *r.TurnedAt)
	require.WithinRange(t, *r.WritesResumedAt, *r.TurnedAt, *r.EndedAt)

	c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
	c.pass(5 * time.Second)
	c.crash(c.servers[1], false, time.Hour)
	c.pass(90 * time.Second)
	c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
	c.rest()
	r = last(operation.Failover)
	require.InDelta(t, 90, r.WritesResumedAt.Sub(*r.WritesStoppedAt).Seconds(), 2)
	require.Less(t, r.EndedAt.Sub(r.StartedAt), 5*time.Second)
}
