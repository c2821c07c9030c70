package sim

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/task"
)

var _ task.Scheduler = (*instance)(nil)

// background is a task of a monitor: a coroutine beside its loop.
type background struct {
	m       *instance
	p       *proc
	waiters []func()
}

// Go implements task.Scheduler.
func (m *instance) Go(f func()) task.Task {
	t := &background{m: m, p: spawn(func(*proc) { f() })}
	m.c.tasks = append(m.c.tasks, t)
	m.c.w.after(0, t.resume)
	return t
}

func (t *background) resume() {
	m := t.m
	m.live(func() {
		m.task = t
		t.p.resume()
		m.task = nil
		if t.p.ended {
			m.c.tasks = slices.DeleteFunc(m.c.tasks, func(o *background) bool { return o == t })
			for _, done := range t.waiters {
				done()
			}
		}
	})
}

// Wait implements task.Task.
func (t *background) Wait() {
	for !t.p.ended {
		t.WaitFor(time.Minute)
	}
}

// WaitFor implements task.Task.
func (t *background) WaitFor(limit time.Duration) bool {
	if !t.p.ended {
		t.m.await(limit, func(done func()) { t.waiters = append(t.waiters, done) })
	}
	return t.p.ended
}

type deadlineKey struct{}

// WithTimeout implements task.Scheduler. The deadline is an instant of the monitor's clock.
func (m *instance) WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithCancel(context.WithValue(ctx, deadlineKey{}, m.Now()+m.remaining(ctx, limit)))
}

// remaining shortens a time limit to the deadline of ctx.
func (m *instance) remaining(ctx context.Context, limit time.Duration) time.Duration {
	if deadline, ok := ctx.Value(deadlineKey{}).(time.Duration); ok {
		return min(limit, deadline-m.Now())
	}
	return limit
}
