package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
)

// leaseScene is an installed cluster of three servers. beside is a secondary monitor.
type leaseScene struct {
	*cluster
	old            *server
	replicas       []*server
	first, beside  *instance
	began, forever time.Duration
}

// eachLeaseScene runs a test on both flavors, busy and idle, at several moments of the interval.
func eachLeaseScene(t *testing.T, test func(s leaseScene)) {
	t.Helper()
	for seed := uint64(1); seed <= 12; seed++ {
		c := calm(seed, func(o *Options) {
			if *o = o.afterPrepare(); seed%2 == 0 {
				*o = o.onMySQL()
			}
			o.Servers, o.Mode, o.Chain, o.Everywhere = 3, election.MajorityOfAll, false, false
			if *o = o.installed(); seed%3 == 0 {
				o.WriteEvery = time.Hour
			}
		})
		r := generator(seed, "phase")
		phase := func() time.Duration { return time.Duration(r.Int64N(int64(c.opt.Interval))) }
		c.w.run(settledIn(c.opt))
		s := leaseScene{cluster: c, old: c.check.published, first: c.leader()}
		s.beside = c.monitors[(s.first.index+1)%3]
		s.replicas = []*server{c.servers[(s.old.index+1)%3], c.servers[(s.old.index+2)%3]}
		c.commitOn(s.old)
		c.freeze(s.beside, c.opt.Interval+phase())
		c.w.run(c.w.now + settledIn(c.opt) + phase())
		s.began, s.forever = c.w.now, c.w.now+time.Hour
		test(s)
		require.Nil(t, c.w.failed, "seed %d", seed)
		c.end()
	}
}

// cutOff separates the primary and some monitors from all other hosts.
func (s leaseScene) cutOff(with ...*instance) {
	inside := map[*instance]bool{}
	for _, m := range with {
		inside[m] = true
	}
	for _, r := range s.replicas {
		s.net.part(s.old.name, r.name, s.forever)
		for _, m := range with {
			s.net.part(m.name, r.name, s.forever)
		}
	}
	for _, m := range s.monitors {
		if !inside[m] {
			s.net.part(m.name, s.old.name, s.forever)
		}
	}
}

// holds reports whether a monitor names a primary, and its clients have to wait all the same.
func (m *instance) holds() bool {
	left := m.View().ReadLeaseMS
	return left != nil && *left == 0
}

// The checker fails these runs if a read lease outlasts the publication of the successor. Simulated monitors send no pings, so
// the outages are up to an interval longer than real ones.
func TestReadLeasesEndBeforeTheSuccessorIsPublished(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		outage time.Duration
		fault  func(s leaseScene)
	}{
		"freeze":                           {4600 * time.Millisecond, func(s leaseScene) { s.old.freeze(s.forever) }},
		"cut off with a secondary":         {4600 * time.Millisecond, func(s leaseScene) { s.cutOff(s.beside) }},
		"cut off with the primary monitor": {6 * time.Second, func(s leaseScene) { s.cutOff(s.first) }},
		"the primary monitor loses its sessions unawares": {6500 * time.Millisecond, func(s leaseScene) {
			s.cutOff(s.first)
			s.endSessions(s.first, s.old)
		}},
		"only cut off from the replicas": {7 * time.Second, func(s leaseScene) {
			s.cutOff(s.monitors...)
			for _, m := range s.monitors {
				s.net.join(m.name, s.replicas[0].name)
				s.net.join(m.name, s.replicas[1].name)
			}
			s.write(s.first.index)
		}},
		"a secondary reaches both sides": {4600 * time.Millisecond, func(s leaseScene) {
			s.cutOff()
			s.net.join(s.beside.name, s.old.name)
		}},
		"a secondary loses the replicas last": {4600 * time.Millisecond, func(s leaseScene) {
			s.cutOff()
			s.net.join(s.beside.name, s.old.name)
			s.w.run(s.began + 2900*time.Millisecond)
			s.cutOff(s.beside)
		}},
		"stalled storage": {9500 * time.Millisecond, func(s leaseScene) { s.old.hang(s.forever) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachLeaseScene(t, func(s leaseScene) {
				tc.fault(s)
				until(t, s.cluster, 20*time.Second, 10*time.Millisecond, func() bool { return s.check.published != s.old })
				require.Less(t, s.w.now-s.began, tc.outage, "seed %d", s.seed)
				s.w.run(s.w.now + 10*time.Second)
			})
		})
	}
}

