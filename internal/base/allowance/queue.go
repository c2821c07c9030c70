package allowance

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// Queue gives out turns according to a Plan. The zero value gives out none.
type Queue struct {
	// Limit, unless nil, is resized to the connections that the turns may have.
	Limit *Limit

	mu            sync.Mutex
	plan          Plan
	waiting, held []*Turn
	// claimed has a channel for each claimed statement, which is closed with its release.
	claimed map[string]chan struct{}
}

// Turn is the right to use one connection.
type Turn struct {
	queue    *Queue
	purpose  Purpose
	yields   bool
	admitted chan struct{}
	began    time.Time
	overdue  bool
}

// SetPlan applies to the following turns.
func (q *Queue) SetPlan(p Plan) {
	q.change(func() { q.plan = p })
}

// MarkOverdue keeps the turns of at least an age from displacing the reserved ones. The caller must know that the server
// has answered since, so that a server which has stalled as a whole gets no further connection. Operations end by themselves.
func (q *Queue) MarkOverdue(age time.Duration) {
	q.change(func() {
		for _, t := range q.held {
			t.overdue = t.overdue || t.purpose != Operation && time.Since(t.began) >= age
		}
	})
}

// Await waits for a turn. The caller calls its Done.
func (q *Queue) Await(ctx context.Context, p Purpose) (*Turn, error) {
	return q.await(ctx, p, false)
}

// AwaitYielding is Await, but leaves the last of several turns of the purpose to others.
func (q *Queue) AwaitYielding(ctx context.Context, p Purpose) (*Turn, error) {
	return q.await(ctx, p, true)
}

func (q *Queue) await(ctx context.Context, p Purpose, yields bool) (*Turn, error) {
	t := &Turn{queue: q, purpose: p, yields: yields, admitted: make(chan struct{})}
	q.change(func() {
		q.waiting = append(q.waiting, t)
		slices.SortStableFunc(q.waiting, func(a, b *Turn) int { return cmp.Compare(a.purpose, b.purpose) })
	})
	select {
	case <-t.admitted:
	case <-ctx.Done():
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.Index(q.waiting, t); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
		return nil, gaveUp(ctx)
	}
	return t, nil
}

// Done ends the turn.
func (t *Turn) Done() {
	q := t.queue
	q.change(func() { q.held = slices.DeleteFunc(q.held, func(other *Turn) bool { return other == t }) })
}

// StepAside makes the turn that of a Check, which frees the share that it came from.
func (t *Turn) StepAside() {
	t.queue.change(func() { t.purpose = Check })
}

// Claim waits until no other caller has claimed a statement. The caller calls release once, when the server has ended it.
func (q *Queue) Claim(ctx context.Context, statement string) (release func(), err error) {
	for {
		released, claimed := q.tryClaim(statement)
		if claimed {
			return func() {
				q.mu.Lock()
				defer q.mu.Unlock()
				delete(q.claimed, statement)
				close(released)
			}, nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, gaveUp(ctx)
		}
	}
}

func (q *Queue) tryClaim(statement string) (released chan struct{}, claimed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if earlier := q.claimed[statement]; earlier != nil {
		return earlier, false
	}
	if q.claimed == nil {
		q.claimed = map[string]chan struct{}{}
	}
	q.claimed[statement] = make(chan struct{})
	return q.claimed[statement], true
}

// change calls f under the lock, and then gives out the turns that have become possible.
func (q *Queue) change(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f()
	used, overdue := q.count()
	if q.Limit != nil {
		q.Limit.Resize(q.plan.size + q.plan.overdraft(used, overdue))
	}
	var rest []*Turn
	for _, t := range q.waiting {
		if !q.admits(t, used, overdue) {
			rest = append(rest, t)
			continue
		}
		used[t.purpose]++
		t.began, q.held = time.Now(), append(q.held, t)
		close(t.admitted)
	}
	q.waiting = rest
}

func (q *Queue) count() (used, overdue shares) {
	for _, t := range q.held {
		used[t.purpose]++
		if t.overdue {
			overdue[t.purpose]++
		}
	}
	return used, overdue
}

func (q *Queue) admits(t *Turn, used, overdue shares) bool {
	if t.yields && used[t.purpose] > 0 {
		used[t.purpose]++
	}
	return q.plan.admits(used, overdue, t.purpose)
}
