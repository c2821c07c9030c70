package monitor

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// longestAside bounds how long a monitor that does not reach the primary keeps the majority, where
// nobody else takes it.
const longestAside = 10 * time.Minute

// aside is how often this monitor has given the majority up since it reached the primary last.
type aside struct {
	alive time.Duration // since when replicas say that they receive from the primary, zero for not
	next  time.Duration // the earliest instant of the next time
	pause time.Duration // what has to lie between two
}

// stepAside releases all locks where this monitor alone does not reach the primary: its
// replicas receive from it, so that it must not be replaced, and nobody can offer it while its
// publication is nobody's. Another monitor that reaches it has time to take over.
func (m *Monitor) stepAside(s *snapshot.Snapshot) {
	v := m.ops.verdict
	switch {
	case !v.Failed:
		m.aside = aside{}
		return
	case !v.Alive:
		m.aside.alive = 0
		return
	case m.aside.alive == 0:
		m.aside.alive = s.Now
	}
	// A primary that has stood still is heard by its replicas before this monitor is connected to it again.
	back := m.aside.alive + 2*(s.Timing.Interval+s.Timing.Timeout)
	if s.Election.Role != election.Primary || s.Now < max(v.Since+s.Timing.FailoverAfter(), m.aside.next, back) || len(m.running()) > 0 {
		return
	}
	m.aside.pause = min(max(2*m.aside.pause, 2*s.Timing.Settle), longestAside)
	m.aside.next = s.Now + m.aside.pause
	away := 2*s.Timing.Interval + s.Timing.Timeout
	m.log.Warn().Str("event", "stepped_aside").Str("server", m.publisher.Primary().Current).Dur("for_ms", away).Str("reason", v.Reason).
		Msg("this monitor does not reach the primary, which is alive: its locks are released, so that a monitor that does takes over")
	m.ReleaseLocks(away)
}
