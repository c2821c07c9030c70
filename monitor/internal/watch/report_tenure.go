package watch

import (
	"time"

	"github.com/lockstep-ha/lockstep/locks"
)

// tenure is how long a secondary has seen one monitor hold the majority. The report would tell too late that it is settling.
type tenure struct {
	held     bool
	instance uint32
	since    time.Duration
}

// after returns the tenure after a tick.
func (t tenure) after(held bool, instance uint32, now time.Duration) tenure {
	if held != t.held || instance != t.instance {
		return tenure{held, instance, now}
	}
	return t
}

// recent allows for the tick in which the holder finds that it has settled.
func (t tenure) recent(now time.Duration, timing locks.Timing) bool {
	return t.held && now < t.since+timing.Settle+timing.Interval
}
