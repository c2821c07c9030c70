package planning

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestWhatThePrimaryHadForLong(t *testing.T) {
	t.Parallel()
	const limit = 40 * second
	w := newWatch(t, election.MajorityOfAll)
	w.policy.MaxLoss = limit
	look := func(at time.Duration, pos string, more ...change) Past {
		t.Helper()
		w.look(at, server(1, append([]change{applied(pos), func(s *topology.Server) { s.SentAt = start + at }}, more...)...), replica(2, 1))
		return w.d.Past("s1", limit)
	}
	for at := range 40 {
		require.Zero(t, look(time.Duration(at)*second, "0-1-"+strconv.Itoa(100+at)), "nothing is known for %v", limit)
	}
	for at := 40; at < 100; at++ {
		got := look(time.Duration(at)*second, "0-1-"+strconv.Itoa(100+at))
		require.GreaterOrEqual(t, got.For, limit)
		require.Less(t, got.For, limit+limit/pastSamples)
		require.Equal(t, position("0-1-"+strconv.Itoa(100+at-int(got.For/second))), got.Had)
	}
	before := w.d.Past("s1", limit)
	require.Equal(t, before, look(200*second, "0-1-199", gone), "what counts is when it answered last")
	require.Zero(t, w.d.Past("s2", limit))
	require.Zero(t, look(201*second, "0-1-150"), "it has lost something: others need not have it")
}

func TestStale(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		had   string
		two   change
		stale bool
	}{
		"nothing is known":         {"", received("0-1-1"), false},
		"received":                 {"0-1-101", received("0-1-101"), false},
		"received and more":        {"0-1-101", received("0-1-102"), false},
		"applied":                  {"0-1-101", applied("0-1-101"), false},
		"not received":             {"0-1-101", received("0-1-100"), true},
		"a domain that it has not": {"0-1-100,7-1-5", received("0-1-100"), false},
		"behind in another domain": {"0-1-100,7-1-5", received("0-1-100,7-1-4"), true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster(server(1, down), replica(2, 1, lost, x.two))
			c.Past = Past{Had: position(x.had), For: time.Minute}
			require.Equal(t, x.stale, c.Stale(1) != "")
		})
	}
	set := cluster(server(1, down, executed(oneUUID, oneUUID+":1-9")), replica(2, 1, lost, executed(twoUUID, oneUUID+":1-7")))
	set.Past = Past{Had: set.Servers[0].CurrentPos, For: time.Minute}
	require.NotEmpty(t, set.Stale(1))
	set.Past.Had = set.Servers[1].CurrentPos
	require.Empty(t, set.Stale(1))
}

// TestUnacknowledgedCommitIsNoLoss: with semi-sync that never falls back a commit waits for as long as no
// replica has it, and nobody is told of it.
func TestUnacknowledgedCommitIsNoLoss(t *testing.T) {
	t.Parallel()
	fellBack := func(s *topology.Server) { strong(s); s.SemiSync.FellBack = true }
	for _, waits := range []change{strong, fellBack, func(*topology.Server) {}} {
		w := newWatch(t, election.MajorityOfAll)
		w.policy.MaxLoss = 40 * second
		primary := server(1, applied("0-1-101"), waits)
		for at := range 100 {
			primary.SentAt = start + time.Duration(at)*second
			w.look(time.Duration(at)*second, primary, replica(2, 1))
		}
		c := cluster(server(1, down), replica(2, 1, lost))
		c.Past = w.d.Past("s1", w.policy.MaxLoss)
		require.Equal(t, primary.SemiSync.Weakness() != "", c.Stale(1) != "")
	}
}

func TestHistoryThatBeginsAnew(t *testing.T) {
	t.Parallel()
	var p past
	s := server(1)
	for at := range 100 {
		s.SentAt = time.Duration(at) * second
		p.note(&s, 40*second)
	}
	require.NotEmpty(t, p.samples)
	s.CurrentPos, s.SentAt = position(""), 100*second // RESET MASTER
	p.note(&s, 40*second)
	require.Len(t, p.samples, 1)
}
