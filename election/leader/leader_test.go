package leader

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

func untilCanceled(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestContextEndsBeforeTheLease(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		cause := make(chan error, 1)
		a := w.start(election.MajorityOfAll, func(ctx context.Context) error {
			<-ctx.Done()
			cause <- context.Cause(ctx)
			return nil
		})
		time.Sleep(15 * time.Second)
		require.True(t, a.Status().Leading)
		var renewed time.Duration
		w.locked(func() { a.hang, renewed = time.Minute, a.rows[0].SentAt })
		require.ErrorIs(t, <-cause, ErrLost)
		timing := a.backend.Timing
		require.LessOrEqual(t, w.now(), renewed+timing.Lease-timing.Timeout/2)
		require.False(t, a.Status().Leading)

		w.locked(func() { a.hang = 0 })
		time.Sleep(2 * time.Minute)
		require.True(t, a.Status().Leading, "it campaigns again")
	})
}

func TestQuorums(t *testing.T) {
	for mode, survives := range map[election.Mode]bool{election.MajorityOfAll: false, election.MajorityOfRunning: true} {
		virtual(t, func(t *testing.T, w *world) {
			var terms atomic.Int32
			a := w.start(mode, func(ctx context.Context) error { terms.Add(1); return untilCanceled(ctx) })
			leadsWithout := func(cut ...bool) bool {
				w.locked(func() { copy(a.cut[:], cut) })
				time.Sleep(time.Minute)
				return a.Status().Leading
			}
			require.True(t, leadsWithout(true, false))
			require.Equal(t, survives, leadsWithout(true, true))
			require.True(t, leadsWithout(false, false))
			require.Equal(t, survives, terms.Load() == 1, "servers that return do not end a term")
		})
	}
}

func TestShutdownKeepsTheLocksUntilTheWorkEnds(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a := w.start(election.MajorityOfAll, func(ctx context.Context) error {
			defer time.Sleep(time.Minute)
			return untilCanceled(ctx)
		})
		time.Sleep(15 * time.Second)
		require.ErrorContains(t, a.Run(t.Context(), untilCanceled), "already running")
		failure := errors.New("the job failed")
		b := w.start(election.MajorityOfAll, func(context.Context) error { return failure })
		a.stop()
		require.NoError(t, <-a.result)
		require.Empty(t, b.result)
		require.ErrorIs(t, <-b.result, failure)
		w.locked(func() { require.Zero(t, w.owners) })
	})
}

func TestNeverTwoLeaders(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		var leaders, terms, overlaps atomic.Int32
		var all []*candidate
		for range 3 {
			all = append(all, w.start(election.MajorityOfAll, func(ctx context.Context) error {
				terms.Add(1)
				overlaps.Add(leaders.Add(1) - 1)
				defer leaders.Add(-1)
				defer time.Sleep(defaultTimeout / 2) // the promised time to stop
				return untilCanceled(ctx)
			}))
		}
		rng := rand.New(rand.NewPCG(1, 2))
		for range 1500 {
			c, server := all[rng.IntN(3)], rng.IntN(3)
			w.locked(func() {
				switch rng.IntN(4) {
				case 0:
					c.cut[server] = true
				case 1:
					w.owners[server] = nil // a restart
				case 2:
					c.hang = time.Duration(rng.IntN(30)) * time.Second
				default:
					c.cut, c.hang = [3]bool{}, 0
				}
			})
			time.Sleep(time.Duration(rng.IntN(10000)) * time.Millisecond)
		}
		require.Zero(t, overlaps.Load())
		require.Greater(t, terms.Load(), int32(30))
	})
}

func TestInvalidConfig(t *testing.T) {
	_, err := New(Config{Name: "Jobs", Quorum: election.None, Interval: -1,
		Servers: []Server{{Address: "db"}, {Address: "app:hunter2@db"}, {Address: "db:1"}, {Name: "again", Address: "db:1"}}})
	for _, want := range []string{"Name", "User", "Quorum", "interval", "Servers[0]", "Servers[1]", "again repeats"} {
		require.ErrorContains(t, err, want)
	}
	require.NotContains(t, err.Error(), "hunter2")
	_, err = New(Config{Name: strings.Repeat("x", 48), User: "app", Servers: []Server{{Address: "unix:/run/db.sock"}}})
	require.NoError(t, err)
}
