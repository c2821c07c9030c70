package routing

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/throttle"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// throttledBed is a router on which each write waits for as long as it may.
func throttledBed(t *testing.T) *bed {
	b := newBed(t, 3)
	for _, v := range []view.View{
		{Tick: 1, Backlog: view.BacklogView{Server: "s2"}},
		{Tick: 2, Backlog: view.BacklogView{Server: "s2", Sample: 1, Throttling: true, WrittenPerSecond: 100, AllowedPerSecond: 1}},
	} {
		time.Sleep(time.Second)
		b.view.Backlog = new(freshness).convert(v, Now()).Backlog
		b.show()
	}
	for range 3 {
		_, err := b.Primary().ExecContext(t.Context(), insert)
		require.NoError(t, err)
	}
	return b
}

func TestBacklogDelaysATransactionOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := throttledBed(t)
		began := Now()
		require.Equal(t, "s1", b.where(t.Context(), Strong))
		require.Equal(t, began, Now(), "a read does not wait")
		tx, err := b.Primary().BeginTx(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, throttle.MaxWait, Now()-began)
		_, err = tx.ExecContext(t.Context(), insert)
		require.NoError(t, err)
		require.NoError(t, tx.Commit())
		require.Equal(t, throttle.MaxWait, Now()-began)
		require.Equal(t, throttle.MaxWait, b.Stats().ThrottleTime)

		c := kept(t, b, insert)
		_, err = c.ExecContext(t.Context(), insert)
		require.NoError(t, err)
		require.EqualValues(t, 3, b.Stats().Throttled, "each write of a kept connection waits")
	})
}

func TestDelayedWriteEndsWithItsContextOrASwitchover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := throttledBed(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := b.Primary().ExecContext(ctx, insert)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, ErrOutcomeUnknown)

		began := Now()
		time.AfterFunc(time.Second, func() { b.hold(); b.endHold("s2") })
		_, err = b.Primary().ExecContext(t.Context(), insert)
		require.NoError(t, err)
		require.Equal(t, time.Second, Now()-began)
	})
}
