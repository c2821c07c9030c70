package lockconn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/locks"
)

var timing = locks.Timing{Interval: time.Second, Timeout: 2 * time.Second, Lease: 5 * time.Second}

func TestDeadline(t *testing.T) {
	t.Parallel()
	const now, second = time.Minute, time.Second
	limit := func(shownAgo time.Duration, lostAgo ...time.Duration) time.Duration {
		var l Link
		for _, ago := range lostAgo {
			l.Recovered(now - ago)
		}
		return l.Deadline(now, now-shownAgo, now, timing) - now
	}
	require.Equal(t, timing.Timeout, limit(second), "a sound link")
	require.Equal(t, timing.Timeout, limit(second, second), "one lost packet")
	require.Equal(t, timing.Timeout, limit(second, 20*second, second), "the loss has ended")
	require.Equal(t, 4*second, limit(second, 19*second, second), "until the lease of the last answer ends")
	require.Equal(t, timing.Timeout, limit(4*second, 2*second, second), "never less than on a sound link")
}

func TestPublisherInDoubt(t *testing.T) {
	t.Parallel()
	held, lost := Vote{Votes: 1, Held: true}, Vote{Votes: 1}
	slow, late := Vote{Votes: 1, Held: true, Age: 2500 * time.Millisecond, Lossy: true}, Vote{Votes: 1, Held: true, Age: 3 * time.Second, Lossy: true}
	gaveUp, sound := Vote{Votes: 1, Lossy: true}, Vote{Votes: 1, Held: true, Age: 3 * time.Second}
	for name, test := range map[string]struct {
		votes       []Vote
		mutes, cuts bool
	}{
		"one replica is late":       {[]Vote{held, late, held}, false, false},
		"the primary is late too":   {[]Vote{late, late, held}, false, false},
		"both are slow":             {[]Vote{held, slow, late}, true, false},
		"both are late":             {[]Vote{held, late, late}, true, true},
		"one is late, one is lost":  {[]Vote{held, late, lost}, true, true},
		"the election sees it":      {[]Vote{held, lost, lost}, false, false},
		"a late probe has failed":   {[]Vote{held, gaveUp, lost}, true, true},
		"one lock is still held":    {[]Vote{held, gaveUp, held}, false, false},
		"sound links time out":      {[]Vote{held, sound, sound}, false, false},
		"half of the votes":         {[]Vote{held, late, late, held}, false, false},
		"one server has a majority": {[]Vote{held, {Votes: 3, Held: true, Age: 3 * time.Second, Lossy: true}, held}, true, true},
	} {
		require.Equal(t, test.mutes, MustMute(test.votes, 0, timing), name)
		require.Equal(t, test.cuts, MustCut(test.votes, 0, timing), name)
	}
}

func TestDoubtOutlastsTheLoss(t *testing.T) {
	t.Parallel()
	var l Link
	l.Recovered(time.Second)
	l.Recovered(2 * time.Second)
	end := time.Second + lossyLeases*timing.Lease
	last := locks.Row{ServerLock: locks.Lock{State: locks.Self}, SentAt: end - 4*time.Second}
	mutes := func(now time.Duration) bool {
		late := l.Vote(1, last, now, timing)
		return MustMute([]Vote{{Votes: 1, Held: true}, late, late}, 0, timing)
	}
	require.False(t, l.Lossy(end, timing))
	require.True(t, mutes(end+timing.Interval), "the probes have failed, and the next tick releases the locks")
	require.False(t, mutes(end+timing.Lease))
}
