package act

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// pair is what a term knows about a primary that goes on alone, or may have to.
type pair struct {
	absence acks.Absence
	reunion evidence.Reunion
	// claimAt and tidyAt are the earliest times for the next write of the row. A write that fails holds up the tick.
	claimAt, tidyAt time.Duration
	// refused is why the last attempt to go on alone has failed; "" if it has not.
	refused string
}

// superviseAlone lets the primary of a pair go on without its partner, and keeps the row "alone" up to date.
// The repair of semi-sync turns that on again.
func (l *Leader) superviseAlone(ctx context.Context, x *executor.Executor) (again time.Duration) {
	s, t := x.Snapshot, &l.term.pair
	if !s.Serving() || !l.store.Alone.Applies(s) {
		*t = pair{}
		return 0
	}
	why, again := l.reasonToPart(s)
	if why == "" {
		t.refused = ""
		return env.Soonest(again, l.tidyAlone(ctx, x))
	}
	if t.reunion = (evidence.Reunion{}); x.Now() >= t.claimAt {
		_ = l.goAlone(ctx, x, why) // it is logged, and repeated
	}
	return again
}

// NotAlone says why the last attempt to let the primary go on alone has failed; "" if it has not.
func (l *Leader) NotAlone() string {
	if l.term == nil {
		return ""
	}
	return l.term.pair.refused
}

// waitsForPartner returns the partner for which the commits of a serving primary wait, or -1.
func (l *Leader) waitsForPartner(s *snapshot.Snapshot) int {
	if p, _ := s.Current(); !s.Serving() || !p.SemiSync.Blocks() {
		return -1
	}
	_, partner := s.Partner()
	return partner
}

// reasonToPart says why the primary should go on alone now. If that is "", again says how soon it may have to.
func (l *Leader) reasonToPart(s *snapshot.Snapshot) (why string, again time.Duration) {
	t, partner := &l.term.pair, l.waitsForPartner(s)
	if partner < 0 || !l.planner.MayGoAlone(s) {
		t.absence = acks.Absence{}
		return "", 0
	}
	p, _ := s.Current()
	name, due := s.Servers[partner].Name, t.absence.Observe(s.Scene(), partner, s.Now, s.Timing.Interval)
	switch work := l.plannedWork(s); {
	case work != "":
		return work, 0
	case !l.env.Policy.AutoFailover || l.store.State().Paused: // another tool or an operator may be promoting the partner
		return "", 0
	case l.planner.Checks.CommitsStuck(p.Name), due != 0 && p.SentAt >= due:
		return name + " does not acknowledge", 0
	case due != 0:
		return "", max(due-s.Now, env.MinGap)
	}
	return "", 0
}

// plannedWork says why the partner of the primary can stop at any moment; "" if it is in service, or if there is none.
func (l *Leader) plannedWork(s *snapshot.Snapshot) string {
	if sv, _ := s.Partner(); sv != nil {
		return l.workOn(s, sv)
	}
	return ""
}

// workOn says why a server can stop at any moment; "" if it is in service.
func (l *Leader) workOn(s *snapshot.Snapshot, sv *topology.Server) string {
	switch run := l.runner.On(sv.Name); {
	case sv.Maintenance && !sv.Witness || l.store.State().Overrides[sv.Name].OperatorsMaintenance():
		return sv.Name + " is in maintenance"
	case sv.Rebuilding != "" || run != nil && run.Plan.Kind == operation.Rebuild:
		return sv.Name + " is being rebuilt"
	case l.store.Restarts.Pending(s, sv.Name):
		return sv.Name + " is about to stop"
	}
	return ""
}

// AllowWork follows a command that may have announced work on a server. If commits wait for that server, it lets the primary go on
// alone before the command is answered. It returns a remark for the answer, and whether a failure may pass.
// It may only be called from the serve function of Act.
func (l *Leader) AllowWork(ctx context.Context, x *executor.Executor, server string) (remark string, worthRepeating bool) {
	s := x.Snapshot
	partner, why := l.waitsForPartner(s), l.plannedWork(s)
	if partner < 0 || s.Servers[partner].Name != server || why == "" {
		return "", false
	}
	if err := l.goAlone(ctx, x, why); err != nil {
		worthRepeating = s.Servers[partner].Up() && l.planner.MayGoAlone(s)
		return "commits will wait whenever " + server + " is stopped, because " + err.Error(), worthRepeating
	}
	effect := " confirms commits alone"
	if !majorityWithout(s, server).Kept() { // it will get no commits to confirm
		effect = " has semi-sync off"
	}
	return s.Primary.Current + effect + ", and cannot be replaced, until " + server + " is back and has caught up", false
}

