package forward

import (
	"context"
	"time"
)

// A primary that has stopped is replaced without a wait for its read leases, because its connections are closed. But a daemon that
// has not noticed the end, and still has a read lease, could open a new connection to the restarted server. So the first reply on a
// connection waits until the server is known to be in the run that the view describes.

// beginRunCheck is called at the greeting, so that the query runs during the login.
func (s *session) beginRunCheck() {
	if r := s.f.current.Load().targets[s.link.target].replication; r != nil && r.Lossless {
		s.uncheckedSince = time.Now()
		s.checkRun(s.f.current.Load(), s.link.gate.verdict.Load())
	}
}

// runChecked must not block.
func (s *session) runChecked() bool {
	return s.uncheckedSince.IsZero() || s.checkRun(s.f.current.Load(), s.link.gate.verdict.Load())
}

// checkRun asks for a query if the verdict is too old to decide.
func (s *session) checkRun(current *snapshot, v *verdict) bool {
	if v.SameRun(current.targets[s.link.target].probedAt, s.uncheckedSince) {
		s.uncheckedSince = time.Time{}
		return true
	}
	if !v.Covers(s.uncheckedSince) {
		signal(s.link.gate.demand)
	}
	return false
}

// awaitRunCheck needs no time limit: the next probe passes the check, and without a probe the lease ends.
func (s *session) awaitRunCheck(ctx context.Context) bool {
	for !s.uncheckedSince.IsZero() {
		current, v := s.f.current.Load(), s.link.gate.verdict.Load()
		if s.checkRun(current, v) {
			break
		}
		select {
		case <-current.replaced:
		case <-v.replaced:
		case <-ctx.Done():
			return false
		}
	}
	return true
}