func TestRequestsPassWhileNoSuccessorIsPossible(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(s leaseScene){
		"none":                func(leaseScene) {},
		"a replica is silent": func(s leaseScene) { s.replicas[0].freeze(s.forever) },
		"a replica crashes":   func(s leaseScene) { s.replicas[0].crash("crash") },
		"a short stall":       func(s leaseScene) { s.old.freeze(s.began + 1900*time.Millisecond) },
		"a short stall beside a silent replica": func(s leaseScene) {
			s.replicas[0].freeze(s.forever)
			s.w.run(s.w.now + 5*time.Second)
			s.old.freeze(s.w.now + 1900*time.Millisecond)
		},
		"both replicas stall": func(s leaseScene) {
			for _, r := range s.replicas {
				r.freeze(s.began + 1200*time.Millisecond)
			}
		},
		"a short cut from the replicas": func(s leaseScene) {
			for _, r := range s.replicas {
				s.net.part(s.beside.name, r.name, s.began+500*time.Millisecond)
			}
		},
		"the replicas receive nothing": func(s leaseScene) {
			s.command(s.first, monitor.Command{Action: monitor.ActPause})
			for _, r := range s.replicas {
				s.net.part(s.old.name, r.name, s.forever)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachLeaseScene(t, func(s leaseScene) {
				fault(s)
				until(t, s.cluster, 6*time.Second, 50*time.Millisecond, func() bool {
					for _, m := range s.monitors {
						require.False(t, m.holds(), "seed %d: %s after %v: %s", s.seed, m.name, s.w.now-s.began, m.View().Reason)
					}
					return false
				})
			})
		})
	}
}

func TestReadLeasesNeedNoFurtherProbes(t *testing.T) {
	t.Parallel()
	eachLeaseScene(t, func(s leaseScene) {
		before := s.beside.View().Tick
		s.w.run(s.w.now + time.Minute)
		require.InDelta(t, 60, s.beside.View().Tick-before, 3, "seed %d", s.seed)
	})
}

// Each side of a split pair has a primary monitor, and the old primary stays published on its side.
func TestOldPrimaryOfASplitPairGetsNoRequests(t *testing.T) {
	t.Parallel()
	twoMonitors := func(o *Options) { o.Monitors = 2 }
	eachPair(t, "split", []string{"pair"}, twoMonitors, func(t *testing.T, c *cluster, s1, s2 *server) {
		old, other, forever := c.monitors[0], c.monitors[1], c.w.now+time.Hour
		c.net.part(s1.name, s2.name, forever)
		c.net.part(old.name, s2.name, forever)
		c.net.part(other.name, s1.name, forever)
		c.pass(time.Minute)
		c.requireAlone(t, s2)
		require.True(t, old.holds())
		require.False(t, other.holds())

		s2.crash("crash")
		c.net.heal()
		until(t, c, 20*time.Second, 100*time.Millisecond, func() bool {
			for _, m := range c.monitors {
				p, _, ok := m.Primary()
				require.True(t, !ok || p.Name != s1.name || m.holds(), "%s serves the old primary while the successor is down", m.name)
			}
			return false
		})
	})
}

func TestFailoverEndsAfterThePublication(t *testing.T) {
	t.Parallel()
	eachLeaseScene(t, func(s leaseScene) {
		s.old.freeze(s.forever)
		until(t, s.cluster, time.Minute, 10*time.Millisecond, func() bool {
			records := s.first.Operations()
			return len(records) > 0 && records[0].EndedAt != nil
		})
		require.NotSame(t, s.old, s.check.published, "seed %d", s.seed)
		published := epoch.Add(s.check.publishedAt)
		require.WithinDuration(t, published, *s.first.Operations()[0].WritesResumedAt, 100*time.Millisecond, "seed %d", s.seed)
	})
}

func TestMonitorWithoutReplicasSaysThatItsClientsWait(t *testing.T) {
	t.Parallel()
	eachLeaseScene(t, func(s leaseScene) {
		for _, r := range s.replicas {
			s.net.part(s.beside.name, r.name, s.forever)
		}
		until(t, s.cluster, 10*time.Second, 100*time.Millisecond, s.beside.holds)
		s.w.run(s.w.now + s.beside.timing.Lease - 500*time.Millisecond)
		short := s.beside.View().WithReport()
		require.Contains(t, fmt.Sprint(short.Diagnoses), "clients wait until it reaches a replica", "seed %d", s.seed)
		require.Nil(t, short.Outage, "seed %d", s.seed)

		s.w.run(s.w.now + time.Minute)
		lasting := s.beside.View().WithReport()
		require.Contains(t, lasting.Outage.Remedy, "repair the network", "seed %d", s.seed)
		require.Contains(t, lasting.Alarm.Text, "holds all requests", "seed %d", s.seed)
		require.Nil(t, s.first.View().Outage, "seed %d", s.seed)
	})
}

