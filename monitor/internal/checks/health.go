package checks

import (
	"errors"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
)

const (
	// firstRetry follows a failed query. It doubles, because a query that hangs keeps its connection on the server.
	firstRetry = 4 * time.Second
	// toleratedFailures is how many queries in a row may fail before the last answer counts as outdated.
	toleratedFailures = 2
)

// health is how one check of one server has gone. A failed query must not pass for a clean result.
type health struct {
	answered bool // at any time
	failures int  // in a row
	err      error
}

func (h health) after(err error) health {
	if err == nil {
		return health{answered: true}
	}
	return health{h.answered, h.failures + 1, err}
}

// problem is why the check has no result to rely on; nil if it has one, or has not ended yet.
func (h health) problem() error {
	if h.answered && h.failures <= toleratedFailures {
		return nil
	}
	return h.err
}

// retry is how long to wait after a failure.
func (h health) retry(interval time.Duration) time.Duration {
	if errors.Is(h.err, allowance.ErrUsedUp) {
		return 0 // it has waited in the queue, and cost the server nothing
	}
	wait := firstRetry
	for n := 1; n < h.failures && wait < interval; n++ {
		wait *= 2
	}
	return min(wait, interval)
}
