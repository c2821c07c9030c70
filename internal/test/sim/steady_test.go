package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// steadyRuns is how many clusters each test here looks at.
const steadyRuns = 30

// offered holds that every monitor that runs offers a server.
func (c *cluster) offered(t *testing.T, s *server, when string) {
	t.Helper()
	require.Nil(t, c.w.failed, "seed %d, %s", c.seed, when)
	for _, m := range c.monitors {
		if !m.gone {
			p, _, ok := m.Primary()
			require.True(t, ok && p.Name == s.name, "seed %d, %s, at %v: %s: %s", c.seed, when, c.w.now, m.name, m.View().Reason)
		}
	}
}

// kept holds that no monitor has done anything, and that all offer the primary.
func (c *cluster) kept(t *testing.T, p *server) {
	t.Helper()
	for _, m := range c.monitors {
		require.Empty(t, m.Operations(), "seed %d: %s", c.seed, m.name)
	}
	c.offered(t, p, "nothing has happened")
}

// harmless does one thing that touches neither the primary nor its monitor nor, by itself,
// the majority, and says what and how long it lasts.
func (c *cluster) harmless(r *rand.Rand, leader *instance) (what string, lasts time.Duration) {
	lasts = time.Duration(r.Int64N(int64(30 * time.Second)))
	s := c.servers[1+r.IntN(len(c.servers)-1)]
	m := c.monitors[r.IntN(len(c.monitors))]
	for m == leader {
		m = c.monitors[r.IntN(len(c.monitors))]
	}
	// A replica that only one side sees would take the majority of those that run from it.
	cut := c.opt.Mode == election.MajorityOfAll
	switch n := r.IntN(9); {
	case n == 0:
		c.crash(s, true, lasts)
		return s.name + " loses power", lasts
	case n == 1:
		s.freeze(c.w.now + lasts)
		return s.name + " stands still", lasts
	case n == 2:
		c.restart(m.index, lasts, func(m *instance) { c.kill(m, r.IntN(2) == 0) })
		return m.name + " is killed", lasts + c.opt.Timeout + time.Second
	case n == 3:
		c.restart(m.index, lasts, c.halt)
		return m.name + " is stopped", lasts + c.opt.Timeout + time.Second
	case n == 4:
		c.freeze(m, lasts)
		return m.name + " stands still", lasts
	case n == 5 && cut:
		c.net.cut(leader.name, s.name, c.w.now+lasts)
		return leader.name + " cannot reach " + s.name, lasts
	case n == 6:
		c.slowApply[s.name] = c.w.now + lasts
		return s.name + " lags", lasts
	default:
		c.crash(s, false, lasts)
		return s.name + " ends", lasts
	}
}

// TestNobodyLosesSightWhileOthersComeAndGo: replicas and secondary monitors end, stand still and
// come back, one after the other. All that time every monitor that runs offers the primary, and
// nothing replaces it.
func TestNobodyLosesSightWhileOthersComeAndGo(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for seed := range uint64(steadyRuns) {
		r := generator(seed, "steady")
		c := calm(seed+1, func(o *Options) {
			o.Calm, o.Servers = r.IntN(2) == 0, 2+r.IntN(4)
			if o.Servers == 2 || o.Calm {
				o.Mode, o.Calm = election.MajorityOfRunning, true
			}
			o.Apart = r.IntN(2) == 0
		})
		c.w.run(settledIn(c.opt))
		leader, tm := c.leader(), c.opt.timing()
		require.NotNil(t, leader, "seed %d", seed+1)
		for range 6 {
			what, lasts := c.harmless(r, leader)
			what = fmt.Sprintf("seed %d, interval %v, timeout %v, %v, %d servers, at %v: %s", seed+1, c.opt.Interval, c.opt.Timeout, c.opt.Mode, c.opt.Servers, c.w.now, what)
			for end := c.w.now + lasts + settledIn(c.opt); c.w.now < end; {
				c.w.run(c.w.now + c.opt.Interval/20)
				require.Nil(t, c.w.failed, what)
				for _, m := range c.monitors {
					if m == nil || m.gone || m.stopping || m.frozen > c.w.now {
						continue
					}
					if lately := max(m.began, m.frozen) + tm.WaitTimeout + 2*tm.Interval + 2*tm.Timeout; c.w.now < lately {
						continue // it does not know yet whether what is published is old
					}
					p, _, ok := m.Primary()
					require.True(t, ok, "%s: %s at %v: %s", what, m.name, c.w.now, m.View().Reason+": "+m.View().Monitor.Reason)
					require.Equal(t, "s1", p.Name, what)
				}
			}
		}
		c.end()
	}
}