// allowRebuild lets the primary go on alone before its partner is rebuilt.
func (l *Leader) allowRebuild(ctx context.Context, x *executor.Executor, r planning.Request) error {
	s := x.Snapshot
	partner := l.waitsForPartner(s)
	if r.Kind != operation.Rebuild || partner < 0 || s.Servers[partner].Name != r.To || !l.planner.MayGoAlone(s) {
		return nil
	}
	if err := l.goAlone(ctx, x, r.To+" is being rebuilt"); err != nil && !r.Force {
		return &operation.RefusedError{Kind: r.Kind, Refusals: []operation.Refusal{{Code: "unacknowledged", Force: true,
			Text: "writes would hang until the rebuild ends, because " + err.Error(), Remedy: "repeat the command, or override"}}}
	}
	return nil
}

// goAlone stores that the primary may confirm commits alone, and then turns its semi-sync off.
func (l *Leader) goAlone(ctx context.Context, x *executor.Executor, why string) error {
	s := x.Snapshot
	p, i := s.Current()
	_, partner := s.Partner()
	if err := l.objectionToParting(s, partner); err != nil {
		return err
	}
	t := &l.term.pair
	t.reunion, t.claimAt = evidence.Reunion{}, x.Now()+s.Timing.Interval/2
	err := l.store.Alone.ClaimAsPrimary(ctx, x, i, partner)
	if err == nil {
		err = x.Verify(ctx)
	}
	if err == nil {
		// It is sent on the lock connection. The row cannot end while that connection lasts, unless this monitor ends it.
		off := planning.Call{Server: p.Name, SQL: dialect.Of(*p).SemiSyncPrimaryOff(), Limit: s.Timing.Timeout}
		err = x.Execute(ctx, []planning.Call{off})[0].Err
	}
	if err == nil {
		l.env.Log.Warn().Str("event", "semi_sync_suspended").Str("server", p.Name).Str("reason", why).
			Msg(p.Name + " confirms commits alone, because " + why)
		l.env.Clock.Wake()
	} else if t.refused != err.Error() {
		t.refused = err.Error()
		l.env.Log.Warn().Str("event", "semi_sync_kept").Str("server", p.Name).Str("reason", why).AnErr("error", err).
			Msg(p.Name + " cannot go on alone, although " + why)
	}
	return err
}

func (l *Leader) objectionToParting(s *snapshot.Snapshot, partner int) error {
	state, sv := l.store.State(), &s.Servers[partner]
	switch {
	case !l.planner.MayGoAlone(s):
		return errors.New(l.planner.WhyNotAlone(s))
	case l.term == nil || s.Election.Quick || l.store.Unknown(s) || l.store.Closed.Holds() || l.runner.Moving():
		return errors.New("this monitor cannot change the primary at the moment; repeat the command")
	case state.Primary != s.Primary.Current || !state.SemiSync.Settings.PrimaryOn:
		return errors.New(s.Primary.Current + " is not recorded as the primary yet; repeat the command")
	case sv.Writable() && len(sv.Replication) == 0:
		return errors.New(sv.Name + " is writable too")
	}
	return nil
}

// tidyAlone copies the row to the servers that return, and ends it when the pair is lossless again.
func (l *Leader) tidyAlone(ctx context.Context, x *executor.Executor) (again time.Duration) {
	s, t, state := x.Snapshot, &l.term.pair, l.store.State()
	p, i := s.Current()
	_, recovered := state.SemiSync.SuspendedByRecovery(p, &l.env.Policy)
	asIntended := p.SemiSync.PrimaryOn && !p.SemiSync.FellBack || !state.SemiSync.Settings.PrimaryOn && !recovered
	if held := s.Lockless() || s.Rows[i].ServerLock.State == locks.Self; !state.Alone.NeedsEnding() || !asIntended || !held {
		t.reunion = evidence.Reunion{}
	} else {
		t.reunion.Observe(p, s.Rows[i].Session)
	}
	if !state.Alone.NeedsEnding() || x.Now() < t.tidyAt {
		return 0
	}
	l.store.Alone.Read(ctx, x)
	var err error
	if state.Alone.NeedsEnding() && t.reunion.Complete(l.planner.Cluster(s).Facts(), state.Alone) {
		err = l.store.Alone.End(ctx, x)
		t.reunion = evidence.Reunion{}
	} else {
		err = l.store.Alone.Spread(ctx, x)
	}
	if err != nil {
		t.tidyAt = x.Now() + s.Timing.Settle
	} else if asIntended && len(topology.Acknowledgers(s.Servers, s.Graph, i)) > 0 {
		again = s.Timing.Interval / 4 // no failover is possible until the row has ended
	}
	return again
}

// rereadAlone reads the row "alone" before a read-only primary may be made writable, and reports whether too few servers show it.
func (l *Leader) rereadAlone(ctx context.Context, x *executor.Executor) (unread bool) {
	s := x.Snapshot
	p, i := s.Current()
	if p == nil || !p.Up() || p.Writable() || !l.store.Alone.Applies(s) {
		return false
	}
	return !l.store.Alone.Quorum(s).ToLead(i, l.store.Alone.Read(ctx, x))
}
