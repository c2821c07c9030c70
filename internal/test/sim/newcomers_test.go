package sim

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// The tests in this file start passive monitors, as the Go driver does, at many instants. The checker holds every invariant against them.

// newcomers starts passive monitors in a settled cluster, in which s1 is the primary.
type newcomers struct {
	*cluster
	old     *server
	daemons []*instance
	forever time.Duration
	// listed are the servers that a newcomer knows; nil for all.
	listed []string
	// unreachable are the servers that no newcomer reaches.
	unreachable []*server
	// quick counts those that have named a primary within firstLook.
	quick int
}

var newcomerSeeds = flag.Uint64("newcomers", 10, "how many seeds TestNewcomersInRandomRuns runs")

// firstLook is enough for a login and a probe.
const firstLook = 50 * time.Millisecond

// newcomerLayouts change an installed cluster of three servers. Only a failover that revokes acknowledgements waits for read leases.
var newcomerLayouts = map[string]func(*Options){
	"installed":       func(*Options) {},
	"waits for locks": func(o *Options) { o.Layout.SilentDelay = 0 },
	"MySQL":           func(o *Options) { *o = o.onMySQL(); o.Layout.SilentDelay = 0 },
	"asynchronous":    func(o *Options) { o.SemiSync, o.Cuts, o.Flashback, o.Layout.SilentDelay = false, false, false, 0 },
	"chain":           func(o *Options) { o.Servers, o.Chain, o.Layout.SilentDelay = 4, true, 0 },
	"pair":            func(o *Options) { o.Servers, o.Mode = 2, election.MajorityOfRunning },
	"long interval":   func(o *Options) { o.Interval, o.Timeout, o.Layout.SilentDelay = 4*time.Second, time.Second, 0 },
}

func withNewcomers(t *testing.T, layout func(*Options)) *newcomers {
	t.Helper()
	return newcomersOf(installedWith(t, false, func(o *Options) {
		o.NetTimeout = time.Minute // the replicas do not notice that their source is frozen
		layout(o)
	}))
}

func newcomersOf(c *cluster) *newcomers {
	n := &newcomers{cluster: c, old: c.servers[0], daemons: c.monitors, forever: c.w.now + time.Hour}
	c.configure = func(m *instance, cfg *monitor.Config) []monitor.Option {
		if m.index < len(n.daemons) {
			return nil
		}
		cfg.Passive, cfg.Policy = true, operation.Policy{StateSchema: "-"}
		if m.listed = n.listed; n.listed == nil {
			return []monitor.Option{monitor.RoutingOnly()}
		}
		cfg.Servers = cfg.Servers[:len(n.listed)]
		return []monitor.Option{monitor.RoutingOnly(), withFleet(&resizable{m, n.listed})}
	}
	return n
}

// start starts a newcomer, whose client writes as soon as it can.
func (n *newcomers) start(life time.Duration) *instance {
	i := slices.IndexFunc(n.monitors, func(m *instance) bool { return m != nil && m.gone && m.index >= len(n.daemons) })
	if i < 0 {
		i, n.monitors = len(n.monitors), append(n.monitors, nil)
	}
	n.cluster.start(i)
	m := n.monitors[i]
	for _, s := range n.unreachable {
		n.net.part(m.name, s.name, n.forever)
	}
	n.w.after(firstLook, func() {
		if namesPrimary(m) {
			n.quick++
			n.write(i)
		}
	})
	n.w.after(life, func() { n.kill(m, false) })
	return m
}

// arrive starts newcomers until a condition holds, and for a second longer. Their period is no divisor of any other.
func (n *newcomers) arrive(t *testing.T, done func() bool) {
	t.Helper()
	const period, life = 170 * time.Millisecond, 1500 * time.Millisecond
	start := func(done func() bool) func() bool {
		return func() bool { n.start(life); return done() }
	}
	until(t, n.cluster, time.Minute, period, start(done))
	require.True(t, done())
	until(t, n.cluster, time.Second, period, start(func() bool { return false }))
	n.pass(life)
	require.Nil(t, n.w.failed)
}

func (n *newcomers) replaced() bool { return n.check.published != n.old }

// lose freezes a server where no daemon reaches it, so that it resumes with its locks. Their sessions still have one probe to read.
func (n *newcomers) lose(s *server) {
	s.freeze(n.forever)
	n.w.after(n.opt.Interval, func() {
		for _, m := range n.daemons {
			n.net.part(m.name, s.name, n.forever)
		}
	})
}

func eachNewcomerLayout(t *testing.T, test func(*testing.T, *newcomers)) {
	t.Helper()
	for name, layout := range newcomerLayouts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, withNewcomers(t, layout))
		})
	}
}

func TestNewcomerNamesAHealthyPrimaryAtOnceAndWithoutAGap(t *testing.T) {
	t.Parallel()
	eachNewcomerLayout(t, func(t *testing.T, n *newcomers) {
		life := 2 * n.opt.timing().WaitTimeout
		var started []*instance
		for range 5 {
			started = append(started, n.start(time.Hour))
			n.pass(firstLook)
			require.Len(t, started, n.quick)
			n.pass(n.opt.Interval/5 - firstLook)
		}
		until(t, n.cluster, life, 50*time.Millisecond, func() bool {
			for _, m := range started {
				require.True(t, namesPrimary(m) && !m.holds(), "%s after %v: %s", m.name, n.w.now-m.began, m.View().Reason)
			}
			return false
		})
	})
}

