package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
)

// scripted starts three semi-sync servers with the recommended settings, and waits until s1 is offered.
func scripted(t *testing.T, change func(*Options)) *cluster {
	o := Options{Servers: 3, Monitors: 2, Mode: election.MajorityOfAll, Interval: time.Second, Timeout: time.Second, Floor: time.Second,
		SemiSync: true, ReadOnly: true, State: true, Lag: 2 * time.Millisecond, NetTimeout: 4 * time.Second, WriteEvery: time.Second}
	change(&o)
	c := newCluster(1, o, true)
	t.Cleanup(func() {
		if c.describe(); t.Failed() {
			for _, line := range c.w.trace {
				t.Log(line)
			}
		}
		c.end()
		c = nil // package testing keeps the cleanup functions of parallel tests until all tests have ended
	})
	c.rest()
	c.offered(t, c.servers[0], "at the start")
	return c
}

// rest lets enough time pass for an election, a failover and the repairs after it.
func (c *cluster) rest() { c.w.run(c.w.now + 3*settledIn(c.opt)) }

// replaceMonitors restarts every monitor, so that none remembers the primary.
func (c *cluster) replaceMonitors() {
	for i, m := range c.monitors {
		c.kill(m, false)
		c.start(i)
	}
}

// freezeAmidWrite freezes the primary just before a write reaches it.
func (c *cluster) freezeAmidWrite(p *server) {
	c.write(c.leader().index)
	p.freeze(c.w.now + time.Hour)
}

// ringOf starts a cluster whose first size servers form a ring, headed by s1.
func ringOf(t *testing.T, size int, change func(*Options)) *cluster {
	c := scripted(t, func(o *Options) { o.Chain = size == 3; change(o) })
	p, last := c.servers[0], c.servers[size-1]
	p.slave, _ = last.last()
	l := &source{s: p, host: last.name, from: last, io: true, sql: true, ring: true, received: p.slave}
	p.links = append(p.links, l)
	l.begin()
	c.rest()
	return c
}

func TestRingGetsItsPrimaryBack(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 3} {
		for name, tc := range map[string]struct {
			servers         int // that restart
			monitors, state bool
		}{
			"primary restarts":                       {servers: 1},
			"all servers restart":                    {servers: 3},
			"everything restarts":                    {servers: 3, monitors: true, state: true},
			"everything restarts, no state recorded": {servers: 3, monitors: true},
		} {
			t.Run(fmt.Sprint(size, " ", name), func(t *testing.T) {
				c := ringOf(t, size, func(o *Options) { o.State = tc.state })
				for _, s := range c.servers[:tc.servers] {
					c.crash(s, false, 100*time.Millisecond)
				}
				if tc.monitors {
					c.replaceMonitors()
				}
				acked := c.stats.Acked
				c.rest()
				c.offered(t, c.servers[0], "after the restart")
				require.Greater(t, c.stats.Acked, acked+10)
			})
		}
	}
}

// The lost transactions come back around the ring and advance the primary's position, but are not applied.
func TestPrimaryInARingIsReplaced(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 3} {
		c := ringOf(t, size, func(o *Options) { o.SemiSync = false })
		p := c.servers[0]
		p.crash("crash")
		p.cut(len(p.log) - 3)
		p.slave, _ = p.last()
		p.links[0].received = p.slave
		p.boot()
		c.rest()
		c.offered(t, c.servers[1], "the primary has lost transactions")
	}
}

// Two failovers leave two former primaries that each have a write which nobody received, so nothing replicates
// from the primary. Monitors that did not see the failovers must still find it.
func TestRecordedPrimaryWithoutReplicas(t *testing.T) {
	t.Parallel()
	for name, restarts := range map[string]int{"all writable": 0, "former primaries read-only": 2, "all read-only": 3} {
		t.Run(name, func(t *testing.T) {
			c := scripted(t, func(*Options) {})
			for i, p := range c.servers[:2] {
				c.freezeAmidWrite(p)
				c.rest()
				p.goOn()
				c.rest()
				c.offered(t, c.servers[i+1], "after a failover")
			}
			require.True(t, c.diverged())
			for _, s := range c.servers[:restarts] {
				c.crash(s, false, 0)
			}
			c.replaceMonitors()
			c.rest()
			c.offered(t, c.servers[2], "new monitors")
		})
	}
}

// The state table names s1, but s2 has replaced it since and taken writes.
func TestOutdatedRecordIsNotBelieved(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Servers, o.Mode, o.Calm, o.SemiSync = 2, election.MajorityOfRunning, true, false })
	old, successor := c.servers[0], c.servers[1]
	c.freezeAmidWrite(old)
	c.rest()
	c.offered(t, successor, "after the failover")
	successor.state["primary"] = old.state["primary"]
	c.crash(successor, false, 0)
	c.replaceMonitors()
	old.goOn()
	c.rest()
	require.True(t, c.diverged())
	require.Same(t, successor, c.check.published)
}

// s2 replaces s1 and freezes before s3 has caught up. s1 returns without its last write, but with others that
// s3 lacks. Promoting s3 would lose them.
func TestFormerPrimaryHasWhatTheCandidateLacks(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(*Options) {})
	s1, s2, s3 := c.servers[0], c.servers[1], c.servers[2]
	c.net.part(s1.name, s3.name, time.Hour)
	c.net.part(s2.name, s3.name, time.Hour)
	c.w.run(c.w.now + 6*time.Second)
	s1.crash("crash")
	s1.loseTail(1)
	until(t, c, time.Minute, 10*time.Millisecond, func() bool { return s3.links[0].from == s2 })
	s2.freeze(time.Hour)
	s1.boot()
	require.Greater(t, len(s1.log), len(s3.log))
	c.rest()
	require.Nil(t, c.w.failed)
	require.True(t, s3.readOnly)

	c.net.heal()
	s2.goOn()
	c.rest()
	c.offered(t, s2, "it is back")
	require.True(t, s1.follows(s2) && s3.follows(s2))
}

