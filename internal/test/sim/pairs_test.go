package sim

import (
	"flag"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

var everyPair = flag.Bool("pairs", false, "run every pair of faults at every distance, not one in two hundred")

// alphabet are the faults of which every pair is run: in a cluster of three servers
// and three monitors, of which the first is the primary and the primary monitor.
var alphabet = []Fault{
	{Kind: "primary process ends", For: 3 * time.Second},
	{Kind: "primary process ends", For: 40 * time.Second},
	{Kind: "server loses power", A: 0, For: 30 * time.Second},
	{Kind: "server process ends", A: 1, For: 15 * time.Second},
	{Kind: "primary stands still", For: 5 * time.Second},
	{Kind: "primary stands still", For: 25 * time.Second},
	{Kind: "monitor is killed", A: 0, For: 10 * time.Second},
	{Kind: "monitor's host loses power", A: 0, For: 10 * time.Second},
	{Kind: "monitor stands still", A: 0, For: 5 * time.Second},
	{Kind: "monitor stands still", A: 0, For: 15 * time.Second},
	{Kind: "monitor stands still", A: 1, For: 9 * time.Second},
	{Kind: "network splits", A: 0b001001, For: 25 * time.Second}, // primary and primary monitor
	{Kind: "network splits", A: 0b000001, For: 25 * time.Second}, // the primary
	{Kind: "network splits", A: 0b001000, For: 8 * time.Second},  // the primary monitor
	{Kind: "network splits", A: 0b001011, For: 25 * time.Second}, // two servers and the primary monitor
	{Kind: "network splits", A: 0b010001, For: 25 * time.Second}, // the primary and a secondary
	{Kind: "answers are lost", A: 0, B: 0, For: 8 * time.Second},
	{Kind: "aimed: the primary monitor loses one session after the other", A: 700, For: 5 * time.Second},
	{Kind: "aimed: a minority lock is left on the primary's server", A: 1, For: 5 * time.Second},
	{Kind: "aimed: the primary is behind a firewall that refuses", A: 2, B: 1, For: 10 * time.Second},
	{Kind: "locks are released by command", For: 12 * time.Second},
	{Kind: "person asks for a switchover", B: 1},
	{Kind: "person stops replication", A: 1, B: 0, For: 10 * time.Second},
	{Kind: "person sets read_only", A: 1, B: 1},
	{Kind: "replica lags", A: 1, For: 20 * time.Second},
}

// distances between the two faults: from the same instant to after the slowest
// failover.
func distances() []time.Duration {
	var out []time.Duration
	for d := time.Duration(0); d <= 20*time.Second; d += 500 * time.Millisecond {
		out = append(out, d)
	}
	return out
}

// TestPairsOfFaults runs all ordered pairs of an alphabet of faults at all distances
// of a grid, and holds the invariants against each.
func TestPairsOfFaults(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	var scripts []Script
	for i, a := range alphabet {
		for j, b := range alphabet {
			for _, d := range distances() {
				a.At = 20*time.Second + time.Duration(i*37%20)*100*time.Millisecond
				b.At = a.At + d
				o := Options{Servers: 3, Monitors: 3, Interval: 2 * time.Second, Timeout: 2 * time.Second, Floor: time.Second,
					SemiSync: true, Everywhere: true, ReadOnly: true, Lag: 20 * time.Millisecond, NetTimeout: 10 * time.Second,
					WriteEvery: 500 * time.Millisecond, Length: b.At + 25*time.Second, FaultEvery: time.Second, State: j%2 == 0}
				scripts = append(scripts, Script{Seed: 1, Options: o, Faults: []Fault{a, b}})
			}
		}
	}
	step := 193
	if *everyPair {
		step = 1
	}
	var next, runs atomic.Int64
	var mu sync.Mutex
	var broken []string
	var wg sync.WaitGroup
	began := time.Now()
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for {
				n := int(next.Add(1)-1) * step
				if n >= len(scripts) {
					return
				}
				runs.Add(1)
				if v := Run(scripts[n], false).Violation; v != nil {
					f := scripts[n].Faults
					mu.Lock()
					broken = append(broken, fmt.Sprintf("pair %d: %v; %v: %v", n, f[0], f[1], v))
					mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	t.Logf("%d of %d pairs of faults in %v; violations: %d", runs.Load(), len(scripts), time.Since(began).Round(time.Millisecond), len(broken))
	require.Empty(t, broken)
}
