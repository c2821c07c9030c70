package evidence

import (
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// startError is how far a start time can be off, because a server counts its uptime in whole seconds.
	startError = time.Second
	// recordError is allowed for the time of a stored row, which a monitor derives from the clock of a server.
	recordError = time.Second
)

// Boot is one run of a server's process, from a start to the next stop. The zero value is an unknown run.
// A method returns true only if its statement is certain, so each is false for an unknown run.
type Boot struct {
	started time.Duration
	known   bool
}

// BootOf returns the run in which a server last answered.
func BootOf(s *topology.Server) Boot { return Boot{s.StartedAt, s.EverSeen || s.Up()} }

// Known reports whether the server has ever answered.
func (b Boot) Known() bool { return b.known }

// StartedBy is the latest instant at which the run may have begun.
func (b Boot) StartedBy() time.Duration { return b.started + startError }

// RestartedSince reports whether the server has restarted since an earlier reading.
func (b Boot) RestartedSince(earlier Boot) bool {
	return b.known && earlier.known && b.started-startError > earlier.StartedBy()
}

// Same reports whether two readings show the same start. Uptime cannot show a restart within two seconds of a start.
func (b Boot) Same(other Boot) bool {
	return b.known && other.known && !b.RestartedSince(other) && !other.RestartedSince(b)
}

// RanAt reports whether the run had begun by an instant of this monitor's clock: the server has not restarted since.
func (b Boot) RanAt(t time.Duration) bool { return b.known && b.StartedBy() <= t }

// RanAtRecord is RanAt for the time of a stored row.
func (b Boot) RanAtRecord(at time.Duration) bool { return b.RanAt(at - recordError) }

// StartedAfterRecord reports whether the server has restarted since the time of a stored row.
// Close to that time, neither this nor RanAtRecord holds.
func (b Boot) StartedAfterRecord(at time.Duration) bool {
	return b.known && b.started-startError > at+recordError
}

// RecordableBefore returns the instant to store for a run that was seen at seenAt. It is early enough for StartedAfterRecord to
// show a restart just after seenAt, unless the run is so young that its own start could then pass for one.
func (b Boot) RecordableBefore(seenAt time.Duration) time.Duration {
	const margin = 2*(startError+recordError) + time.Second
	if b.RanAt(seenAt - 2*margin) {
		return seenAt - margin
	}
	return seenAt
}