// isolate cuts a replica off from everything, for long enough that the monitors see it gone from the primary.
func (c *cluster) isolate(s *server) {
	c.split(1<<s.index, time.Hour)
	c.w.run(c.w.now + c.opt.NetTimeout + time.Minute)
}

// A replica that is connected to a frozen primary, and that no monitor can reach, could acknowledge when that resumes.
func TestUnreachableAcknowledgerPreventsAFailover(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Servers = 5 })
	old := c.servers[0]
	for _, m := range c.monitors {
		c.net.part(m.name, "s5", time.Hour)
	}
	w := &write{c: c, from: c.leader(), sent: c.w.now}
	c.send(w, old)
	old.freeze(time.Hour)
	c.rest()
	c.waits(t)
	old.goOn()
	c.net.heal()
	c.rest()
	c.whole(t, w)
}

// A frozen primary resumes, and a replica that was away during the failover connects to it and acknowledges a
// write. Only a fence command can prevent that. Without one, both servers keep the write for the operator.
func TestReplicaMissedByAFailover(t *testing.T) {
	t.Parallel()
	for _, fenceOften := range []int{0, 100} {
		c := scripted(t, func(o *Options) { o.Servers, o.FenceOften = 5, fenceOften })
		old, missed := c.servers[0], c.servers[4]
		c.isolate(missed)
		w := &write{c: c, from: c.leader(), sent: c.w.now}
		c.send(w, old)
		old.freeze(time.Hour)
		c.rest()
		c.net.join(old.name, missed.name)
		old.goOn()
		c.rest()
		c.net.heal()
		c.rest()
		c.offered(t, c.servers[1], "at the end")
		if fenceOften > 0 {
			require.False(t, w.acked)
			require.Empty(t, c.stats.Exempt)
			continue
		}
		require.Contains(t, c.stats.Exempt, p1MissedReplica.String())
		require.True(t, w.acked && old.has(w.gtid) && missed.has(w.gtid))
		require.Subset(t, c.faults(), []string{"not_joined s1", "not_joined s5"})
	}
}

// A secondary loses sight of a primary that has no replica and lacks a transaction of a diverged server.
func TestSecondaryFollowsAgainBesideADivergedServer(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.SemiSync, o.Apart = false, true })
	p, secondary := c.servers[0], c.monitors[1-c.leader().index]
	c.diverge(c.servers[1], c.servers[2])
	c.diverge(c.servers[2], c.servers[1])
	c.net.part(secondary.name, p.name, c.w.now+10*time.Second)
	c.rest()
	c.offered(t, p, "the partition has healed")
}

// The only replica of the recorded primary was stopped by an interrupted failover.
func TestRecordedPrimaryWithAStoppedReplica(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(*Options) {})
	old, primary, replica := c.servers[0], c.servers[1], c.servers[2]
	c.freezeAmidWrite(old)
	c.rest()
	old.goOn()
	replica.threads(false, "", "IO_THREAD", &answer{})
	c.replaceMonitors()
	c.rest()
	c.offered(t, primary, "new monitors")
	require.False(t, replica.follows(primary), "a person has stopped it")
	c.mustFinish(t, monitor.Command{Action: monitor.ActRejoin, Server: replica.name})
	require.True(t, replica.follows(primary))
}

// The channel to the relay is removed by the promotion, and must not be restarted like an external one.
func TestPromotionBehindARelay(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Chain, o.Layout.MustNot = true, []int{1} })
	relay, successor := c.servers[1], c.servers[2]
	c.servers[0].crash("crash")
	c.rest()
	c.offered(t, successor, "after the failover")
	require.True(t, relay.follows(successor))
}

// A new monitor cannot know whether the unreachable half of a pair has been made the primary.
func TestRingWaitsForAnUnreachablePeer(t *testing.T) {
	t.Parallel()
	c := ringOf(t, 2, func(o *Options) { o.Servers = 5 })
	p, peer, leader := c.servers[0], c.servers[1], c.leader()
	c.net.part(c.monitors[1-leader.index].name, peer.name, time.Hour)
	c.kill(leader, false)
	p.readOnly, p.sealedAt = true, c.w.now
	c.rest()
	require.NotNil(t, c.leader())
	require.True(t, p.readOnly)
	c.net.heal()
	c.rest()
	c.offered(t, p, "the peer is seen to be read-only")
}

// Only a server that must not be promoted has the last writes, and the successor is slow to apply them.
func TestSuccessorCatchesUp(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Layout.MustNot = []int{2} })
	old, successor, donor := c.servers[0], c.servers[1], c.servers[2]
	c.net.part(old.name, successor.name, time.Hour)
	c.w.run(c.w.now + 6*time.Second)
	require.True(t, successor.lacks(donor))
	c.slowApply[successor.name] = c.w.now + 15*time.Second
	old.crash("crash")
	c.rest()
	c.offered(t, successor, "after the failover")
	require.Empty(t, c.stats.Exempt)
}

// join ends a partition between two hosts.
func (n *network) join(a, b string) {
	delete(n.drop, [2]string{a, b})
	delete(n.drop, [2]string{b, a})
}
