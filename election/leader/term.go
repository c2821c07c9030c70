package leader

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// errGoexit is the result of a function that has ended its goroutine.
var errGoexit = errors.New("the leader's function called runtime.Goexit, as t.Fatal does, instead of returning")

// term is one call of the leader's function.
type term struct {
	ctx      context.Context
	cancel   context.CancelCauseFunc
	now      func() time.Duration
	deadline atomic.Int64
	// result receives the function's result after ctx has ended.
	result chan error
}

// run calls lead, and then done.
func (t *term) run(lead func(context.Context) error, done func()) {
	err := errGoexit
	defer func() {
		if v := recover(); v != nil {
			panic(v) // a crash must not pass for a clean exit
		}
		t.live() // a result from after the deadline belongs to a lost term
		t.cancel(nil)
		t.result <- err
		done()
	}()
	err = lead(t.ctx)
}

func (t *term) lost() bool { return errors.Is(context.Cause(t.ctx), ErrLost) }

// live ends the term if its deadline has passed, and reports whether it continues.
func (t *term) live() bool {
	if t.left() <= 0 {
		t.cancel(ErrLost)
	}
	return t.ctx.Err() == nil
}

func (t *term) left() time.Duration { return time.Duration(t.deadline.Load()) - t.now() }

// renew moves the deadline. An expired term stays expired.
func (t *term) renew(deadline time.Duration) {
	if t.live() {
		t.deadline.Store(int64(deadline))
	}
}

// watch ends the term on time even if the campaign is waiting for a server. It polls because
// the deadline can move closer, and because timers stop while the machine is suspended.
func (t *term) watch(poll time.Duration) {
	for t.live() {
		select {
		case <-t.ctx.Done():
		case <-time.After(min(t.left(), poll)):
		}
	}
}
