// Package task runs the work that a monitor does beside its loop. By default that means goroutines and
// real time. The simulation puts a Scheduler into the context, and the same code runs in virtual time.
//
// A daemon has thousands of goroutines that sleep between ticks, so such a goroutine makes its deep calls through [OnOwnStack].
// TestCostOfAnIdleMonitor in package monitor bounds a monitor's goroutines and the allocations of a tick.
package task

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"
)

// Task is a function that has been started.
type Task interface {
	// Wait blocks until the function has returned.
	Wait()
	// WaitFor blocks for at most limit, and reports whether the function has returned.
	WaitFor(limit time.Duration) bool
}

// Scheduler starts tasks and measures their time limits.
type Scheduler interface {
	Go(f func()) Task
	WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc)
}

type schedulerKey struct{}

// WithScheduler returns a context whose tasks are run by s.
func WithScheduler(ctx context.Context, s Scheduler) context.Context {
	return context.WithValue(ctx, schedulerKey{}, s)
}

// Go starts f concurrently.
func Go(ctx context.Context, f func()) Task {
	if s, ok := ctx.Value(schedulerKey{}).(Scheduler); ok {
		return s.Go(f)
	}
	done := make(goroutine)
	go func() {
		defer close(done)
		f()
	}()
	return done
}

// OnOwnStack calls f on a new goroutine and waits for it. It is for a loop that sleeps between calls that need a deep
// stack: a goroutine keeps its stack while it sleeps, but one that ends leaves it to the next. Under a Scheduler it only calls f.
// If f panics or ends its goroutine, so does the caller.
func OnOwnStack(ctx context.Context, f func()) {
	if _, ok := ctx.Value(schedulerKey{}).(Scheduler); ok {
		f()
		return
	}
	var returned bool
	var panicked error
	Go(ctx, func() {
		defer func() {
			if value := recover(); value != nil {
				panicked = fmt.Errorf("%v\n\n%s", value, debug.Stack())
			}
		}()
		f()
		returned = true
	}).Wait()
	if panicked != nil {
		panic(panicked)
	}
	if !returned {
		runtime.Goexit()
	}
}

// ResultOnOwnStack is OnOwnStack for a function with a result.
func ResultOnOwnStack[T any](ctx context.Context, f func() T) (result T) {
	OnOwnStack(ctx, func() { result = f() })
	return result
}

// Each runs f(0) to f(n-1) concurrently and waits for all of them.
func Each(ctx context.Context, n int, f func(i int)) {
	tasks := make([]Task, n)
	for i := range tasks {
		tasks[i] = Go(ctx, func() { f(i) })
	}
	for _, t := range tasks {
		t.Wait()
	}
}

// WithTimeout is context.WithTimeout on the scheduler's clock.
func WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if s, ok := ctx.Value(schedulerKey{}).(Scheduler); ok {
		return s.WithTimeout(ctx, limit)
	}
	return context.WithTimeout(ctx, limit)
}

// goroutine is closed when its function has returned.
type goroutine chan struct{}

// Wait implements Task.
func (g goroutine) Wait() { <-g }

// WaitFor implements Task.
func (g goroutine) WaitFor(limit time.Duration) bool {
	select {
	case <-g:
		return true
	case <-time.After(limit):
		return false
	}
}
