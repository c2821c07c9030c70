package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// outageRuns is how many deaths of a primary are looked at.
const outageRuns = 100

// dying is a run in which nothing happens but that the primary's process ends, in
// a cluster in which that counts as proof of its death.
func dying(seed uint64) Script {
	s := Script{Seed: seed, Options: expand(seed)}
	o := &s.Options
	o.Forged, o.Lossy, o.SemiSync, o.Large = false, false, true, false
	o.Layout = Layout{}
	o.Lag = min(o.Lag, 20*time.Millisecond) // replicas keep up
	o.Length = 3 * time.Minute
	r := generator(seed, "death")
	s.Faults = []Fault{{At: 60*time.Second + time.Duration(r.Int64N(int64(20*time.Second))), Kind: "primary process ends", For: 5 * time.Minute}}
	if r.IntN(2) == 0 {
		s.Faults = append(s.Faults, Fault{At: s.Faults[0].At - 2*time.Second, Kind: "replica lags", A: r.IntN(1 << 20), For: 4 * time.Second})
	}
	return s
}

// TestOutageOfADeadPrimary holds L2: a primary that is known dead is replaced after
// dead_primary_delay, as long as it takes to apply the relay log, and a few round
// trips.
func TestOutageOfADeadPrimary(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	var overheads []time.Duration
	for seed := range uint64(outageRuns) {
		s := dying(seed + 1)
		r := Run(s, false)
		require.Nil(t, r.Violation, "seed %d", seed+1)
		require.NotEmpty(t, r.Stats.Outages, "seed %d: %+v", seed+1, s.Options)
		o := s.Options
		if o.Interval > 2*time.Second && o.Mode == election.MajorityOfAll {
			require.Less(t, o.timing().Settle, s.Faults[0].At, "it has settled")
		}
		out := r.Stats.Outages[0]
		delay := operation.Policy{}.WithDefaults(o.Interval).DeadPrimaryDelay
		apply := time.Duration(out.Backlog) * (o.Lag + 100*time.Microsecond)
		if len(s.Faults) > 1 {
			apply += time.Duration(out.Backlog+1) * 3 * time.Second // one more may be half applied
		}
		over := out.Took - delay - apply
		overheads = append(overheads, over)
		require.Less(t, over, 250*time.Millisecond, "seed %d: %v, of which the delay is %v and %d transactions take %v", seed+1, out.Took, delay, out.Backlog, apply)
		require.GreaterOrEqual(t, out.Took, delay, "seed %d: sooner than the evidence must last", seed+1)
	}
	slices.Sort(overheads)
	t.Logf("beyond delay and relay log: median %v, longest %v", overheads[len(overheads)/2], overheads[len(overheads)-1])
}

// calm is a cluster in which nothing happens but what the test does.
func calm(seed uint64, change func(o *Options)) *cluster {
	o := expand(seed)
	o.Mode, o.Servers, o.Monitors, o.Calm = election.MajorityOfAll, 3+int(seed%3), 3, false
	o.Forged, o.Lossy, o.SemiSync, o.WriteProbe, o.FenceOften = false, false, true, false, 0
	o.Large = false     // what a replica has a part of is rolled back first
	o.Newer = false     // their replicas may hold a failover up for as long as slave_net_timeout
	o.Strangers = false // they wait longer
	o.Layout = Layout{}
	o.Lag = min(o.Lag, 20*time.Millisecond)
	change(&o)
	return newCluster(seed, o, false)
}

// settledIn is when a monitor that starts in a calm cluster has settled, and every other
// one follows it.
func settledIn(o Options) time.Duration {
	t := o.timing()
	return 3*t.Settle + 3*t.Interval + time.Second
}

// TestPrimaryThatEndsWhileItSends: its replicas have a part of a large transaction, which takes up to 5 s to
// roll back, or a minute where they wait for the rest. It is replaced in one go.
func TestPrimaryThatEndsWhileItSends(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for seed := range uint64(outageRuns) {
		c := calm(seed+1, func(o *Options) { o.Large = true })
		c.w.run(settledIn(c.opt))
		old, leader := c.check.published, c.leader()
		require.NotNil(t, leader, "seed %d", seed+1)
		old.crash("crash")
		until(t, c, 10*time.Second, 10*time.Millisecond, func() bool { return c.check.published != old })
		require.NotSame(t, old, c.check.published, "seed %d: %+v", seed+1, leader.Operations())
		require.Len(t, leader.Operations(), 1, "seed %d", seed+1)
		c.end()
	}
}

