package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/recovery"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

var thirdVotes = []string{"witness", "delayed"}

func newPair(t *testing.T, layout, flavor string, change func(*Options)) *cluster {
	t.Helper()
	return scripted(t, func(o *Options) {
		if asPrepared(o); flavor == "MySQL" {
			*o = o.onMySQL()
		}
		*o = o.asPair(layout)
		o.Rebuild, o.AutoAck, o.WriteEvery = true, 10*time.Second, 2*time.Second
		change(o)
	})
}

// eachPair runs a test for some layouts on both flavors.
func eachPair(t *testing.T, name string, layouts []string, change func(*Options), test func(t *testing.T, c *cluster, s1, s2 *server)) {
	for _, layout := range layouts {
		for _, flavor := range []string{"MariaDB", "MySQL"} {
			t.Run(name+"/"+layout+"/"+flavor, func(t *testing.T) {
				t.Parallel()
				c := newPair(t, layout, flavor, change)
				test(t, c, c.servers[0], c.servers[1])
			})
		}
	}
}

func (c *cluster) requireAlone(t *testing.T, s *server) {
	t.Helper()
	require.Nil(t, c.w.failed)
	require.True(t, c.confirmsOn(s), "%s confirms nothing", s.name)
	require.Equal(t, s.name, s.named())
	require.True(t, slices.ContainsFunc(c.monitors, func(m *instance) bool { return !m.gone && m.reports("semi_sync_suspended") }))
}

// requireLossless ends all faults, and requires a lossless pair that has every confirmed write.
func (c *cluster) requireLossless(t *testing.T) {
	t.Helper()
	// Most cases are whole long before the time that L1 allows.
	for end := c.w.now + c.heal(); c.w.now < end && c.w.failed == nil; {
		c.pass(20 * time.Second)
		if m := c.leader(); m != nil && healthy(m.View(), c.primary()) && c.primary().named() == "" {
			break
		}
	}
	c.check.checkLosses()
	c.check.converged()
	require.Nil(t, c.w.failed)
	require.Empty(t, c.stats.Lost)
	p := c.primary()
	require.True(t, c.partner(p).follows(p), c.partner(p).String())
	require.True(t, c.confirmsOn(p) && p.semi.primary)
}

func (c *cluster) beginMaintenance(s *server) {
	c.meddled = true
	c.command(c.leader(), monitor.Command{Action: monitor.ActMaintenance, Server: s.name, Value: "on"})
}

func TestPairWithAThirdVoteSurvivesAnyOneFailure(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	failures := map[string]func(*cluster, *server){
		"crashes":     func(_ *cluster, s *server) { s.crash("crash") },
		"loses power": func(c *cluster, s *server) { c.crash(s, true, time.Hour) },
		"freezes":     func(c *cluster, s *server) { s.freeze(c.w.now + 40*time.Second) },
		"is cut off with a monitor": func(c *cluster, s *server) {
			c.split(1<<s.index|1<<(len(c.servers)+c.leader().index), time.Hour)
		},
	}
	for name, fail := range failures {
		for i := range 3 {
			eachPair(t, fmt.Sprintf("s%d %s", i+1, name), thirdVotes, unchanged, func(t *testing.T, c *cluster, _, _ *server) {
				c.burst(0)
				c.pass(10 * time.Millisecond)
				fail(c, c.servers[i])
				c.pass(30 * time.Second)
				if i < 2 {
					c.requireAlone(t, c.partner(c.servers[i]))
				} else {
					require.True(t, c.confirmsOn(c.servers[0]) && c.servers[0].semi.primary)
				}
				c.requireLossless(t)
			})
		}
	}
}

func TestPairWithoutAThirdVote(t *testing.T) {
	t.Parallel()
	pair := []string{"pair"}
	eachPair(t, "commits wait when the replica fails", pair, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		s2.crash("crash")
		c.pass(time.Minute)
		require.False(t, c.confirmsOn(s1))
		require.True(t, c.leader().reports("commits_wait"))
		c.requireLossless(t)
	})
	listed := func(o *Options) { o.Members = true }
	eachPair(t, "recover lets the primary go on", pair, listed, func(t *testing.T, c *cluster, s1, s2 *server) {
		s2.crash("crash")
		c.pass(20 * time.Second)
		require.NoError(t, c.recoverAs(t, recovery.Request{Server: s1.name}, -1))
		c.pass(20 * time.Second)
		c.requireAlone(t, s1)
		c.requireLossless(t)
	})
	eachPair(t, "a dead primary is replaced", pair, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		s1.crash("crash")
		c.pass(30 * time.Second)
		c.requireAlone(t, s2)
		c.requireLossless(t)
	})
	for side := range 2 {
		eachPair(t, fmt.Sprint("one side of a partition confirms/", side), pair, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
			c.splitPair(side, time.Hour)
			c.pass(time.Minute)
			require.True(t, s2.writes() && !s2.semi.primary)
			require.NotEmpty(t, s1.waiting)
			c.requireLossless(t)
			require.Same(t, s2, c.primary())
		})
	}
	eachPair(t, "a former primary that returns first confirms nothing", pair, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		s1.crash("crash")
		c.pass(30 * time.Second)
		c.requireAlone(t, s2)
		s2.crash("crash")
		c.replaceMonitors()
		s1.boot()
		c.pass(time.Minute)
		require.False(t, c.confirmsOn(s1))
		c.requireLossless(t)
	})
}

