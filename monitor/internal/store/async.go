package store

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

// AsyncRows are the choices for and against lockstepctl prepare --async. A number takes the place of the server in their names.
type AsyncRows struct {
	perServer[bool]
	last statetable.Async
}

func (r *AsyncRows) apply(suffix string, chosen bool, _ time.Duration) {
	r.last = r.last.Or(suffix, chosen)
}

// MayBeChosen is also true until the table has been read.
func (r *AsyncRows) MayBeChosen() bool { return r.last.Chosen || r.st.hasTable() && r.st.loadedAt == 0 }
