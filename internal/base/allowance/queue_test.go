package allowance

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// hang takes all turns that a purpose can get, and counts them.
func hang(t *testing.T, q *Queue, p Purpose) (n int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	for ; ; n++ {
		if _, err := q.Await(ctx, p); err != nil {
			require.ErrorIs(t, err, ErrUsedUp)
			return n
		}
	}
}

func TestHungQueriesLeaveTheReserve(t *testing.T) {
	t.Parallel()
	for plan, want := range map[Plan]map[Purpose]int{
		PlanOf(false, true): {Scan: 1},
		PlanOf(true, true):  {Scan: 1, Safety: 1, WriteProbe: 1, Ping: 1, Operation: 1},
		PlanOf(true, false): {Scan: 1, Check: 1, Safety: 1, Operation: 2},
	} {
		var q Queue
		q.SetPlan(plan)
		for _, p := range []Purpose{Scan, Check, Safety, WriteProbe, Ping, Operation} {
			require.Equal(t, want[p], hang(t, &q, p), "purpose %d of %v", p, plan)
		}
	}
}

func TestOperationsKeepAConnectionAfterAPromotion(t *testing.T) {
	t.Parallel()
	var q Queue
	q.SetPlan(PlanOf(true, false))
	hang(t, &q, Check)
	q.SetPlan(PlanOf(true, true))
	for _, p := range []Purpose{Safety, WriteProbe, Ping} {
		hang(t, &q, p)
	}
	require.Equal(t, 1, hang(t, &q, Operation))
}

func TestSafetyChecksGoFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		served := make(chan Purpose)
		for _, p := range []Purpose{Scan, Check, Safety} {
			go func() {
				if done, err := q.Await(t.Context(), p); err == nil {
					served <- p
					done()
				}
			}()
			time.Sleep(time.Second)
		}
		q.SetPlan(PlanOf(false, false))
		require.Equal(t, []Purpose{Safety, Check, Scan}, []Purpose{<-served, <-served, <-served})
	})
}
