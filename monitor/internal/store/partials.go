package store

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
)

// PartialsRow tells other monitors which relay logs a failover may discard without a loss.
type PartialsRow struct{ Row[evidence.Partials] }

func (r *PartialsRow) apply(_ evidence.Partials, at time.Duration) { r.value.At = at }
