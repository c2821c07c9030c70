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

// Run identifies a run by the server's own start time. A server derives its uptime from its clock, so after a step of that clock
// a new run can seem to have begun before the previous run was last seen, which would hide the restart from every Boot.
type Run struct {
	StartTime int64
	SeenAt    time.Duration
	// Stepped is true if the uptime is known to be too long. StartedAt, when the run was first seen, then replaces it.
	Stepped   bool
	StartedAt time.Duration
}

// Same reports whether two readings show the same start time.
func (r Run) Same(other Run) bool {
	return max(r.StartTime-other.StartTime, other.StartTime-r.StartTime) <= 1
}

// RunOf returns the run of a server that answers, given earlier readings. Of those that have corrected its start, the first counts.
func RunOf(s *topology.Server, earlier ...Run) Run {
	run := Run{StartTime: s.StartTime, SeenAt: s.SentAt}
	for _, e := range earlier {
		switch {
		case e.Same(run) && e.Stepped:
			run.Stepped, run.StartedAt = true, e.StartedAt
			return run
		case e.StartTime != 0 && !e.Same(run) && BootOf(s).RanAtRecord(e.SeenAt):
			run.Stepped, run.StartedAt = true, s.DoneAt
		}
	}
	return run
}
