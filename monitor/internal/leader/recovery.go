package leader

import (
	"context"

	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/repair"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// wait is a restarted primary that stays read-only for a replica that does not answer.
type wait struct{ primary, replica string }

// superviseRestart follows such a wait to its end. If an operator ends it by making the primary writable, the
// replica is suspect from then on.
func (l *Leader) superviseRestart(ctx context.Context, x *executor.Executor) {
	s, before := x.Snapshot, l.term.wait
	if p := s.Server(before.primary); p != nil && p.Writable() {
		l.store.SetSuspect(before.replica, true)
	}
	l.term.wait = wait{}
	if awaited := repair.Awaited(l.repairInput(s)); awaited != nil && !awaited.Up() {
		l.term.wait = wait{s.Primary.Current, awaited.Name}
		l.startRecoverySwitchover(ctx, x, awaited.Name)
	}
}

// startRecoverySwitchover goes on without the replica. That loses nothing if the primary has kept every confirmed
// commit. The wait comes first because a replica that has more, though unconfirmed, needs a rebuild afterwards.
func (l *Leader) startRecoverySwitchover(ctx context.Context, x *executor.Executor, awaited string) {
	now := x.Now()
	if l.runner.Busy() || !l.failover.RecoveryDue(x.Snapshot, now) {
		return
	}
	r := operation.Request{Kind: operation.Switchover, Automatic: true}
	plan, err := l.plan(ctx, x, r)
	if err != nil {
		l.failover.BackOff(r.Kind, now+l.env.Timing.Settle) // the fault read_only_primary reports the wait
		return
	}
	plan.Reason = plan.From + " has restarted and cannot take writes without " + awaited + ", which does not answer; " + plan.Reason
	l.start(ctx, x, plan, r)
}

// settlesSuspicion reports whether an operation has replaced a server's data, or an operator has vouched for it.
func settlesSuspicion(r *operation.Record) bool {
	return r.Outcome == operation.Done && (r.Kind == operation.Rebuild || r.Kind == operation.Rejoin && len(r.Overrides) > 0)
}