// The replicas answer a newcomer's first probe before the failover. The old primary answers after it, and shows its stale lock.
// A pause holds the failover back until it need not wait for the locks, so that the replicas look healthy until its last moments.
func TestNewcomersDoNotFollowAPrimaryThatResumesAfterTheFailover(t *testing.T) {
	t.Parallel()
	eachNewcomerLayout(t, func(t *testing.T, n *newcomers) {
		n.command(n.leader(), monitor.Command{Action: monitor.ActPause})
		n.pass(n.opt.Interval)
		n.lose(n.old)
		n.thaw = n.old
		n.pass(2 * n.opt.timing().StaleAfter())
		n.w.after(time.Second, func() { n.command(n.leader(), monitor.Command{Action: monitor.ActResume}) })
		n.arrive(t, n.replaced)
	})
}

func TestNewcomersDuringFaults(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*newcomers){
		"freeze":          func(n *newcomers) { n.lose(n.old); n.thaw = n.old },
		"switchover":      func(n *newcomers) { n.command(n.leader(), monitor.Command{Action: monitor.ActSwitchover}) },
		"crash":           func(n *newcomers) { n.old.crash("crash") },
		"stalled storage": func(n *newcomers) { n.old.hang(n.forever) },
		"partition":       func(n *newcomers) { n.isolate() },
		"partition with the primary monitor": func(n *newcomers) {
			n.isolate()
			n.net.join(n.leader().name, n.old.name)
			for _, s := range n.servers[1:] {
				n.net.part(n.leader().name, s.name, n.forever)
			}
		},
		"the primary monitor freezes with the primary": func(n *newcomers) {
			n.freeze(n.leader(), time.Hour)
			n.lose(n.old)
			n.thaw = n.old
		},
	} {
		for _, layout := range []string{"installed", "waits for locks"} {
			t.Run(fmt.Sprint(name, ", ", layout), func(t *testing.T) {
				t.Parallel()
				n := withNewcomers(t, newcomerLayouts[layout])
				n.w.after(time.Second, func() { fault(n) })
				n.arrive(t, n.replaced)
				require.Positive(t, n.quick)
			})
		}
	}
}

// isolate cuts the primary off from everything but the newcomers.
func (n *newcomers) isolate() {
	for _, s := range n.servers[1:] {
		n.net.part(n.old.name, s.name, n.forever)
	}
	for _, m := range n.daemons {
		n.net.part(n.old.name, m.name, n.forever)
	}
}

// The primary and a replica resume after the failover. Both show the same holder and its pledge, and one still replicates from the other.
func TestNewcomersDoNotFollowServersThatResumeTogether(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		servers int
		mode    election.Mode
		listed  []string
	}{
		"two of three, and the successor is out of reach": {3, election.MajorityOfRunning, nil},
		"two of five, and the others are not listed":      {5, election.MajorityOfAll, []string{"s1", "s2"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := withNewcomers(t, func(o *Options) {
				newcomerLayouts["asynchronous"](o)
				o.Servers, o.Mode, o.Calm = tc.servers, tc.mode, true
			})
			n.listed, n.unreachable = tc.listed, n.servers[2:]
			replica := n.servers[1]
			n.lose(replica)
			n.lose(n.old)
			until(t, n.cluster, time.Minute, 100*time.Millisecond, n.replaced)
			require.True(t, n.replaced())
			n.start(2 * time.Second)
			n.pass(n.opt.Interval / 2) // its first tick does not wait any longer for the successor
			replica.goOn()
			n.old.goOn()
			n.arrive(t, n.replaced)
		})
	}
}

// Newcomers arrive throughout the faults of the ordinary seeds.
func TestNewcomersInRandomRuns(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	quick := 0
	for seed := uint64(1); seed <= *newcomerSeeds; seed++ {
		script := Expand(seed)
		if script.Options.Members {
			continue // every monitor of such a run has to follow the stored list
		}
		n := newcomersOf(newCluster(seed, script.Options, false))
		for _, f := range script.Faults {
			n.w.at(f.At, func() {
				all := n.monitors
				n.monitors = all[:script.Options.Monitors] // a fault strikes the same monitor as in the ordinary run
				n.inject(f)
				n.monitors = all
			})
		}
		for n.pass(time.Second); n.w.now < script.Options.Length; n.pass(370 * time.Millisecond) {
			n.start(1500 * time.Millisecond)
		}
		n.end()
		require.Nil(t, n.w.failed, "seed %d", seed)
		quick += n.quick
	}
	require.Positive(t, quick)
	t.Logf("%d newcomers named a primary at their first look", quick)
}

func TestRestartedDaemonIgnoresThePledge(t *testing.T) {
	t.Parallel()
	n := withNewcomers(t, func(*Options) {})
	secondary := 1 - n.leader().index
	n.kill(n.monitors[secondary], false)
	n.cluster.start(secondary)
	n.pass(firstLook)
	require.Contains(t, n.monitors[secondary].View().Reason, "may be stale")
}