// announcements are the ways in which an operator tells the monitors that a server is about to stop.
var announcements = map[string]func(*cluster, *server){
	"maintenance": (*cluster).beginMaintenance,
	"stop hook":   func(c *cluster, s *server) { c.command(c.leader(), switchFrom(s.name)) },
}

// stopReplica requires that writes go on while s2 stops as announced.
func (c *cluster) stopReplica(t *testing.T, announce func(*cluster, *server)) {
	t.Helper()
	announce(c, c.servers[1])
	c.pass(3 * time.Second)
	c.shutDown(c.servers[1], time.Hour)
	for range 20 {
		require.True(t, c.confirmsOn(c.servers[0]))
	}
	c.requireAlone(t, c.servers[0])
}

func TestPrimaryOfAPairCrashesDuringPlannedWork(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for name, announce := range announcements {
		for _, monitorsToo := range []bool{false, true} {
			title := fmt.Sprint(name, "/monitors=", monitorsToo)
			eachPair(t, title, pairLayouts, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
				c.stopReplica(t, announce)
				if s1.crash("crash"); monitorsToo {
					c.replaceMonitors()
				}
				s2.boot()
				c.pass(20 * time.Second)
				c.command(c.leader(), monitor.Command{Action: monitor.ActMaintenance, Server: s2.name})
				c.pass(30 * time.Second)
				c.waits(t)
				require.Contains(t, c.order(monitor.Command{Action: monitor.ActFailover}), "s1 has been allowed to confirm commits alone")
				c.requireLossless(t)
				require.Same(t, s1, c.primary())
			})
		}
	}
}

func TestPlannedWorkOnAPairKeepsWritesGoing(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for name, announce := range announcements {
		eachPair(t, name, pairLayouts, unchanged, func(t *testing.T, c *cluster, _, _ *server) {
			c.stopReplica(t, announce)
			c.requireLossless(t)
		})
	}
	for _, dumps := range []bool{false, true} {
		copies := func(o *Options) { o.Dumps = dumps }
		eachPair(t, fmt.Sprint("rebuild/dump=", dumps), pairLayouts, copies, func(t *testing.T, c *cluster, s1, s2 *server) {
			require.Empty(t, c.order(monitor.Command{Action: monitor.ActRebuild, Server: s2.name}))
			for range 60 {
				require.True(t, c.confirmsOn(s1))
			}
			require.Positive(t, s2.base)
			c.requireLossless(t)
		})
	}
	eachPair(t, "switchover", pairLayouts, unchanged, func(t *testing.T, c *cluster, _, s2 *server) {
		c.command(c.leader(), switchoverTo(s2.name))
		c.pass(3 * time.Second)
		require.True(t, c.confirmsOn(s2))
		c.requireLossless(t)
	})
}

func TestPrimaryOfAPairIsReplaced(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	eachPair(t, "in a crash loop", pairLayouts, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.crashes(s1, 8)
		s1.crash("crash")
		c.pass(time.Minute)
		c.requireAlone(t, s2)
	})
	eachPair(t, "beside a backup on the third vote", thirdVotes, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.backUp(c.servers[2], time.Hour)
		c.pass(30 * time.Second)
		s1.crash("crash")
		c.pass(time.Minute)
		c.requireAlone(t, s2)
	})
	// A primary that cannot write its own copy of the row must not bar its successor with the other copies.
	for _, lead := range []time.Duration{500 * time.Millisecond, 1500 * time.Millisecond, 2500 * time.Millisecond, 4 * time.Second} {
		name := fmt.Sprintf("when its storage stalls %v after the link has failed", lead)
		eachPair(t, name, []string{"pair", "witness"}, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
			c.net.part(s1.name, s2.name, c.w.now+10*time.Second)
			c.pass(lead)
			wentAlone := s1.named() == s1.name
			s1.hang(c.w.now + time.Hour)
			if c.pass(time.Minute); wentAlone {
				require.False(t, s2.writes())
				require.Nil(t, c.w.failed)
			} else {
				c.requireAlone(t, s2)
			}
		})
	}
}

// An asynchronous pair never uses the row, so its failover does not depend on reading it.
func TestAsynchronousPairFailsOverWithoutAccessToTheStateTable(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { ofThoseRunning(o); o.Servers = 2 })
	for _, s := range c.servers {
		s.deniesState = true
	}
	c.replaceMonitors()
	c.rest()
	c.servers[0].crash("crash")
	c.rest()
	c.offered(t, c.servers[1], "after the failover")
}

func TestForcedFailoverOverridesTheRow(t *testing.T) {
	t.Parallel()
	eachPair(t, "forced", pairLayouts, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.dieAlone(t, s1, s2)
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActFailover, Force: true}))
		c.requireAlone(t, s2)
		s1.boot()
		c.pass(time.Minute)
		require.False(t, s1.writes())
		c.requireAlone(t, s2)
	})
}