// TestLivingPrimaryIsKept: the primary monitor alone is told, for a moment, that the primary is
// dead. Its replicas are connected to it: it is not replaced.
func TestLivingPrimaryIsKept(t *testing.T) {
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) { o.Forged, o.Everywhere = true, true })
		c.w.run(settledIn(c.opt) + time.Duration(generator(seed, "when").Int64N(int64(c.opt.Interval))))
		leader := c.leader()
		require.NotNil(t, leader, "seed %d", seed+1)
		c.net.refuse[[2]string{leader.name, "s1"}] = c.w.now + c.opt.timing().FailoverAfter() - c.opt.Interval
		c.w.run(c.w.now + 2*settledIn(c.opt))
		require.Nil(t, c.w.failed, "seed %d", seed+1)
		for _, m := range c.monitors {
			for _, r := range m.Operations() {
				require.Failf(t, "an operation", "seed %d: %s from %s to %s: %s", seed+1, r.Kind, r.From, r.To, r.Reason)
			}
			p, _, ok := m.Primary()
			require.True(t, ok && p.Name == "s1", "seed %d: %s: %s", seed+1, m.name, m.View().Reason)
		}
		c.end()
	}
}

// TestSettlingMonitorChangesNothing: a monitor that has taken over leaves a replica writable which a
// person has opened until it has settled.
func TestSettlingMonitorChangesNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(*Options) {})
		c.w.run(settledIn(c.opt))
		leader, s := c.leader(), c.servers[len(c.servers)-1]
		require.NotNil(t, leader, "seed %d", seed+1)
		c.halt(leader)
		c.w.run(c.w.now + c.opt.Timeout/10)
		s.readOnly, s.opened = false, true
		settled := false
		for end := c.w.now + settledIn(c.opt); c.w.now < end && !s.readOnly; {
			c.w.run(c.w.now + time.Millisecond)
			settled = settled || c.leader() != nil
		}
		require.Nil(t, c.w.failed, "seed %d", seed+1)
		require.True(t, settled, "seed %d", seed+1)
		require.True(t, s.readOnly, "seed %d: it is not set read-only after that", seed+1)
		c.end()
	}
}

// TestTakingOverAsksWhoIsThePrimary: a monitor that has taken over reads what the one before has
// noted since, before it may act.
func TestTakingOverAsksWhoIsThePrimary(t *testing.T) {
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) { o.State = true })
		c.w.run(settledIn(c.opt))
		require.NotNil(t, c.leader(), "seed %d", seed+1)
		c.kill(c.leader(), true)
		var next *instance
		var since, asked time.Duration
		for end := c.w.now + 2*settledIn(c.opt) + c.opt.timing().WaitTimeout; c.w.now < end && c.leader() == nil; {
			if next != nil && asked < since {
				asked = c.reads[next.name]
			}
			c.w.run(c.w.now + time.Millisecond)
			for _, m := range c.monitors {
				if role, _ := m.Role(); role == election.Settling && !m.gone && !m.stopping && next == nil {
					next, since = m, c.w.now-2*time.Millisecond
				}
			}
		}
		require.Same(t, next, c.leader(), "seed %d", seed+1)
		require.GreaterOrEqual(t, asked, since, "seed %d: %s took over at %v", seed+1, next.name, since)
		require.LessOrEqual(t, asked, since+c.opt.Interval, "seed %d: %s took over at %v", seed+1, next.name, since)
		c.end()
	}
}

// TestFullPrimaryIsKept: the primary has no connection left, for any monitor or replica. It
// runs, and is not replaced.
func TestFullPrimaryIsKept(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(*Options) {})
		c.w.run(settledIn(c.opt) + time.Duration(generator(seed, "when").Int64N(int64(c.opt.Interval))))
		p := c.check.published
		p.full = c.w.now + 2*c.opt.timing().StaleAfter()
		for _, m := range c.monitors {
			c.endSessions(m, nil, p)
		}
		for _, s := range c.servers {
			for _, l := range s.links {
				l.begin() // nor for a replica, which could tell that it lives
			}
		}
		c.w.run(p.full + 2*settledIn(c.opt))
		c.kept(t, p)
		c.end()
	}
}

