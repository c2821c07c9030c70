package backend

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

func sendAside(ctx context.Context, f *Fleet, sql string, limit, patience time.Duration) Outcome {
	return f.Do(ctx, []Action{{Server: "s1", Kind: Aside, SQL: sql, Limit: limit, Patience: patience}})[0]
}

func awaitStalled(t *testing.T, s *fakedb.Server, n int) {
	t.Helper()
	require.Eventually(t, func() bool { return s.Stalled() == n }, time.Minute, time.Millisecond)
}

func TestWithdrawnBatchIsNotSent(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, _ := fleetOf(t, s)
	s.Stall("DO 7")()
	s.Freeze()
	var outbox allowance.Outbox
	o := sendAside(allowance.WithOutbox(t.Context(), &outbox), f, "DO 7", time.Minute, time.Millisecond)
	require.Equal(t, ResultUnknown, o.Result)

	outbox.Withdraw()
	s.Thaw()
	select {
	case <-o.Unsent:
	case <-o.Succeeded:
	}
	require.Zero(t, s.Stalled(), "the statement has reached the server")
	require.Empty(t, outbox.Departed())
}

func TestLateBatchShowsItsConnection(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, _ := fleetOf(t, s)
	release := s.Stall("DO 7")
	defer release()
	s.Freeze()
	var outbox allowance.Outbox
	o := sendAside(allowance.WithOutbox(t.Context(), &outbox), f, "DO 7;SELECT 1", time.Minute, time.Millisecond)
	require.Zero(t, o.Session)

	s.Thaw()
	awaitStalled(t, s, 1)
	outbox.Withdraw()
	require.Len(t, outbox.Departed(), 1)
	batch := outbox.Departed()[0]
	require.Equal(t, allowance.Unanswered, batch.Delivery().Stage)
	require.NotZero(t, batch.Delivery().Connection)

	release()
	<-o.Succeeded
	require.Equal(t, allowance.Finished, batch.Delivery().Stage)
}

func TestRunningBatchIsNotRepeated(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		ctx    context.Context
		second string
	}{
		"the same statement": {t.Context(), "DO 7"},
		"a newer state":      {allowance.ForState(t.Context()), "DO 77"},
	} {
		t.Run(name, func(t *testing.T) {
			s := fakedb.New(t, fakedb.Options{})
			f, _ := fleetOf(t, s)
			release := s.Stall("DO 7")
			defer release()
			abandoned, abandon := context.WithCancel(x.ctx)
			first := make(chan error)
			go func() { first <- f.Lengthy(abandoned, "s1", "DO 7", 0) }()
			awaitStalled(t, s, 1)
			abandon()
			require.Error(t, <-first)

			for range 3 {
				o := sendAside(x.ctx, f, x.second, time.Minute, 0)
				require.Equal(t, ResultUnknown, o.Result)
				require.ErrorIs(t, o.Err, errStillRunning)
			}
			require.Equal(t, 1, s.Stalled())
			require.NoError(t, sendAside(t.Context(), f, "DO 8", time.Minute, 0).Err, "another statement")

			release()
			require.NoError(t, sendAside(x.ctx, f, x.second, time.Minute, 0).Err)
		})
	}
}
