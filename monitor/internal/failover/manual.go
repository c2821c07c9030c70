package failover

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// CheckManual returns a *operation.RefusedError if an operator may not start a failover yet. obstacle is the fault that keeps
// the primary from serving clients; the zero value for none.
func (c *Controller) CheckManual(s *snapshot.Snapshot, now time.Duration, force bool, obstacle snapshot.Fault) error {
	var r operation.Refusal
	switch p, _ := s.Current(); {
	case p == nil:
		return nil
	case p.Up() && obstacle.Code == "":
		r = operation.Refusal{Code: report.CodePrimaryUp, Text: "the primary " + p.Name + " answers",
			Remedy: "use switchover; if the server hangs and status shows no fault, end it with kill -9"}
	case p.Evidence == topology.Unparsed: // it may have clients, and no step could verify that its writes have stopped
		r = operation.Refusal{Code: report.CodePrimaryUp, Text: "the primary " + p.Name + " is running, with an " + p.Why(),
			Remedy: "to replace it, stop the server"}
	case force:
		return nil
	case p.Up():
		r = operation.Refusal{Code: report.CodePrimaryUp, Text: "the primary " + p.Name + " answers, although " + obstacle.Text,
			Force: true, Remedy: obstacle.Remedy}
	case c.verdict.Due(now):
		return nil
	default:
		r = operation.Refusal{Code: "not_safe_yet", Text: c.verdict.Reason, Force: true,
			Remedy: "wait, or override if you know that it is down"}
	}
	return &operation.RefusedError{Kind: operation.Failover, Refusals: []operation.Refusal{r}}
}

// Running reports whether the current primary is known to run, and may confirm commits at any moment.
func Running(s *snapshot.Snapshot) bool {
	p, _ := s.Current()
	return p != nil && (p.Up() || p.Evidence == topology.WriteFailed || p.Evidence == topology.TooManyConnections)
}

// UnpublishedAt is from when on no monitor names a Running primary that an operator replaces now. It ignores failcount,
// because the operator has ended that wait.
func (c *Controller) UnpublishedAt(s *snapshot.Snapshot, now time.Duration) time.Duration {
	at := now + s.Timing.Interval + s.Timing.Notice // the next tick releases the primary lock
	switch p, _ := s.Current(); {
	case p.Evidence == topology.TooManyConnections: // the lock stays until the server has ended this monitor's last connection
		return max(at, p.LockSentAt+s.Timing.StaleAfter())
	case c.verdict.At != 0:
		return min(at, c.verdict.At)
	}
	return at
}
