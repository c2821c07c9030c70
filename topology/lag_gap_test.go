package topology

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// observeAt shows a tracker a primary that is probed every second.
func observeAt(k *LagTracker, seq int, at, startedAt time.Duration) {
	primary := server(1)
	primary.BinlogPos, primary.SentAt, primary.StartedAt = position(fmt.Sprintf("0-1-%d", seq)), at, startedAt
	k.Observe(&primary, time.Second)
}

func TestLagAfterAGapInTheProbes(t *testing.T) {
	const s, end = time.Second, 100 * time.Second
	for name, x := range map[string]struct {
		gap, startedAt time.Duration
		replica        Server
		behind         time.Duration
		lagging        bool
	}{
		"a commit is on its way":         {35 * s, 0, probed("0-1-89", end, 0), 0, false},
		"within the limit":               {35 * s, 0, probed("0-1-80", end+s, 3), 3 * s, false},
		"far behind":                     {35 * s, 0, probed("0-1-11", end, 34), 34 * s, true},
		"still connecting":               {35 * s, 0, probed("0-1-11", end, -1), 35 * s, true},
		"it has not received the rest":   {35 * s, 0, probed("0-1-11", end+2*s, 0), 37 * s, true},
		"connecting after a short gap":   {4 * s, 0, probed("0-1-11", end, -1), 4 * s, false},
		"it restarted long ago":          {80 * s, end - 70*s, probed("0-1-11", end, -1), 80 * s, true},
		"a wrong clock, and a short gap": {4 * s, 0, probed("0-1-89", end, 3600), 4 * s, false},
		"the primary has restarted":      {35 * s, end - 3*s, probed("0-1-89", end, -1), 0, false},
	} {
		var k LagTracker
		observeAt(&k, 10, 5*s, 0)
		observeAt(&k, 10, end-x.gap, 0)
		observeAt(&k, 90, end, x.startedAt)
		lag := k.Measure(x.replica, x.replica.SentAt)
		require.True(t, lag.Least || lag.Behind >= x.gap, "%s: a router must not take it for fresh", name)
		require.Equal(t, x.behind, lag.Behind, name)
		require.Equal(t, x.lagging, lagging(x.replica, lag), name)
		require.Equal(t, Lag{Known: true, Source: "gtid"}, k.Measure(probed("0-1-90", end, 3600), end), name)
	}
}

func TestLagAfterAMissedPromotion(t *testing.T) {
	const s, end = time.Second, 100 * time.Second
	for name, x := range map[string]struct {
		successorSeenAt time.Duration
		replica         Server
		lagging         bool
	}{
		"both were cut off":       {40 * s, probed("0-1-10", end, -1), true},
		"the replica has kept up": {40 * s, probed("0-1-89", end, 0), false},
		"the outage was long":     {end - 2*s, probed("0-1-10", end, -1), false},
	} {
		var k LagTracker
		observeAt(&k, 10, 40*s, 0)
		successor := probed("0-1-10", x.successorSeenAt, 0)
		successor.Name, successor.ReadOnly = "successor", Yes
		k.Measure(successor, successor.SentAt)
		successor.BinlogPos, successor.SentAt, successor.ReadOnly = position("0-1-90"), end, No
		k.Measure(successor, end) // before its primary lock is trusted
		k.Observe(&successor, s)
		require.Equal(t, x.lagging, lagging(x.replica, k.Measure(x.replica, end)), name)
	}
}

func TestLagDuringAGapInTheProbes(t *testing.T) {
	const now = 50 * time.Second
	var k LagTracker
	observeAt(&k, 10, 10*time.Second, 0)
	for received, want := range map[string]time.Duration{"0-1-12": 0, "0-1-90": 35 * time.Second} {
		s := probed("0-1-12", now, 35)
		s.SlavePos, s.Replication[0].Received = position("0-1-12"), position(received)
		require.Equal(t, want, k.Measure(s, now).Behind, received)
	}
}

func TestLateProbeHidesNoLag(t *testing.T) {
	const now = 11800 * time.Millisecond
	var k LagTracker
	observeAt(&k, 10, 10*time.Second, 0)
	observeAt(&k, 20, now, 0)
	require.Equal(t, Lag{Known: true, Behind: 800 * time.Millisecond, Source: "gtid"}, k.Measure(probed("0-1-10", now, 0), now))
}

func TestLagOfAStuckReplicaKeepsGrowing(t *testing.T) {
	const stuckAt = 10000
	var k LagTracker
	for i := 1; i < 2*stuckAt; i++ {
		now := time.Duration(i) * time.Second
		observeAt(&k, i, now, 0)
		if truth := now - (stuckAt+1)*time.Second; truth > 0 && i%50 == 0 {
			lag := k.Measure(probed("0-1-10000", now, 0), now)
			require.LessOrEqual(t, lag.Behind, truth)
			require.GreaterOrEqual(t, lag.Behind, truth*3/4)
			require.True(t, lag.Least || lag.Behind == truth)
		}
	}
}
