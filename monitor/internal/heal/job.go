package heal

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
)

// job is work in the background. err and endedAt may be read once it has ended.
type job struct {
	cancel  context.CancelFunc
	done    chan struct{}
	err     error
	endedAt time.Duration
}

func startJob(ctx context.Context, clock env.Clock, work func(context.Context) error) *job {
	ctx, cancel := context.WithCancel(ctx)
	j := &job{cancel: cancel, done: make(chan struct{})}
	task.Go(ctx, func() {
		defer cancel()
		j.err = work(ctx)
		j.endedAt = clock.Now()
		close(j.done)
		clock.Wake()
	})
	return j
}

func (j *job) ended() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}
