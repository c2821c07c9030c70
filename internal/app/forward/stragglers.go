package forward

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
)

// After monitor.DrainTime, a switchover waits only for transactions and statements. A straggler is a connection that cannot be
// closed, and for which the other clients must wait no longer. The port holds its next request instead of closing it, so that it
// continues if the switchover is undone, and otherwise ends between two statements.
//
// After presence.MaxDrain every connection straggles. The port cannot tell a write from a read, so it still reports a running
// statement as unfinished, and the primary monitor decides whether to wait for it.

const (
	// surveyEvery is how often the server is asked about all remaining connections.
	surveyEvery = 100 * time.Millisecond
	// maxFailures is after how many unanswered questions the port goes by the traffic alone.
	maxFailures = 3
)

// remainder is what is known of a connection that is still open.
type remainder struct {
	SessionState
	// sinceRequest is the age of the last request, and unanswered is true until its reply begins.
	sinceRequest time.Duration
	unanswered   bool
	// begun is true if the traffic shows a transaction, which the server need not.
	begun bool
	// stirred is true if data has passed since the server was asked.
	stirred bool
}

// straggles reports whether to hold the next request. patience is how long a transaction or a statement may last.
func (r remainder) straggles(patience time.Duration) bool {
	switch {
	case r.Activity == Idle: // the drain closes it, unless only the traffic shows its transaction
		return r.begun && r.sinceRequest >= unseenTime
	case r.Age >= patience, r.sinceRequest >= patience:
		return true
	case r.stirred, r.begun:
		return false
	case r.Activity == Holding: // every statement holds locks
		return !r.Running && !r.unanswered
	}
	return r.Activity == Queued || r.Activity == Unknown
}

// awaitsReply reports whether the switchover waits for the last statement of a straggler. The lock for which a connection
// is queued may belong to another straggler, which cannot release it.
func (r remainder) awaitsReply(patience time.Duration) bool {
	return (r.Running || r.unanswered || r.stirred) && r.sinceRequest < patience && r.Activity != Queued
}

// beginSurvey returns the marks of all connections before a question to the server.
func (d *drainer) beginSurvey(o *order, now time.Duration) map[*session]uint64 {
	if !o.overtime(now) {
		return nil
	}
	d.surveyAt = now + surveyEvery
	marks := map[*session]uint64{}
	for _, s := range d.list() {
		s.flow.mu.Lock()
		marks[s] = s.flow.chunks
		s.flow.mu.Unlock()
	}
	return marks
}

// endSurvey finds the stragglers in the server's answer, and notes whether the switchover may go on.
func (d *drainer) endSurvey(o *order, now time.Duration, marks map[*session]uint64, found map[uint32]SessionState) {
	finished := o
	for s, mark := range marks {
		if s.needsTime(o, now, mark, found[s.id]) {
			finished = nil
		}
	}
	d.finished.Store(finished)
}

func (s *session) needsTime(o *order, now time.Duration, mark uint64, state SessionState) bool {
	w := &s.flow
	w.mu.Lock()
	defer w.mu.Unlock()
	r := remainder{
		SessionState: state, sinceRequest: now - w.requestedAt, unanswered: w.asking && !w.parked,
		begun: w.inTransaction(now), stirred: w.chunks != mark,
	}
	w.holding = state.Activity == Holding
	if r.straggles(o.patience) || now >= o.since+min(lastRequest(o.patience), presence.MaxDrain) {
		s.stragglesIn.Store(o)
	}
	r.Running = r.Running && !w.parked // the server may be waiting for the rest of a held request
	r.unanswered = r.unanswered || w.replying
	return s.stragglesIn.Load() != o || r.awaitsReply(o.patience)
}

// sidelined reports whether a request is held because its connection straggles. It may still end a transaction or a table lock.
func (s *session) sidelined(o *order) bool {
	if o == nil || s.stragglesIn.Load() != o {
		return false
	}
	s.flow.mu.Lock()
	defer s.flow.mu.Unlock()
	return s.flow.asking && !s.flow.work.last.endsTransaction() && s.flow.work.last != unlockTables
}
