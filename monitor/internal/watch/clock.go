package watch

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/boottime"
)

type realClock struct{ wake chan struct{} }

func newRealClock() *realClock { return &realClock{wake: make(chan struct{}, 1)} }

// Now implements seam.Clock.
func (*realClock) Now() time.Duration { return boottime.Now() }

// Wall implements seam.Clock.
func (*realClock) Wall() time.Time { return time.Now().UTC() }

// Wake implements seam.Clock.
func (c *realClock) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Sleep implements seam.Clock.
func (c *realClock) Sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-c.wake:
	case <-ctx.Done():
	}
}
