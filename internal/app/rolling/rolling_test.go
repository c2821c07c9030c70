package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// node is a server of a fake cluster. After a restart it answers, replicates, votes and catches up, in that order.
type node struct {
	errant                         bool
	name, source, version, unfit   string
	votes                          int
	started                        time.Time
	down, async, stopped, delayed  bool
	sourceID                       uint64
	maintenance, drain, configured bool // configured: maintenance = true in the file
}

func (n *node) after(at time.Time, seconds int) bool {
	return !n.down && at.Sub(n.started) >= time.Duration(seconds)*time.Second
}

// fake is a monitor that probes once a second, so its view is always somewhat old. With wakes, a command also makes it probe.
type fake struct {
	t        *testing.T
	nodes    []*node
	primary  string
	mode     election.Mode
	needs    int // acknowledgements
	blockers []readiness.Blocker
	view     monitor.View
	options  Options
	ran, log []string
	hook     func(name string) error
	// detaches leaves a former primary without a source, as if it lacked log_slave_updates until its restart.
	detaches bool
	// holder is the run that has asked for the hold at heldAt.
	holder string
	heldAt time.Time
	// outage reports whether the cluster takes no writes.
	outage func() bool
	// switchovers are the errors of the next switchovers, whose dry runs pass.
	switchovers []error
	// goesAlone suspends semi-sync from five seconds after a maintenance has begun until half a minute after it has ended.
	goesAlone          bool
	aloneFrom, aloneTo time.Time
	notAlone           string
	// probedAt is the time of the view, and woken is true if a command has come since.
	probedAt     time.Time
	wakes, woken bool
}

func (f *fake) alone() bool {
	return f.goesAlone && time.Now().After(f.aloneFrom) && time.Now().Before(f.aloneTo)
}

func newFake(t *testing.T, n int) *fake {
	f := &fake{t: t, primary: "s1", mode: election.MajorityOfAll, needs: 1, hook: func(string) error { return nil }}
	for i := range n {
		f.nodes = append(f.nodes, &node{name: fmt.Sprint("s", i+1), source: "s1", votes: 1, version: "10.11.9", started: time.Now().Add(-time.Hour)})
	}
	f.nodes[0].source = ""
	f.options = Options{Cluster: f, Command: []string{"restart"}, Program: f.restart, Dir: t.TempDir(), Patience: time.Hour, Report: func(string) {}}
	return f
}

func (f *fake) node(name string) *node {
	return f.nodes[slices.IndexFunc(f.nodes, func(n *node) bool { return n.name == name })]
}

func (f *fake) View(context.Context) (monitor.View, error) {
	if now := time.Now(); f.woken || now.Unix() != f.probedAt.Unix() {
		f.view, f.probedAt, f.woken = f.probe(now), now, false
	}
	v := f.view
	v.Servers = slices.Clone(v.Servers)
	for i := range v.Servers {
		v.Servers[i].ProbeAgeMS = time.Since(f.probedAt).Milliseconds()
	}
	return v, nil
}

