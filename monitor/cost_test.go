//go:build unix

package monitor_test

import (
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestCostOfAnIdleMonitor counts for the whole process, so it is not parallel. A background query or a busy machine can
// only add to a count, so the least of many ticks is judged.
func TestCostOfAnIdleMonitor(t *testing.T) {
	const (
		// Each server has a prober, and the driver has a watcher for each of the two connections. One more waits for hangups.
		mostGoroutines  = 3*perCluster + 1
		mostAllocations = 1600
		mostBytes       = 180 << 10
	)
	addrs := fakes(t, 1)[0]
	others := runtime.NumGoroutine()
	m, tick := settled(t, configOf("idle", addrs, time.Second, time.Second))
	goroutines, allocations, bytes := math.MaxInt, uint64(math.MaxUint64), uint64(math.MaxUint64)
	for range 100 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		tick(t.Context())
		runtime.ReadMemStats(&after)
		time.Sleep(5 * time.Millisecond)
		if leads(m) {
			goroutines = min(goroutines, runtime.NumGoroutine()-others)
			allocations, bytes = min(allocations, after.Mallocs-before.Mallocs), min(bytes, after.TotalAlloc-before.TotalAlloc)
		}
	}
	t.Logf("%d goroutines; %d allocations and %d bytes in a tick", goroutines, allocations, bytes)
	require.LessOrEqual(t, goroutines, mostGoroutines)
	require.LessOrEqual(t, allocations, uint64(mostAllocations))
	require.LessOrEqual(t, bytes, uint64(mostBytes))
}
