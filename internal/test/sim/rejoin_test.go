package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// The tests in this file move the primary while servers are away, and require a whole cluster once they are back.

// ofThoseRunning lets a single asynchronous server be a majority.
func ofThoseRunning(o *Options) { o.Mode, o.Calm, o.SemiSync = election.MajorityOfRunning, true, false }

func TestReplicaThatMissedAFailoverIsRepointed(t *testing.T) {
	t.Parallel()
	c := scripted(t, ofThoseRunning)
	for _, s := range []*server{c.servers[2], c.servers[0]} {
		c.crash(s, false, time.Hour)
		c.rest()
	}
	w := c.commitOn(c.servers[1])
	c.servers[0].boot() // first, so that the replica finds its old source
	c.servers[2].boot()
	c.rest()
	c.starAround(t, c.servers[1])
	c.whole(t, w)
}

func TestTwoFormerPrimariesRejoin(t *testing.T) {
	t.Parallel()
	c := scripted(t, ofThoseRunning)
	var writes []*write
	for i, s := range c.servers[:2] {
		c.crash(s, false, time.Hour)
		c.rest()
		c.offered(t, c.servers[i+1], "after a failover")
		writes = append(writes, c.commitOn(c.servers[i+1]))
	}
	c.servers[0].boot()
	c.servers[1].boot()
	c.rest()
	c.starAround(t, c.servers[2])
	for _, w := range writes {
		c.whole(t, w)
	}
}

func TestTwoServersFailOverAndBack(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { ofThoseRunning(o); o.Servers = 2 })
	for i, s := range c.servers {
		c.crash(s, false, time.Hour)
		c.rest()
		w := c.commitOn(c.servers[1-i])
		s.boot()
		c.rest()
		c.starAround(t, c.servers[1-i])
		c.whole(t, w)
	}
}

func TestReplicaLeavesADeadRelay(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Chain, o.SemiSync = true, false })
	primary, relay, below := c.servers[0], c.servers[1], c.servers[2]
	require.Same(t, relay, below.links[0].from)
	require.Contains(t, c.leader().View().Servers[1].State, "Relay")

	c.crash(relay, false, time.Hour)
	c.pass(c.opt.timing().Settle - roundTrips)
	require.Same(t, relay, below.links[0].from, "the relay may be restarting")
	c.rest()
	require.True(t, below.follows(primary))
	relay.boot()
	c.rest()
	c.starAround(t, primary)
}

func TestSwitchoverToARelay(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { asPrepared(o); o.Chain = true })
	w := c.commitOn(c.servers[0])
	require.Empty(t, c.mustFinish(t, switchoverTo("s2")).Warnings)
	c.starAround(t, c.servers[1])
	c.whole(t, w)
}

func TestReplicaThatMissedASwitchoverIsRepointed(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ leave, comeBack func(*server) }{
		"down": {func(s *server) { s.crash("crash") }, (*server).boot},
		"stopped": {
			func(s *server) { s.byHand(false, s.links[0], "") },
			func(s *server) { s.byHand(true, s.links[0], "") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := scripted(t, asPrepared)
			tc.leave(c.servers[2])
			c.rest()
			c.mustFinish(t, switchoverTo("s2"))
			w := c.commitOn(c.servers[1])
			require.True(t, w.acked, "the former primary acknowledges")
			tc.comeBack(c.servers[2])
			c.rest()
			c.starAround(t, c.servers[1])
			c.whole(t, w)
		})
	}
}

// waitingSwitchover returns a cluster whose primary is read-only while s2 applies the write.
func waitingSwitchover(t *testing.T) (*cluster, *write, string) {
	t.Helper()
	c := scripted(t, asPrepared)
	c.slowApply["s2"] = c.w.now + 10*time.Second
	var w *write
	for range 3 {
		w = c.commitOn(c.servers[0])
	}
	reply := c.mustAccept(t, monitor.Command{Action: monitor.ActSwitchover, Server: "s2", Force: true})
	require.Equal(t, "s2: catch up", c.leader().View().Operations.Running.Step)
	require.True(t, c.servers[0].readOnly)
	return c, w, reply.ID
}

func TestPrimaryDiesDuringASwitchover(t *testing.T) {
	t.Parallel()
	c, w, id := waitingSwitchover(t)
	m, old := c.leader(), c.servers[0]
	c.crash(old, false, time.Hour)
	c.pass(c.opt.Interval + c.opt.Timeout)
	record, _ := m.Operation(id)
	require.NotNil(t, record.EndedAt, "it waits for a target although the primary is gone")
	require.NotEqual(t, operation.Done, record.Outcome)

	c.rest()
	record = m.Operations()[0]
	require.True(t, record.Kind == operation.Failover && record.Automatic, "%+v", record)
	old.boot()
	c.rest()
	c.starAround(t, c.byName(record.To))
	c.whole(t, w)
}

func TestMonitorIsCutOffDuringASwitchover(t *testing.T) {
	t.Parallel()
	c, w, _ := waitingSwitchover(t)
	first := c.leader()
	c.cutOff(first, time.Hour, "s1", "s2", "s3")
	c.rest()
	require.NotSame(t, first, c.leader())
	require.False(t, c.servers[0].readOnly)
	c.net.heal()
	c.rest()
	c.starAround(t, c.servers[0])
	c.whole(t, w)
}