// TestRejoinIsDoneWhenItIsSeen: a former primary that comes back and cannot reach the new one is
// not said to have joined it.
func TestRejoinIsDoneWhenItIsSeen(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) { o.Apart, o.Chain, o.ReadOnly = false, false, true })
		c.w.run(settledIn(c.opt))
		old := c.check.published
		old.crash("crash")
		for end := c.w.now + 2*settledIn(c.opt); c.w.now < end && c.check.published == old; {
			c.w.run(c.w.now + 10*time.Millisecond)
		}
		require.NotSame(t, old, c.check.published, "seed %d", seed+1)
		until := c.w.now + 3*time.Minute
		c.net.part(old.name, c.check.published.name, until)
		old.boot()
		joined := func() bool {
			return slices.ContainsFunc(c.leader().Operations(), func(r operation.Record) bool {
				return r.Kind == operation.Rejoin && r.To == old.name && r.Outcome == operation.Done
			})
		}
		c.w.run(until)
		require.False(t, joined(), "seed %d", seed+1)
		c.w.run(until + 3*time.Minute)
		require.Nil(t, c.w.failed, "seed %d", seed+1)
		require.True(t, old.follows(c.check.published), "seed %d: %s", seed+1, old)
		c.end()
	}
}

// TestSwitchoverBesideADivergedServer: one server replicates from nobody and has what another one
// has written and nobody else has got. The two others change places, and every monitor follows that.
func TestSwitchoverBesideADivergedServer(t *testing.T) {
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) { o.Servers, o.Chain, o.State = 3, false, seed%2 == 0 })
		c.w.run(settledIn(c.opt))
		old, diverged := c.check.published, c.servers[2]
		c.diverge(diverged, c.servers[0])
		c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: c.servers[1].name})
		c.w.run(c.w.now + 30*time.Second)
		require.NotEqual(t, old.name, c.check.published.name, "seed %d", seed+1)
		c.offered(t, c.servers[1], "after the switchover")
		c.end()
	}
}

// TestStopDuringASwitchover: the only monitor is stopped at every instant of a switchover. It
// leaves one server that takes writes: nobody else is there to see to that.
func TestStopDuringASwitchover(t *testing.T) {
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) { o.Monitors, o.Chain, o.State = 1, false, seed%2 == 0 })
		c.w.run(settledIn(c.opt))
		m, old := c.leader(), c.check.published
		c.command(m, monitor.Command{Action: monitor.ActSwitchover, Server: c.servers[1].name})
		for range seed {
			c.w.run(c.w.now + 2*time.Millisecond)
		}
		c.halt(m)
		c.w.run(c.w.now + 30*time.Second)
		require.Nil(t, c.w.failed, "seed %d", seed+1)
		require.True(t, m.gone, "seed %d", seed+1)
		open := 0
		for _, s := range c.servers {
			if !s.readOnly {
				open++
			}
		}
		require.Equal(t, 1, open, "seed %d: %s, %s", seed+1, old, c.servers[1])
		c.end()
	}
}

// TestSwitchoverIsNotedWhereAnswersAreLate: no answer comes within a quarter of an interval. That a
// switchover has set the primary read-only can be read all the same, by whoever comes after its monitor.
func TestSwitchoverIsNotedWhereAnswersAreLate(t *testing.T) {
	t.Parallel()
	for seed := range uint64(steadyRuns) {
		c := calm(seed+1, func(o *Options) {
			o.Interval, o.Timeout, o.Servers, o.Monitors, o.Chain, o.State = 200*time.Millisecond, time.Second, 3, 1, false, true
		})
		c.net.slow["m1"] = slowness{time.Hour, 90 * time.Millisecond}
		c.w.run(settledIn(c.opt))
		old := c.check.published
		c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: c.servers[1].name})
		until(t, c, 10*time.Second, time.Millisecond, func() bool { return old.readOnly })
		require.True(t, old.readOnly, "seed %d", seed+1)
		require.True(t, slices.ContainsFunc(c.servers, func(s *server) bool { return s.state["switchover"].value != "" }), "seed %d", seed+1)
		c.end()
	}
}
