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
				if turn, err := q.Await(t.Context(), p); err == nil {
					served <- p
					turn.Done()
				}
			}()
			time.Sleep(time.Second)
		}
		q.SetPlan(PlanOf(false, false))
		require.Equal(t, []Purpose{Safety, Check, Scan}, []Purpose{<-served, <-served, <-served})
	})
}

// reserved takes all turns that the purposes before Check can get.
func reserved(t *testing.T, q *Queue) shares {
	t.Helper()
	var got shares
	for _, p := range []Purpose{Ping, WriteProbe, Safety, Operation} {
		got[p] = hang(t, q, p)
	}
	return got
}

func TestOnlyOverdueChecksJustifyMoreConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := Queue{Limit: NewLimit(Long, nil)}
		q.SetPlan(PlanOf(true, false))
		require.Equal(t, 2, hang(t, &q, Check))
		time.Sleep(time.Second)
		q.SetPlan(PlanOf(true, true))
		q.MarkOverdue(2 * time.Second)
		require.Equal(t, shares{Ping: 1, WriteProbe: 1, Operation: 1}, reserved(t, &q))
		require.Equal(t, 1+Reserve, q.Limit.Room())

		q.MarkOverdue(time.Second)
		require.Equal(t, shares{Safety: 1}, reserved(t, &q))
		require.Zero(t, hang(t, &q, Check)+hang(t, &q, Scan))
		require.Equal(t, 1+Reserve+1, q.Limit.Room())

		q.held[0].Done()
		require.Zero(t, hang(t, &q, Check)+hang(t, &q, Scan))
		require.Equal(t, 1+Reserve, q.Limit.Room())
	})
}

func TestSlowSafetyCheckStepsAside(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		plan       Plan
		hungChecks int
		want       shares
		size       int
	}{
		"within the allowance": {PlanOf(true, true), 0, shares{Ping: 1, WriteProbe: 1, Safety: 1, Operation: 1}, 1 + Reserve},
		"beside a hung check":  {PlanOf(true, true), 1, shares{Ping: 1, WriteProbe: 1, Safety: 1, Operation: 1}, 1 + Reserve + 1},
		"on a replica":         {PlanOf(true, false), 2, shares{Safety: 1, Operation: 2}, 1 + Reserve + 1},
		"in a secondary":       {PlanOf(false, true), 0, shares{}, 1},
	} {
		q := Queue{Limit: NewLimit(Long, nil)}
		q.SetPlan(x.plan)
		slow, err := q.Await(t.Context(), Safety)
		require.NoError(t, err)
		for range x.hungChecks {
			_, err := q.Await(t.Context(), Check)
			require.NoError(t, err)
		}
		slow.StepAside()
		q.MarkOverdue(0)
		require.Equal(t, x.want, reserved(t, &q), name)
		require.Equal(t, x.size, q.Limit.Room(), name)
	}
}

func TestNeitherOperationsNorSecondariesOverdraw(t *testing.T) {
	t.Parallel()
	for next, p := range map[Plan]Purpose{PlanOf(true, true): Operation, PlanOf(false, true): Check} {
		q := Queue{Limit: NewLimit(Long, nil)}
		q.SetPlan(PlanOf(true, false))
		require.Greater(t, hang(t, &q, p), 1)
		q.SetPlan(next)
		q.MarkOverdue(0)
		require.Equal(t, next.size, q.Limit.Room())
	}
}

func TestClaimWaitsForTheSameStatement(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		claim := func(statement string) (func(), error) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			return q.Claim(ctx, statement)
		}
		release, err := claim("a")
		require.NoError(t, err)
		_, err = claim("b")
		require.NoError(t, err)
		_, err = claim("a")
		require.ErrorIs(t, err, ErrUsedUp)
		time.AfterFunc(time.Second, release)
		_, err = claim("a")
		require.NoError(t, err)
	})
}
