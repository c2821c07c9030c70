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

// awaitRunCheck reports whether the first reply may be passed on. The next probe normally ends the wait at the latest.
func (s *session) awaitRunCheck(ctx context.Context) bool {
	if s.uncheckedSince.IsZero() {
		return true
	}
	timeout := time.After(max(s.settings.Hold, s.settings.Timeout))
	for {
		current, v := s.f.current.Load(), s.link.gate.verdict.Load()
		if s.checkRun(current, v) {
			return true
		}
		select {
		case <-current.replaced:
		case <-v.replaced:
		case <-ctx.Done():
			return false
		case <-timeout:
			s.stats.cut.Add(1)
			s.f.fullLog.Warn().Str("event", "reply_withheld").Stringer("client", s.client.RemoteAddr()).
				Msg("the connection was closed because no probe has ruled out a restart of the primary. " + seeExplain)
			return false
		}
	}
}