func (f *fake) probe(now time.Time) monitor.View {
	v := monitor.View{Cluster: "main", Tick: f.view.Tick + 1, Primary: &monitor.Endpoint{Name: f.primary},
		Readiness: readiness.Blocked(f.blockers...)}
	v.Monitor = monitor.MonitorView{Role: election.Primary, Majority: election.Tally{Mode: f.mode}}
	v.Monitor.Timing.IntervalMS = time.Second.Milliseconds()
	for _, n := range f.nodes {
		s := monitor.ServerView{Name: n.name, Source: n.source, Votes: n.votes, Version: n.version, ReadOnly: new(n.name != f.primary),
			LockHeld: new(n.after(now, 15)), LagMS: new(int64(0)), Evidence: "refused", Unfit: n.unfit}
		replicates := n.after(now, 10) && !n.stopped
		if v.Monitor.Majority.Total += n.votes; n.after(now, 5) {
			s.Evidence = topology.Answered.String()
			v.Monitor.Majority.Running += n.votes
			s.UptimeMS, s.Checked = new(now.Sub(n.started).Milliseconds()), true
		}
		if n.source != "" {
			state := map[bool]string{true: "Yes", false: "No"}[replicates]
			s.Replication = []monitor.ReplicationView{{IO: state, SQL: state, SourceID: n.sourceID}}
			if !replicates && !n.stopped {
				s.Replication[0].IO = "Connecting"
			}
			if n.delayed {
				s.Replication[0].DelaySeconds, s.DelayMS = 3600, time.Hour.Milliseconds()
			}
		}
		if n.delayed || !n.after(now, 20) {
			s.LagMS = new(int64(60_000))
		}
		waits := n.source == "" && f.needs > 0 && !f.alone()
		s.SemiSync = &monitor.SemiSyncView{Primary: waits, Lossless: waits, Replica: true, Acknowledgements: f.needs,
			Acknowledges: replicates && !n.async}
		for label, on := range map[string]bool{topology.LabelMaintenance: n.maintenance, topology.LabelDrained: n.drain} {
			if on {
				s.State = append(s.State, label)
			}
		}
		if s.Avoided = n.errant && !n.drain && !n.maintenance; s.Avoided {
			s.State = append(s.State, topology.LabelDrained)
		}
		v.Servers = append(v.Servers, s)
	}
	if len(f.nodes) == 2 {
		v.Operations.Partner, v.Operations.NotAlone = map[string]string{"s1": "s2", "s2": "s1"}[f.primary], f.notAlone
	}
	if f.alone() {
		v.Faults = []monitor.FaultView{{Code: "semi_sync_suspended", Server: f.primary}}
	}
	if f.outage != nil && f.outage() {
		v.Outage = &monitor.OutageView{Text: "writes are blocked"}
	}
	return v
}

func (f *fake) Command(_ context.Context, c monitor.Command) error {
	if f.wakes {
		time.Sleep(5 * time.Millisecond)
		f.woken = true
	}
	if c.Action == monitor.ActHoldRolling || c.Action == monitor.ActReleaseRolling {
		return f.hold(c)
	}
	if c.DryRun {
		return nil
	}
	f.log = append(f.log, fmt.Sprint(c.Action, " ", c.Server, " ", c.Value))
	switch c.Action {
	case monitor.ActDrain:
		n := f.node(c.Server)
		require.True(f.t, c.Value == "on" || n.delayed || n.after(time.Now(), 20), "%s gets reads while it lags", n.name)
		n.drain = c.Value == "on"
	case monitor.ActMaintenance:
		n := f.node(c.Server)
		n.maintenance = c.Value == "on" || c.Value == "" && n.configured
		if f.aloneTo = time.Now().Add(30 * time.Second); n.maintenance {
			f.aloneFrom, f.aloneTo = time.Now().Add(5*time.Second), time.Now().Add(shelfLife)
		}
	case monitor.ActRejoin:
		n := f.node(c.Server)
		require.Contains(f.t, f.ran, n.name, "it is rejoined before its restart")
		n.stopped, n.source = false, cmp.Or(n.source, f.primary)
	case monitor.ActSwitchover:
		require.False(f.t, f.alone(), "a switchover while the primary is alone")
		if errs := f.switchovers; len(errs) > 0 {
			f.switchovers = errs[1:]
			return errs[0]
		}
		if c.Server == "" {
			c.Server = "s2"
		}
		f.promote(c.Server)
	}
	return nil
}

func (f *fake) hold(c monitor.Command) error {
	switch {
	case f.holder != "" && f.holder != c.Value && time.Since(f.heldAt) < time.Minute:
		return &RefusedError{"held by " + f.holder}
	case c.Action == monitor.ActReleaseRolling:
		f.holder = ""
	case !c.DryRun:
		f.holder, f.heldAt = c.Value, time.Now()
	}
	return nil
}

func (f *fake) promote(name string) {
	for _, n := range f.nodes {
		if n.source == f.primary || n.source == "" && !f.detaches {
			n.source = name
		}
	}
	f.primary, f.node(name).source = name, ""
}

