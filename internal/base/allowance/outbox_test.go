package allowance

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBatchIsDroppedOrListed(t *testing.T) {
	t.Parallel()
	for range 1000 {
		var outbox Outbox
		batch := Post(WithOutbox(t.Context(), &outbox), Content{Server: "s1"})
		var sent bool
		var wg sync.WaitGroup
		wg.Go(func() { sent = batch.Depart(7, time.Second) })
		outbox.Withdraw()
		listed := len(outbox.Departed()) == 1
		wg.Wait()
		require.Equal(t, sent, listed)
	}
}

func TestWithdrawnBatches(t *testing.T) {
	t.Parallel()
	var term, run Outbox
	ctx := WithOutbox(WithOutbox(t.Context(), &term), &run)
	first, second := Post(ctx, Content{Server: "s1"}), Post(ctx, Content{Server: "s2"})
	state := Post(ForState(ctx), Content{Server: "s1"})
	require.Equal(t, []string{"s1"}, run.Withdraw("s1"))
	require.Equal(t, Dropped, first.Delivery().Stage)
	require.True(t, run.Waiting())

	run.Close()
	rollback := Post(ctx, Content{Server: "s2"})
	run.Close()
	require.Equal(t, Dropped, second.Delivery().Stage)
	require.Equal(t, Queued, rollback.Delivery().Stage)

	term.Withdraw()
	require.False(t, rollback.Depart(7, time.Second))
	require.True(t, state.Depart(8, time.Second))
}

func TestOutboxForgetsOldBatches(t *testing.T) {
	t.Parallel()
	var outbox Outbox
	ctx := WithOutbox(t.Context(), &outbox)
	old, slow := Post(ctx, Content{Server: "s1"}), Post(ctx, Content{Server: "s1"})
	Post(ctx, Content{Server: "s1"})
	old.Depart(7, time.Second)
	slow.Depart(8, time.Second)
	slow.Finish(time.Hour, 0)
	outbox.Forget(time.Minute)
	require.Equal(t, []*Batch{slow}, outbox.Departed())
	require.True(t, outbox.Waiting())
}
