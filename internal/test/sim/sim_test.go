package sim

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

const defaultSeeds = 800

var (
	seedFlag   = flag.Uint64("seed", 0, "replay one seed, print its trace, and shrink it if it breaks an invariant")
	scriptFlag = flag.String("script", "", "replay a script of testdata in the same way")
	seedsFlag  = flag.Int("seeds", defaultSeeds, "how many seeds to run")
	firstFlag  = flag.Uint64("first", 1, "the first of them")
	shrinkFlag = flag.Int("shrink", 400, "how many runs shrinking may take")
	mostFlag   = flag.Int("most", 20, "stop after so many violations")
	stopFlag   = flag.Bool("stop", false, "stop at the first violation")
	forFlag    = flag.Duration("for", 0, "run seeds for so long instead of a number of them")

	installedFlag = flag.Bool("installed", false, "skip the seeds that draw no installed cluster")
	layoutFlag    = flag.String("layout", "", "draw only installed pairs: pair, witness or delayed")
)

func TestMain(m *testing.M) {
	// A run needs little memory, and allocates it anew all the time. The ballast keeps the size of the
	// heap steady: otherwise the runtime returns pages after a small run and faults them in for the next.
	ballast := make([]byte, 24<<20)
	debug.SetGCPercent(400)
	code := m.Run()
	runtime.KeepAlive(ballast)
	os.Exit(code)
}

// TestInvariants runs seeds and holds the invariants against them.
func TestInvariants(t *testing.T) {
	t.Parallel()
	if *seedFlag != 0 {
		replay(t, expandAs(*seedFlag, *layoutFlag))
		return
	}
	if *scriptFlag != "" {
		replay(t, read(t, *scriptFlag))
		return
	}
	suite.Extended(t)
	sweep(t, *seedsFlag, *layoutFlag)
}

// TestFirstSeeds is the part of TestInvariants that the core suite runs.
func TestFirstSeeds(t *testing.T) {
	t.Parallel()
	sweep(t, defaultSeeds/16, "")
}

func TestFirstSeedsOfPairs(t *testing.T) {
	t.Parallel()
	for _, layout := range pairLayouts {
		t.Run(layout, func(t *testing.T) { sweep(t, 5, layout) })
	}
}

func TestInvariantsOfPairs(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, layout := range pairLayouts {
		t.Run(layout, func(t *testing.T) { sweep(t, 100, layout) })
	}
}

// expandAs makes the script of a seed for one of pairLayouts, or for "" the ordinary one.
func expandAs(seed uint64, layout string) Script {
	if layout == "" {
		return Expand(seed)
	}
	return expandPair(seed, layout)
}