// restart checks against the true state, not the view, that the cluster can do without the server.
func (f *fake) restart(_ context.Context, s monitor.ServerView) error {
	now, n := time.Now(), f.node(s.Name)
	require.True(f.t, n.maintenance && n.drain && n.name != f.primary, "%s is in service", n.name)
	for _, other := range f.nodes {
		require.True(f.t, other == n || other.maintenance || other.after(now, 20) || other.delayed && other.after(now, 15), "%s is not back", other.name)
	}
	f.ran, n.started = append(f.ran, n.name), now
	return f.hook(n.name)
}

func (f *fake) roll() error {
	r, err := New(f.t.Context(), f.options)
	if err != nil {
		return err
	}
	defer r.Close()
	return r.Execute(f.t.Context())
}

func (f *fake) outOfService() (names []string) {
	for _, n := range f.nodes {
		if n.maintenance || n.drain {
			names = append(names, n.name)
		}
	}
	return names
}

func inVirtualTime(t *testing.T, name string, servers int, test func(*testing.T, *fake)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, newFake(t, servers)) }) })
}

func TestOrder(t *testing.T) {
	for name, c := range map[string]struct {
		servers   int
		set       func(*fake)
		want, out []string
		primary   string
	}{
		"star":                  {3, func(*fake) {}, []string{"s2", "s3", "s1"}, nil, "s2"},
		"switch back":           {3, func(f *fake) { f.options.SwitchBack = true }, []string{"s2", "s3", "s1"}, nil, "s1"},
		"chain":                 {4, func(f *fake) { f.node("s4").source = "s3" }, []string{"s4", "s2", "s3", "s1"}, nil, "s2"},
		"delayed":               {4, func(f *fake) { f.node("s4").delayed = true }, []string{"s2", "s3", "s4", "s1"}, nil, "s2"},
		"drained stays so":      {3, func(f *fake) { f.node("s3").drain = true }, []string{"s2", "s3", "s1"}, []string{"s3"}, "s2"},
		"cleared by hand":       {3, func(f *fake) { f.node("s3").configured = true }, []string{"s2", "s3", "s1"}, nil, "s2"},
		"in maintenance":        {5, func(f *fake) { f.node("s3").maintenance, f.node("s3").down = true, true }, []string{"s2", "s4", "s5", "s1"}, []string{"s3"}, "s2"},
		"two, majority running": {2, func(f *fake) { f.mode, f.needs = election.MajorityOfRunning, 0 }, []string{"s2", "s1"}, nil, "s2"},
		"skip_slave_start": {3, func(f *fake) {
			f.hook = func(name string) error { f.node(name).stopped = true; return nil }
		}, []string{"s2", "s3", "s1"}, nil, "s2"},
		"the primary moves meanwhile": {4, func(f *fake) {
			f.hook = func(name string) error {
				if name == "s2" {
					f.promote("s3")
				}
				return nil
			}
		}, []string{"s2", "s1", "s4", "s3"}, nil, "s2"},
	} {
		inVirtualTime(t, name, c.servers, func(t *testing.T, f *fake) {
			c.set(f)
			require.NoError(t, f.roll())
			require.Equal(t, c.want, f.ran)
			require.Equal(t, c.out, f.outOfService())
			require.Equal(t, c.primary, f.primary)
		})
	}
}

func TestAvoidedReplicaIsDrainedLikeAnyOther(t *testing.T) {
	inVirtualTime(t, "errant", 3, func(t *testing.T, f *fake) {
		f.node("s3").errant = true
		require.NoError(t, f.roll())
		require.Subset(t, f.log, []string{"drain s3 on", "drain s3 "})
		require.NotContains(t, f.log, "drain s3 off")
	})
}

