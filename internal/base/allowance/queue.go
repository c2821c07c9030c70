package allowance

import (
	"cmp"
	"context"
	"slices"
	"sync"
)

// Queue gives out turns according to a Plan. The zero value gives out none.
type Queue struct {
	mu      sync.Mutex
	plan    Plan
	used    [purposes]int
	waiting []waiter
}

type waiter struct {
	purpose  Purpose
	yields   bool
	admitted chan struct{}
}

// SetPlan applies to the following turns.
func (q *Queue) SetPlan(p Plan) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.plan = p
	q.admit()
}

// Await waits for the right to use one connection. The caller calls done once.
func (q *Queue) Await(ctx context.Context, p Purpose) (done func(), err error) {
	return q.await(ctx, p, false)
}

// AwaitYielding is Await, but leaves the last of several turns of the purpose to others.
func (q *Queue) AwaitYielding(ctx context.Context, p Purpose) (done func(), err error) {
	return q.await(ctx, p, true)
}

func (q *Queue) await(ctx context.Context, p Purpose, yields bool) (done func(), err error) {
	w := waiter{p, yields, make(chan struct{})}
	q.mu.Lock()
	q.waiting = append(q.waiting, w)
	slices.SortStableFunc(q.waiting, func(a, b waiter) int { return cmp.Compare(a.purpose, b.purpose) })
	q.admit()
	q.mu.Unlock()
	select {
	case <-w.admitted:
	case <-ctx.Done():
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.Index(q.waiting, w); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
		return nil, gaveUp(ctx)
	}
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.used[p]--
		q.admit()
	}, nil
}

func (q *Queue) admits(w waiter) bool {
	used := q.used
	if w.yields && used[w.purpose] > 0 {
		used[w.purpose]++
	}
	return q.plan.admits(used, w.purpose)
}

func (q *Queue) admit() {
	var rest []waiter
	for _, w := range q.waiting {
		if q.admits(w) {
			q.used[w.purpose]++
			close(w.admitted)
		} else {
			rest = append(rest, w)
		}
	}
	q.waiting = rest
}
