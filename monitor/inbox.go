package monitor

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/planner"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// attempt is a command that has left the inbox. It may be postponed until an instant.
type attempt struct {
	asked
	until time.Duration
	tries int
}

// retryIn is how soon to tick for a postponed command. Two more probes are enough unless a server is slow.
func (a *attempt) retryIn(interval time.Duration) time.Duration {
	if a.tries <= 2 {
		return env.MinGap
	}
	return interval / 4
}

// serve answers the next waiting command, if there is one, or postpones it for newer probes.
func (m *Monitor) serve(ctx context.Context, s *snapshot.Snapshot) {
	a := m.postponed
	if m.postponed = nil; a == nil {
		select {
		case next := <-m.inbox:
			a = &attempt{asked: next, until: s.Now + s.Timing.Timeout + s.Timing.Interval}
		default:
			return
		}
	}
	if !a.taken.CompareAndSwap(false, true) {
		return // the caller has given up
	}
	if err := a.cancelled(); err != nil { // during an earlier attempt
		a.reply <- answered{err: notExecuted(err)}
		return
	}
	answer, postpone := m.try(ctx, s, a)
	if postpone {
		a.tries++
		m.postponed = a
		a.taken.Store(false)
		return
	}
	m.runner.Publish()
	a.reply <- answer
}

func (m *Monitor) try(ctx context.Context, s *snapshot.Snapshot, a *attempt) (answer answered, postpone bool) {
	mayWait := s.Now < a.until
	switch stale := m.staleServer(s, a.asked); {
	case stale == "":
	case mayWait:
		return answered{}, true
	case a.cmd.Action == ActRebuild: // it deletes data, and no later step compares the transactions again
		return answered{err: &operation.RefusedError{Kind: operation.Rebuild, Refusals: []operation.Refusal{{
			Code: "too_early", Text: stale + " has not answered a probe since the command was received", Remedy: "repeat the command",
		}}}}, false
	}
	reply, err := m.command(ContextWithRequester(ctx, a.by), s, a.cmd)
	return answered{reply, err}, needsNewerProbe(err) && mayWait && len(m.inbox) == 0
}

// staleServer names a server for which a plan would miss what happened just before the command; "" if there is none.
func (m *Monitor) staleServer(s *snapshot.Snapshot, a asked) string {
	// A repeated command must be refused now, not run after the first one has ended.
	busy := m.runner.Moving() || m.runner.On(a.cmd.Server) != nil
	if busy || s.Election.Role != election.Primary || !a.cmd.Action.isOperation() {
		return ""
	}
	return planner.ProbedBefore(s, a.cmd.request(), a.at)
}

func needsNewerProbe(err error) bool {
	refused, ok := errors.AsType[*operation.RefusedError](err)
	return ok && slices.ContainsFunc(refused.Refusals, func(r operation.Refusal) bool { return r.Code == "too_early" })
}
