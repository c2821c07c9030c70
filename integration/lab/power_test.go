package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPowerPlansCoverTheBootOrders(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for seed := uint64(1); seed <= 10; seed++ {
		p := drawPowerPlan(seed)
		require.Equal(t, p, drawPowerPlan(seed))
		servers, monitors := p.boots[:powerServers], p.boots[powerServers:]
		for name, holds := range map[string]bool{
			"monitors first":           slices.Max(monitors) <= slices.Min(servers),
			"monitors last":            slices.Min(monitors) > slices.Max(servers),
			"monitors without primary": servers[0] > slices.Max(p.boots[1:])+20*time.Second,
			"late replica":             slices.Max(servers[1:]) > 20*time.Second,
			"both replicas lag":        !slices.Contains(p.lags[:], noLag),
		} {
			seen[name] = seen[name] || holds
		}
	}
	for name, holds := range seen {
		require.True(t, holds, name)
	}
}

func TestOnlyTheUnsyncedEndIsDiscarded(t *testing.T) {
	t.Parallel()
	base := filepath.Join(t.TempDir(), "relay")
	write := func(suffix, text string) { require.NoError(t, os.WriteFile(base+suffix, []byte(text), 0o600)) }
	discard := func(end logEnd, want int64, left string) {
		t.Helper()
		n, err := end.discardRest()
		require.NoError(t, err)
		require.Equal(t, want, n)
		text, err := os.ReadFile(base + ".000002")
		require.NoError(t, err)
		require.Equal(t, left, string(text))
	}
	write(".000001", "closed")
	write(".000002", "synced")
	write(".index", "relay.000001 relay.000002")
	end, err := endOfLog(base)
	require.NoError(t, err)
	write(".000002", "synced, lost")
	discard(end, 6, "synced")

	write(".000002", "synced, closed")
	write(".000003", "")
	discard(end, 0, "synced, closed")
}