// TestSilentPrimaryIsReplacedInTime holds the other bound of L2: a primary that stands
// still, or is cut off with whoever follows it, is replaced when its publication ends for
// all, and not later.
func TestSilentPrimaryIsReplacedInTime(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	var longest time.Duration
	for seed := range uint64(outageRuns) {
		c := calm(seed+1, func(*Options) {})
		c.w.run(settledIn(c.opt) + time.Duration(generator(seed, "when").Int64N(int64(c.opt.Interval))))
		require.Nil(t, c.w.failed)
		old, leader, began := c.check.published, c.leader(), c.w.now
		require.NotNil(t, leader, "seed %d", seed+1)
		if seed%2 == 0 {
			old.freeze(began + time.Hour)
		} else {
			for _, s := range c.servers {
				c.net.part(s.name, old.name, began+time.Hour)
			}
			c.net.part(leader.name, old.name, began+time.Hour)
		}
		tm := c.opt.timing()
		// The next probe begins within an interval; its last byte leaves within a timeout.
		bound := tm.Interval + max(tm.FailoverAfter(), tm.Timeout+tm.SilentAfter()) + tm.Interval + 500*time.Millisecond
		c.w.run(began + bound)
		require.Nil(t, c.w.failed, "seed %d", seed+1)
		require.NotSame(t, old, c.check.published, "seed %d: not replaced within %v: %s", seed+1, bound, leader.View().Operations.Pending)
		longest = max(longest, c.check.publishedAt-began)
		c.end()
	}
	t.Logf("longest: %v", longest)
}

// TestNobodyLosesSightOfAPrimary: while nothing happens, every monitor offers the primary
// at every instant, whatever the interval and the timeout are.
func TestNobodyLosesSightOfAPrimary(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for _, interval := range []time.Duration{200 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second} {
		for _, timeout := range []time.Duration{interval / 10, interval / 4, interval / 2, interval, 3 * interval / 2, 4 * interval} {
			c := calm(uint64(interval+timeout), func(o *Options) {
				o.Interval, o.Timeout, o.Floor = interval, max(timeout, 20*time.Millisecond), time.Second
			})
			c.w.run(settledIn(c.opt))
			for range 4000 {
				c.w.run(c.w.now + interval/100)
				for _, m := range c.monitors {
					_, _, ok := m.Primary()
					require.True(t, ok, "interval %v, timeout %v: %s: %s", interval, c.opt.Timeout, m.name, m.View().Reason)
				}
			}
			require.Nil(t, c.w.failed)
			c.end()
		}
	}
}

// TestNobodyLosesSightWhenThePrimaryMonitorIsLost: its host loses power, and its locks stay
// until they have idled out. The others go on offering the primary, which is well, all the time.
func TestNobodyLosesSightWhenThePrimaryMonitorIsLost(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for seed := range uint64(outageRuns) {
		c := calm(seed+1, func(*Options) {})
		c.w.run(settledIn(c.opt) + time.Duration(generator(seed, "when").Int64N(int64(c.opt.Interval))))
		leader, step := c.leader(), c.opt.Interval/200
		require.NotNil(t, leader, "seed %d", seed+1)
		c.kill(leader, true)
		tm := c.opt.timing()
		for end := c.w.now + 2*(tm.WaitTimeout+tm.Settle); c.w.now < end; {
			c.w.run(c.w.now + step)
			for _, m := range c.monitors {
				if m != leader {
					_, _, ok := m.Primary()
					require.True(t, ok, "seed %d, interval %v, timeout %v: %s: %s", seed+1, c.opt.Interval, c.opt.Timeout, m.name, m.View().Reason)
				}
			}
		}
		require.Nil(t, c.w.failed)
		c.end()
	}
}