func TestPairWaits(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	failures := map[string]func(c *cluster, s1, s2 *server){
		"the replica fails": func(_ *cluster, _, s2 *server) { s2.crash("crash") },
		"the primary fails": func(_ *cluster, s1, _ *server) { s1.crash("crash") },
		"maintenance": func(c *cluster, _, s2 *server) {
			c.beginMaintenance(s2)
			c.pass(3 * time.Second)
			c.shutDown(s2, time.Hour)
		},
	}
	for name, fail := range failures {
		waits := func(t *testing.T, c *cluster, s1, s2 *server) {
			c.onAloneWrite = func() { require.Empty(t, s1.named()+s2.named()) }
			fail(c, s1, s2)
			c.pass(time.Minute)
			standsIn := c.opt.Layout.Delay > 0 && !s1.up // the failover makes the delayed replica acknowledge
			require.Equal(t, standsIn, c.confirmsOn(c.primary()))
			c.requireLossless(t)
		}
		eachPair(t, "no_acknowledger is wait/"+name, pairLayouts, func(o *Options) { o.Layout.NoAcknowledger = "wait" }, waits)
		eachPair(t, "beside a MaxScale/"+name, pairLayouts, func(o *Options) { o.Strangers = true }, waits)
	}
}

// pairProcedures are the steps to and from a server that confirms alone. begin returns the server that must end up confirming.
var pairProcedures = []struct {
	name    string
	layouts []string
	begin   func(c *cluster, s1, s2 *server) *server
	alone   bool
}{
	{"the replica fails", thirdVotes, func(_ *cluster, s1, s2 *server) *server { s2.crash("crash"); return s1 }, true},
	{"maintenance", pairLayouts, func(c *cluster, s1, s2 *server) *server { c.beginMaintenance(s2); return s1 }, true},
	{"failover", pairLayouts, func(c *cluster, s1, s2 *server) *server { c.commitOn(s1); s1.crash("crash"); return s2 }, true},
	{"failover after a partition", pairLayouts, func(c *cluster, s1, s2 *server) *server { cutOffAmidWrites(c); return s2 }, true},
	{"the former primary returns", pairLayouts, func(c *cluster, s1, s2 *server) *server {
		s1.crash("crash")
		c.pass(30 * time.Second)
		s1.boot()
		return s2
	}, false},
	{"the replica returns", pairLayouts, func(c *cluster, s1, s2 *server) *server {
		c.command(c.leader(), switchFrom(s2.name))
		c.pass(3 * time.Second)
		c.shutDown(s2, time.Hour)
		c.pass(10 * time.Second)
		s2.boot()
		return s1
	}, false},
}

// TestMonitorOfAPairStopsAfterEveryStatement is TestMonitorStopsAfterEveryStatement for pairProcedures. It also crashes the
// server that is to confirm after each statement, which must lose nothing.
func TestMonitorOfAPairStopsAfterEveryStatement(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, p := range pairProcedures {
		for _, layout := range p.layouts {
			for _, flavor := range []string{"MariaDB", "MySQL"} {
				// run returns the number of batches, and strikes after batch n.
				run := func(t *testing.T, n int, strike func(c *cluster, m *instance, s *server)) (batches int) {
					c := newPair(t, layout, flavor, unchanged)
					s := p.begin(c, c.servers[0], c.servers[1])
					leader, last := c.leader(), time.Duration(0)
					c.onStatement = func(m *instance, on *server, sql string) {
						if m != leader || c.w.now == last {
							return
						}
						if last = c.w.now; batches == n {
							t.Logf("after %v on %s: %.150s", c.w.now, on.name, sql)
							c.w.after(0, func() { strike(c, m, s) })
						}
						batches++
					}
					c.pass(interruptionLasts / 2)
					c.onStatement = nil
					c.pass(interruptionLasts)
					if s.up {
						require.Nil(t, c.w.failed)
						require.True(t, c.confirmsOn(s))
						// Otherwise the command has gone with its monitor.
						inMaintenance := slices.Contains(c.leader().View().Servers[1].State, topology.LabelMaintenance)
						require.Equal(t, p.alone && (p.name != "maintenance" || inMaintenance), !s.semi.primary)
					}
					c.requireLossless(t)
					return batches
				}
				t.Run(p.name+"/"+layout+"/"+flavor, func(t *testing.T) {
					t.Parallel()
					batches := run(t, -1, nil)
					require.Greater(t, batches, 1)
					for n := range batches {
						for _, how := range interruptions[:2] {
							t.Run(fmt.Sprint(how.name, "/", n), func(t *testing.T) {
								run(t, n, func(c *cluster, m *instance, _ *server) { how.do(c, m) })
							})
						}
						t.Run(fmt.Sprint("with its server/", n), func(t *testing.T) {
							run(t, n, func(c *cluster, m *instance, s *server) {
								c.commitDirectly(s)
								interruptions[0].do(c, m)
								s.crash("crash")
							})
						})
					}
				})
			}
		}
	}
}
