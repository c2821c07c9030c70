package checks

import "github.com/lockstep-ha/lockstep/monitor/internal/background"

// Nearly every file uses these.
type (
	queries[T any] = background.Queries[T]
	answer[T any]  = background.Answer[T]
	health         = background.Health
)

func newQueries[T any]() *queries[T] { return background.NewQueries[T]() }

func unanswered(err error) error { return background.Unanswered(err) }
