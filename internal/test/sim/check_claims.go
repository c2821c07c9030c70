package sim

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
)

// experience is what the clients of a monitor's write port have got, and what that monitor has said meanwhile.
type experience struct {
	readAt time.Duration
	writes streak
	// since is when each present claim was first made.
	since map[claim]time.Duration
}

// streak is a series of writes that have succeeded without a pause.
type streak struct{ first, last time.Duration }

// longestPause is the time between two writes of a client that is served.
func (c *cluster) longestPause() time.Duration { return 2*c.opt.WriteEvery + c.opt.Timeout }

func (s *streak) succeed(c *cluster) {
	if s.last == 0 || c.w.now-s.last > c.longestPause() {
		s.first = c.w.now
	}
	s.last = c.w.now
}

// served notes a write that a client of a write port has seen succeed.
func (k *checker) served(w *write) {
	if !w.passed {
		return
	}
	w.from.experience.writes.succeed(k.c)
	if w.safe {
		w.on.lastServed = w
	}
}

// blocksUnprobed reports whether a lock or the storage holds up the commits of a server to which no monitor writes. s may be nil.
func (k *checker) blocksUnprobed(s *server) bool {
	return !k.c.opt.WriteProbe && s != nil && (s.backup != nil || s.jams())
}

// stuckAfter is how long commits wait beside connected replicas before that is the fault commits_wait, whatever the timing.
const stuckAfter = 10 * time.Second

type claim string

const (
	claimWrites   claim = "that all is well or that writes continue"
	claimPrimary  claim = "200 to /primary"
	claimCritical claim = "CRITICAL"
)

// truthful checks A2. interrupted is set if the monitor has been frozen since the last check.
func (k *checker) truthful(m *instance, shown monitor.View, interrupted bool) {
	c, e, t := k.c, &m.experience, m.timing
	service := shown.Service()
	// The monitor notices a failure and waits for a lease; its report settles and travels.
	from, since := c.w.now-m.real(3*time.Second+t.WaitTimeout+t.Lease+9*t.Interval+2*t.Timeout), map[claim]time.Duration{}
	promisesWrites := shown.Standby == nil && shown.Health == monitor.HealthOK || service.Writes == "writes continue"
	writesFrom := from - c.longestPause() - stuckAfter
	keepsWriting := e.writes.first < writesFrom && c.w.now-e.writes.last < c.longestPause()
	for _, x := range []struct {
		claim
		made, refuted bool
		// from is since when it must have been made.
		from time.Duration
	}{
		{claimWrites, promisesWrites, e.writes.last < writesFrom, writesFrom},
		{claimWrites, promisesWrites, e.readAt < from, from},
		{claimPrimary, service.Offered, e.readAt < from, from},
		{claimCritical, shown.Health == monitor.HealthCritical, keepsWriting, writesFrom},
	} {
		if !x.made {
			continue
		}
		since[x.claim] = c.w.now
		if began, ok := e.since[x.claim]; ok && !interrupted {
			since[x.claim] = began
		}
		switch k.checks++; {
		case since[x.claim] >= x.from || !x.refuted:
		case x.claim == claimWrites && k.blocksUnprobed(m.port.server):
			k.excuse(a2NoWriteProbe)
		default:
			c.w.fail("A2", "for %v, %s says %s, and its clients last read at %v and wrote at %v: %v",
				c.w.now-since[x.claim], m.name, x.claim, e.readAt, e.writes.last, shown.Diagnoses)
		}
	}
	e.since = since
}