func TestRefusals(t *testing.T) {
	for want, set := range map[string]func(*fake){
		"without s2, 0 replicas would acknowledge":     func(f *fake) { f.node("s3").async = true },
		"without s2, 1 replicas would acknowledge":     func(f *fake) { f.needs = 2 },
		"without s3, 0 replicas would acknowledge":     func(f *fake) { f.node("s2").source = "s3" },
		"without s1 the monitor would have 2 of the 3": func(f *fake) { f.node("s1").votes = 2 },
		"without s2 the monitor would have 1 of the 2": func(f *fake) { f.node("s3").maintenance, f.node("s3").down = true, true },
		"without s2 the monitor would have 1 of":       func(f *fake) { f.node("s3").maintenance = true },
		"s3 does not answer":                           func(f *fake) { f.node("s3").down = true },
		"the monitor would have 1 of the 2 votes":      func(f *fake) { f.node("s3").started = time.Now().Add(-10 * time.Second) },
		"s3 does not replicate":                        func(f *fake) { f.node("s3").stopped = true },
		"s3 must not be used: its data may differ":     func(f *fake) { f.node("s3").unfit = "its data may differ" },
		"lockstepctl maintenance clear s2 ends": func(f *fake) {
			f.node("s2").maintenance, f.outage = true, func() bool { return true }
		},
		"the primary s1 is in maintenance": func(f *fake) { f.node("s1").maintenance = true },
	} {
		inVirtualTime(t, want, 3, func(t *testing.T, f *fake) {
			set(f)
			err := f.roll()
			require.ErrorAs(t, err, new(*RefusedError))
			require.ErrorContains(t, err, want)
			require.Empty(t, f.log)
		})
	}
}

func (f *fake) failOnce(server string) {
	f.hook = func(name string) error {
		if f.node(name).down = name == server; name != server {
			return nil
		}
		server = ""
		return errors.New("exit status 1")
	}
}

func TestContinues(t *testing.T) {
	for name, c := range map[string]struct {
		fails   string
		between func(*fake)
		want    []string
	}{
		"replica":         {"s3", func(*fake) {}, []string{"s3", "s1"}},
		"former primary":  {"s1", func(*fake) {}, []string{"s1"}},
		"another command": {"s3", func(f *fake) { f.options.Command = []string{"upgrade"} }, []string{"s3", "s2", "s1"}},
		"start over":      {"s3", func(f *fake) { f.options.StartOver = true }, []string{"s3", "s2", "s1"}},
		"next month":      {"s3", func(*fake) { time.Sleep(30 * shelfLife) }, []string{"s3", "s2", "s1"}},
	} {
		inVirtualTime(t, name, 3, func(t *testing.T, f *fake) {
			f.options.SwitchBack = true
			f.failOnce(c.fails)
			require.ErrorContains(t, f.roll(), "restart failed for "+c.fails+": exit status 1. "+c.fails+" stays out of service")
			require.Equal(t, []string{c.fails}, f.outOfService())
			c.between(f)
			f.ran = nil
			require.NoError(t, f.roll())
			require.Equal(t, c.want, f.ran)
			require.Empty(t, f.outOfService())
			require.Equal(t, "s1", f.primary)

			f.ran = nil
			require.NoError(t, f.roll())
			require.Len(t, f.ran, 3, "a finished run is forgotten")
		})
	}
}

// TestInterruptedAnywhere also shows that a program that has succeeded is not repeated.
func TestInterruptedAnywhere(t *testing.T) {
	for at := 2 * time.Second; at < 110*time.Second; at += 1900 * time.Millisecond {
		inVirtualTime(t, at.String(), 3, func(t *testing.T, f *fake) {
			f.options.SwitchBack = true
			r, err := New(t.Context(), f.options)
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), at)
			defer cancel()
			err = r.Execute(ctx)
			if r.Close(); err != nil {
				require.ErrorIs(t, err, errInterrupted)
				time.Sleep(time.Minute)
				require.NoError(t, f.roll())
			}
			require.Equal(t, []string{"s2", "s3", "s1"}, f.ran)
			require.Empty(t, f.outOfService())
			require.Equal(t, "s1", f.primary)
		})
	}
}

func TestFormerPrimaryRejoinsAfterItsRestart(t *testing.T) {
	for name, interrupt := range map[string]bool{"in one run": false, "interrupted by the switchover": true} {
		inVirtualTime(t, name, 3, func(t *testing.T, f *fake) {
			f.detaches = true
			r, err := New(t.Context(), f.options)
			require.NoError(t, err)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			r.Cluster = afterCommand{f, func() {
				if interrupt && f.primary != "s1" {
					cancel()
				}
			}}
			err = r.Execute(ctx)
			if r.Close(); interrupt {
				require.ErrorIs(t, err, errInterrupted)
				err = f.roll()
			}
			require.NoError(t, err)
			require.Equal(t, []string{"s2", "s3", "s1"}, f.ran)
			require.Equal(t, "s2", f.node("s1").source)
			require.Empty(t, f.outOfService())
		})
	}
}

