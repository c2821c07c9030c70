package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// replicationGap is how far a replica is behind. Either measure can grow while it gains, because transactions differ in size.
type replicationGap struct{ transactions, seconds uint64 }

// relayGap is the gap as the replica alone shows it.
func relayGap(s *topology.Server) replicationGap {
	gap := replicationGap{transactions: unapplied(s)}
	for i := range s.Replication {
		gap.seconds = max(gap.seconds, s.Replication[i].Seconds)
	}
	return gap
}

func (g replicationGap) below(earlier replicationGap) bool {
	return g.transactions < earlier.transactions || g.seconds > 0 && g.seconds < earlier.seconds
}

// closesWithin reports whether either measure reaches zero in the time that is left, at its pace since an earlier gap.
func (g replicationGap) closesWithin(left time.Duration, earlier replicationGap, ago time.Duration) bool {
	closes := func(now, before uint64) bool {
		return now < before && float64(now)/float64(before-now)*ago.Seconds() <= left.Seconds()
	}
	return closes(g.transactions, earlier.transactions) || g.seconds > 0 && closes(g.seconds, earlier.seconds)
}

// trendEvery separates the samples of a lagTrend.
const trendEvery = 5 * time.Second

// lagTrend is the recent past of a replica's backlog. It lets the planner refuse at once what a wait would only confirm.
type lagTrend struct {
	current replicationGap
	// samples begin with the newest, of sampledAt. taken counts them.
	samples   [3]replicationGap
	taken     int
	sampledAt time.Duration
}

func (t lagTrend) after(gap replicationGap, now time.Duration) lagTrend {
	if t.current = gap; t.taken == 0 || now-t.sampledAt >= trendEvery {
		copy(t.samples[1:], t.samples[:])
		t.samples[0], t.taken, t.sampledAt = gap, min(t.taken+1, len(t.samples)), now
	}
	return t
}

// stagnates is false until the replica has been watched for long enough.
func (t lagTrend) stagnates() bool {
	return t.taken == len(t.samples) && !slices.ContainsFunc(t.samples[:], t.current.below)
}
