package background

import (
	"errors"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
)

const (
	// FirstRetry follows a failed query. It doubles, because a query that hangs keeps its connection on the server.
	FirstRetry = 4 * time.Second
	// ToleratedFailures is how many queries in a row may fail before the last answer counts as outdated.
	ToleratedFailures = 2
)

// Health is how one check of one server has gone. A failed query must not pass for a clean result.
type Health struct {
	Answered bool // at any time
	Failures int  // in a row
	Err      error
}

// After takes in the result of a query.
func (h Health) After(err error) Health {
	if err == nil {
		return Health{Answered: true}
	}
	return Health{h.Answered, h.Failures + 1, err}
}

// Problem is why the check has no result to rely on; nil if it has one, or has not ended yet.
func (h Health) Problem() error {
	if h.Answered && h.Failures <= ToleratedFailures {
		return nil
	}
	return h.Err
}

// Retry is how long to wait after a failure.
func (h Health) Retry(interval time.Duration) time.Duration {
	if errors.Is(h.Err, allowance.ErrUsedUp) {
		return 0 // it has waited in the queue, and cost the server nothing
	}
	wait := FirstRetry
	for n := 1; n < h.Failures && wait < interval; n++ {
		wait *= 2
	}
	return min(wait, interval)
}

// Unanswered returns the error of a query unless that is the server's refusal of the statement.
func Unanswered(err error) error {
	code := backend.Code(err)
	if code == 0 || serversql.Interrupted(code) {
		return err
	}
	if mariadb.RefusedStatement(code) && !errors.Is(err, backend.ErrShut) {
		return nil
	}
	return err
}