type afterCommand struct {
	*fake
	then func()
}

func (a afterCommand) Command(ctx context.Context, c monitor.Command) error {
	defer a.then()
	return a.fake.Command(ctx, c)
}

func TestSwitchoverAfterItsDryRun(t *testing.T) {
	inVirtualTime(t, "a refusal passes", 3, func(t *testing.T, f *fake) {
		f.switchovers = []error{ErrNotStarted, ErrNotStarted}
		require.NoError(t, f.roll())
		require.Equal(t, "s2", f.primary)
	})
	inVirtualTime(t, "a refusal lasts", 3, func(t *testing.T, f *fake) {
		f.switchovers = slices.Repeat([]error{ErrNotStarted}, 100)
		require.ErrorIs(t, f.roll(), ErrNotStarted)
	})
	inVirtualTime(t, "a failure is not repeated", 3, func(t *testing.T, f *fake) {
		f.switchovers = []error{errors.New("undone")}
		require.ErrorContains(t, f.roll(), "undone")
		require.Equal(t, "s1", f.primary)
	})
}

func TestStops(t *testing.T) {
	ahead := []readiness.Blocker{{Code: "replica_may_be_ahead", Text: "s2 may be ahead"}}
	for want, after := range map[string]func(*fake){
		"s2 does not answer":                      func(f *fake) { f.node("s2").down = true },
		"s3 does not answer":                      func(f *fake) { f.node("s3").down = true },
		"not ready for failover: s2 may be ahead": func(f *fake) { f.blockers = ahead },
		"without s3, 0 replicas would":            func(f *fake) { f.node("s2").async = true },
	} {
		inVirtualTime(t, want, 3, func(t *testing.T, f *fake) {
			f.options.Patience = time.Minute
			f.hook = func(string) error { after(f); return nil }
			require.ErrorContains(t, f.roll(), want)
			require.Equal(t, []string{"s2"}, f.ran)
		})
	}
	inVirtualTime(t, "not for mixed versions", 3, func(t *testing.T, f *fake) {
		f.hook = func(name string) error {
			f.node(name).version, f.blockers = "11.8.3", map[string][]readiness.Blocker{"s2": ahead}[name]
			return nil
		}
		require.NoError(t, f.roll())
	})
	inVirtualTime(t, "not if it was never ready", 3, func(t *testing.T, f *fake) {
		f.blockers = ahead
		require.NoError(t, f.roll())
	})
}

func TestProgressFile(t *testing.T) {
	inVirtualTime(t, "one run at a time", 3, func(t *testing.T, f *fake) {
		r, err := New(t.Context(), f.options)
		require.NoError(t, err)
		defer r.Close()
		require.ErrorContains(t, f.roll(), "another lockstepctl rolling")
	})
	inVirtualTime(t, "a name is one word of the remedy", 3, func(t *testing.T, f *fake) {
		f.nodes[1].name = "$(id)"
		f.failOnce("$(id)")
		require.ErrorContains(t, f.roll(), "maintenance reset '$(id)' and lockstepctl drain reset '$(id)'")
	})
	inVirtualTime(t, "no secret, and damage is reported", 3, func(t *testing.T, f *fake) {
		f.options.Command = []string{"restart", "-phunter2"}
		f.failOnce("s2")
		require.Error(t, f.roll())
		path := journalOf(f.options.Dir, view{f.view}).path
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NotContains(t, string(text), "hunter2")
		for _, damaged := range []string{"", "null", "{}", "[]", string(text[:len(text)/2]), string(text) + strings.Repeat(" ", maxProgress)} {
			require.NoError(t, os.WriteFile(path, []byte(damaged), 0o600))
			require.ErrorContains(t, f.roll(), "delete the file")
		}
	})
}
