package events

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/viewloop"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Source is a monitor. Its Watch returns only when ctx has ended or the monitor has stopped.
type Source interface {
	View() view.View
	Watch(ctx context.Context, fn func(view.View))
	Operations() []operation.Record
}

// Follow calls fn with each event of a monitor, in order, until ctx ends or the monitor's Run has returned. It then reads the
// view once more, so that the events of a monitor that has stopped are delivered too.
//
// A slow fn does not hold up the monitor, but misses a state that begins and ends during one call.
// A primary whose lease expires is reported as lost even if the monitor stands still.
func Follow(ctx context.Context, src Source, fn func(Event)) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var d Deriver
	viewloop.Run(ctx, stopping{src, stop}, func(v view.View) {
		for _, e := range task.ResultOnOwnStack(ctx, func() []Event { return d.Next(v, src.Operations()) }) {
			fn(e)
		}
	})
}

// stopping calls stop when the monitor has no more views.
type stopping struct {
	Source
	stop func()
}

// Watch implements Source.
func (s stopping) Watch(ctx context.Context, fn func(view.View)) {
	defer s.stop()
	s.Source.Watch(ctx, fn)
}