// The successor of a split pair confirms a write and crashes, and the partition ends soon afterwards. The checker fails a stale read.
func TestOldPrimaryGetsNoRequestsAfterAShortSplit(t *testing.T) {
	t.Parallel()
	twoMonitors := func(o *Options) { o.Monitors = 2 }
	for name, leaderStays := range map[string]bool{"the leader goes with the successor": false, "the leader stays": true} {
		eachPair(t, name, []string{"pair"}, twoMonitors, func(t *testing.T, c *cluster, s1, s2 *server) {
			other, forever := c.leader(), c.w.now+time.Hour
			old := c.monitors[1-other.index]
			if leaderStays {
				old, other = other, old
			}
			c.net.part(s1.name, s2.name, forever)
			c.net.part(old.name, s2.name, forever)
			c.net.part(other.name, s1.name, forever)
			until(t, c, time.Minute, 10*time.Millisecond, func() bool { return other.portTarget() == s2 })
			c.write(other.index)
			c.pass(200 * time.Millisecond)
			require.NotNil(t, s2.lastServed)

			s2.crash("crash")
			c.net.heal()
			c.pass(2 * time.Minute)
			require.Nil(t, c.w.failed)
			for _, m := range c.monitors {
				require.NotSame(t, s1, m.portTarget(), m.name)
			}
		})
	}
}

func TestPairServesReadsWhileItsReplicaIsDown(t *testing.T) {
	t.Parallel()
	twoMonitors := func(o *Options) { o.Monitors = 2 }
	eachPair(t, "crash", []string{"pair"}, twoMonitors, func(t *testing.T, c *cluster, s1, s2 *server) {
		s2.crash("crash")
		for range 5 {
			c.pass(10 * time.Second)
			for _, m := range c.monitors {
				require.Same(t, s1, m.portTarget(), m.name)
				require.True(t, m.View().Service().Offered, m.name)
				c.freeze(m, 2*time.Second) // longer than the read lease
			}
		}
	})
}

func TestQuietPairReportsItsSilentReplica(t *testing.T) {
	t.Parallel()
	quiet := func(o *Options) { o.Monitors, o.WriteEvery = 2, time.Hour }
	eachPair(t, "freeze", []string{"pair"}, quiet, func(t *testing.T, c *cluster, s1, s2 *server) {
		s2.freeze(c.w.now + time.Hour)
		c.pass(5 * time.Second)
		for _, m := range c.monitors {
			require.True(t, m.holds(), m.name)
			require.True(t, m.View().Service().Offered, "a short hold fails no check")
			require.Zero(t, m.View().Alarm.Number, m.name)
		}
		c.pass(time.Minute)
		for _, m := range c.monitors {
			v := m.View().WithReport()
			require.Equal(t, monitor.HealthCritical, v.Health, m.name)
			require.Contains(t, v.Outage.Text, "lockstepctl recover "+s1.name, m.name)
			require.False(t, v.Service().Offered, m.name)
			require.False(t, v.Service().Reads[s1.index].Admits(), m.name)
			require.Equal(t, m == c.leader(), v.Alarm.Number == 1, "%s: %s", m.name, v.Alarm.Text)
		}
	})
}

// The replica has the lock of the other monitor, and commits go on.
func TestHoldOfThePrimaryMonitorIsNoOutageElsewhere(t *testing.T) {
	t.Parallel()
	twoMonitors := func(o *Options) { o.Monitors = 2 }
	eachPair(t, "cut", []string{"pair"}, twoMonitors, func(t *testing.T, c *cluster, s1, s2 *server) {
		leader := c.leader()
		other := c.monitors[1-leader.index]
		c.net.part(leader.name, s2.name, c.w.now+time.Hour)
		c.pass(2 * time.Minute)
		require.Equal(t, monitor.HealthCritical, leader.View().Health)
		require.Same(t, s1, other.portTarget())
		require.Nil(t, other.View().WithReport().Outage)

		c.net.heal()
		c.pass(time.Minute)
		for _, r := range leader.History() {
			require.Nil(t, r.WritesStoppedAt, r.Reason)
		}
	})
}

// Only the replicas' channels renew the lease, for less time than a probe takes.
func TestRenewalsThatComeTooLateAreAHold(t *testing.T) {
	t.Parallel()
	eachLeaseScene(t, func(s leaseScene) {
		s.command(s.first, monitor.Command{Action: monitor.ActPause})
		s.net.oneWay = 300 * time.Millisecond
		for _, r := range s.replicas {
			s.net.part(s.old.name, r.name, s.forever)
		}
		s.w.run(s.w.now + time.Minute)
		require.False(t, s.beside.View().Service().Offered, "seed %d", s.seed)
	})
}
