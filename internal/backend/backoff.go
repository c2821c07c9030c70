package backend

import (
	"math/rand/v2"
	"sync"
	"time"
)

// loginBackoff keeps each waiting check from repeating a login that the server has just refused.
type loginBackoff struct {
	mu           sync.Mutex
	pause, until time.Duration
	err          error
}

// refused doubles the pause, up to longest.
func (b *loginBackoff) refused(err error, now, longest time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pause = min(max(2*b.pause, longest/16), longest)
	b.until, b.err = now+b.pause-rand.N(b.pause/2+1), err //nolint:gosec // jitter
}

func (b *loginBackoff) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pause, b.until = 0, 0
}

// refusal returns the last error while the pause lasts.
func (b *loginBackoff) refusal(now time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now < b.until {
		return b.err
	}
	return nil
}