func sweep(t *testing.T, seeds int, layout string) {
	var (
		mu        sync.Mutex
		sum       = newStats()
		simulated time.Duration
		checks    int
		installed = newTally("installed", func(e exemption) float64 { return e.installed })
		other     = newTally("other", func(e exemption) float64 { return e.other })
		broken    []string
		next      atomic.Uint64
		swept     atomic.Int64
		runs      atomic.Uint64
		wg        sync.WaitGroup
	)
	if layout != "" {
		installed.ceiling = func(e exemption) float64 {
			if ceiling, own := pairCeilings[e]; own {
				return ceiling
			}
			return e.installed
		}
	}
	began := time.Now()
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for {
				n := next.Add(1) - 1
				if *forFlag == 0 && n >= uint64(seeds) || *forFlag > 0 && time.Since(began) > *forFlag {
					return
				}
				swept.Add(1)
				s := expandAs(*firstFlag+n, layout)
				if *installedFlag && !s.Options.isInstalled() {
					continue
				}
				r, d := runDiagnosed(s)
				ended := runs.Add(1)
				mu.Lock()
				if ended%5000 == 0 {
					t.Logf("%d runs, violations: %d", ended, len(broken)) // the run may be cut off
				}
				counts := other
				if s.Options.isInstalled() {
					counts = installed
				}
				switch {
				case r.Violation == nil:
				case d.objection == "":
					t.Logf("seed %d, open failure %v: %v", s.Seed, d.names(), r.Violation)
					counts.addOpen(s.Seed, d.names()...)
				default:
					broken = append(broken, fmt.Sprintf("run %d, seed %d: %v (prepared: %t; %s)",
						n+1, s.Seed, r.Violation, s.Options.prepared(), d.objection))
					t.Log(broken[len(broken)-1])
					if len(broken) >= *mostFlag || *stopFlag {
						next.Store(1 << 62)
					}
				}
				simulated += r.Length
				checks += r.Checks
				sum.add(r.Stats)
				counts.add(s.Seed, r.Stats)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	took := time.Since(began)
	var b strings.Builder
	fmt.Fprintf(&b, "%d runs, %v simulated in %v (%.0f times as fast as the clock), %d ticks of monitors (%.0f a second)\n",
		runs.Load(), simulated.Round(time.Second), took.Round(time.Millisecond), simulated.Seconds()/took.Seconds(), sum.Ticks, float64(sum.Ticks)/took.Seconds())
	fmt.Fprintf(&b, "%d writes, %d acknowledged; %d publications; invariants checked %d times; violations: %d\n", sum.Writes, sum.Acked, sum.Published, checks, len(broken))
	fmt.Fprintf(&b, "%d servers turned off by the fence command (or tried), %d by fence_on_lost_majority read-only; %d write probes stalled\n", sum.Fenced, sum.Minority, sum.Stalled)
	for _, m := range []map[string]int{sum.Operations, sum.Faults} {
		for _, k := range slices.Sorted(maps.Keys(m)) {
			fmt.Fprintf(&b, "%8d  %s\n", m[k], k)
		}
	}
	broken = slices.Concat(broken, other.report(&b, int(swept.Load())), installed.report(&b, int(swept.Load())))
	for _, reason := range slices.Sorted(maps.Keys(sum.Unhealed)) {
		fmt.Fprintf(&b, "%8d  a server was not healed because %s\n", sum.Unhealed[reason], reason)
	}
	for _, kind := range []string{"failover", "switchover", "rejoin", "rebuild", "automatic rebuild", "restart", "relocate", "reset-replication"} {
		if runs.Load() >= defaultSeeds && !*installedFlag && layout == "" && sum.Operations[kind+" done"] == 0 {
			broken = append(broken, "no run has completed a "+kind)
		}
	}
	t.Log("\n" + b.String())
	slices.Sort(broken)
	require.Empty(t, broken, "replay one with -seed")
}

// TestSwitchoverTargetIsStartedAgain: its monitor has ended, and the server carries out the first of the
// statements that were to promote it a minute later.
func TestSwitchoverTargetIsStartedAgain(t *testing.T) {
	t.Parallel()
	script := read(t, "testdata/switchover_target_is_left_stopped.json")
	// As a first follower, s3 would be slow to stop too, and the switchover would not reach its promotion.
	maintenance := Fault{At: 30100 * time.Millisecond, Kind: "person changes settings", A: 2, B: 1, For: time.Minute}
	script.Faults = append(script.Faults, maintenance)
	r := Run(script, true)
	require.Nil(t, r.Violation)
	trace := strings.Join(r.Trace, "\n")
	require.Contains(t, trace, "s2: m2: KILL SOFT CONNECTION", "the promotion is ended before it is taken back")
	require.Contains(t, trace, "s2: m1: START SLAVE")
}

// TestRestartedReplicaIsComparedAgain: s5 restarts during a failover, and receives from the former primary before it is repointed.
func TestRestartedReplicaIsComparedAgain(t *testing.T) {
	t.Parallel()
	r := Run(read(t, "testdata/mysql_replica_restarts_during_a_failover.json"), true)
	require.Nil(t, r.Violation)
	require.Contains(t, r.Stats.Exempt, p1RestartedReplica.String())
	trace := strings.Join(r.Trace, "\n")
	require.Contains(t, trace, "s4: replicates from s2")
	require.NotContains(t, trace, "s5: replicates from s2")
}

// replay prints the trace of a run, and the shortest script that was found to
// break the same invariant.
func replay(t *testing.T, s Script) {
	r := Run(s, true)
	t.Log(strings.Join(r.Trace, "\n"))
	if r.Violation == nil {
		return
	}
	_, d := runDiagnosed(s)
	t.Logf("in a sweep: %s", cmp.Or(d.objection, "counted as "+strings.Join(d.names(), " and ")))
	short := Shrink(s, *shrinkFlag)
	again := Run(short, false)
	require.NotNil(t, again.Violation)
	short.Note = again.Violation.Error()
	text, err := json.MarshalIndent(short, "", "\t")
	require.NoError(t, err)
	t.Fatalf("%v\nshrunk from %d faults to %d; save it as testdata/NAME.json:\n%s", r.Violation, len(s.Faults), len(short.Faults), text)
}

func (s *Stats) add(o Stats) {
	s.Ticks += o.Ticks
	s.Writes += o.Writes
	s.Acked += o.Acked
	s.Published += o.Published
	s.Fenced += o.Fenced
	s.Stalled += o.Stalled
	s.Minority += o.Minority
	for k, n := range o.Unhealed {
		s.Unhealed[k] += n
	}
	for k, n := range o.Faults {
		s.Faults[k] += n
	}
	for k, n := range o.Operations {
		s.Operations[k] += n
	}
}

func TestSameSeedSameTrace(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for seed := range uint64(8) {
		s := Expand(seed + 1000)
		first := Run(s, false)
		second := Run(s, true)
		require.Equal(t, first.Sum, second.Sum, "seed %d", s.Seed)
		require.Equal(t, first.Events, second.Events, "seed %d", s.Seed)
		hashes := Hash(s, io.Discard)
		require.Equal(t, hashes, Hash(s, io.Discard), "seed %d", s.Seed)
	}
}

func read(t *testing.T, file string) (s Script) {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &s))
	return s
}

// TestScripts runs what once broke an invariant.
func TestScripts(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	files, err := filepath.Glob("testdata/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, f := range files {
		t.Run(strings.TrimSuffix(filepath.Base(f), ".json"), func(t *testing.T) {
			t.Parallel()
			s := read(t, f)
			r := Run(s, false)
			require.Nil(t, r.Violation, "it broke this: %s", s.Note)
			rule := regexp.MustCompile(`^[A-Z]\d`).FindString(s.Note)
			for _, name := range slices.Sorted(maps.Keys(r.Stats.Exempt)) {
				if strings.HasPrefix(name, rule) {
					require.Contains(t, s.Exempt, name, "a new exemption may hide this: %s", s.Note)
				}
			}
		})
	}
}

// TestEveryFaultIsDrawn: a fault that never happens proves nothing.
func TestEveryFaultIsDrawn(t *testing.T) {
	t.Parallel()
	drawn := map[string]bool{}
	for seed := range uint64(200) {
		for _, f := range append(Expand(seed).Faults, expandPair(seed, "pair").Faults...) {
			drawn[f.Kind] = true
		}
	}
	for _, f := range faults {
		require.True(t, drawn[f.kind], f.kind)
	}
}
