// Package viewloop is the loop with which the packages events and publish read a monitor's views.
package viewloop

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// Source is a monitor.
type Source interface {
	View() view.View
	Watch(ctx context.Context, fn func(view.View))
}

// Run calls fn with the view at every change, when a primary that is offered
// expires, at least once an interval, and once more when ctx has ended.
func Run(ctx context.Context, src Source, fn func(view.View)) {
	changed := make(chan struct{}, 1)
	watching := make(chan struct{})
	go func() {
		defer close(watching)
		src.Watch(ctx, func(view.View) {
			select {
			case changed <- struct{}{}:
			default:
			}
		})
	}()
	for ctx.Err() == nil {
		v := task.ResultOnOwnStack(ctx, src.View)
		fn(v)
		wait := max(time.Duration(v.Monitor.Timing.IntervalMS)*time.Millisecond, 10*time.Millisecond)
		if v.Primary != nil {
			wait = min(wait, time.Duration(v.ValidForMS+1)*time.Millisecond)
		}
		timer := time.NewTimer(wait)
		select {
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
	<-watching
	fn(src.View())
}
