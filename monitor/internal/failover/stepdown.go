package failover

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// maxStepDownBackoff bounds the time between two attempts to let another monitor take over.
const maxStepDownBackoff = 10 * time.Minute

// stepDown is reset when this monitor reaches the primary again.
type stepDown struct {
	aliveSince    time.Duration // since when replicas receive from the primary; zero if they do not
	next, backoff time.Duration
}

// StepDown returns for how long to release the locks, or zero. A primary that only this monitor cannot reach
// must not be replaced and cannot be published from here, so another monitor has to take over.
func (c *Controller) StepDown(s *snapshot.Snapshot, busy bool) time.Duration {
	v, d, t := c.verdict, &c.stepDown, s.Timing
	switch {
	case !v.Failed:
		*d = stepDown{}
		return 0
	case !v.Alive && v.At == 0 && v.RevokeAt != 0:
		return 0 // possibly between two heartbeats: keep counting in case no revocation starts
	case !v.Alive:
		d.aliveSince = 0
		return 0
	case d.aliveSince == 0:
		d.aliveSince = s.Now
	}
	// After a freeze, the replicas hear from the primary before this monitor has reconnected.
	reconnected := d.aliveSince + 2*(t.Interval+t.Timeout)
	if s.Election.Role != election.Primary || busy || s.Now < max(v.Since+t.FailoverAfter(), d.next, reconnected) {
		return 0
	}
	d.backoff = min(max(2*d.backoff, 2*t.Settle), maxStepDownBackoff)
	d.next = s.Now + d.backoff
	away := 2*t.Interval + t.Timeout
	c.env.Log.Warn().Str("event", "stepped_aside").Str("server", s.Primary.Current).Dur("for_ms", away).Str("reason", v.Reason).
		Msg("this monitor cannot reach the primary, which is alive: it releases its locks so that another monitor takes over")
	return away
}
