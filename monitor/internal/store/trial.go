package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// trialInterval is how often a pair's witness is written to. A shorter stall fails at most one trial.
	trialInterval = 30 * time.Second
	// trialFailures is how many trials in a row must fail before that is a fault.
	trialFailures = 2
)

var errTrialUnanswered = errors.New("the write did not end in time")

// trial is how the test writes to one witness have gone.
type trial struct {
	sentAt time.Duration
	// pending is true while the last write may still succeed, which closes succeeded. Reading the row back would prove nothing:
	// a commit is visible before it is on the disk.
	pending   bool
	succeeded <-chan struct{}
	failures  int
	err       error
}

func (t trial) ended(err error) trial {
	if err == nil {
		return trial{sentAt: t.sentAt}
	}
	return trial{sentAt: t.sentAt, failures: t.failures + 1, err: err}
}

// answered takes in what a tick has seen of a write.
func (t trial) answered(a planning.Answer) trial {
	switch {
	case errors.Is(a.Err, planning.ErrNotSent): // the lease or the lock has ended, which says nothing about the server
		return t
	case a.Err == nil || a.Known:
		return t.ended(a.Err)
	}
	t.pending, t.succeeded = true, a.Succeeded
	return t
}

// settled ends a pending write that has succeeded or has had its time.
func (t trial) settled(now, limit time.Duration) trial {
	select {
	case <-t.succeeded:
		return t.ended(nil)
	default:
	}
	if t.pending && now-t.sentAt > limit {
		return t.ended(errTrialUnanswered)
	}
	return t
}

// TryWitnesses writes a row on a pair's witness, if that is due. A failover must store the row "alone" there, and an idle witness
// answers probes even while its storage hangs. The statements are always the same, so the fleet lets only one copy hang.
func (st *Store) TryWitnesses(ctx context.Context, x *executor.Executor) {
	s, now := x.Snapshot, x.Now()
	if !slices.ContainsFunc(s.Servers, func(sv topology.Server) bool { return sv.Witness }) || !st.Alone.Applies(s) || st.Unknown(s) {
		clear(st.trials)
		return
	}
	tried := func(i int) bool { // a failover would end a backup's lock
		return i >= 0 && s.Servers[i].Witness && s.Servers[i].Votes > 0 && s.Servers[i].Up() && !s.Servers[i].Locked
	}
	maps.DeleteFunc(st.trials, func(name string, _ trial) bool { return !tried(s.Index(name)) })
	for i := range s.Servers {
		if !tried(i) {
			continue
		}
		sv := &s.Servers[i]
		t, known := st.trials[sv.Name]
		if !known {
			t.sentAt = now // a new primary monitor has more urgent writes
		}
		t = t.settled(now, 2*s.Timing.Timeout)
		// Each write holds back the repair of super_read_only for Settle.
		due := !t.pending && now-t.sentAt >= max(trialInterval, 2*s.Timing.Settle)
		if due && s.Serving() && st.canWrite(s, i) && !st.restores.loading(sv.Name) && x.Verify(ctx) == nil {
			t.sentAt = now
			t = t.answered(st.sendTrial(ctx, x, sv))
		}
		st.trials[sv.Name] = t
	}
}

func (st *Store) sendTrial(ctx context.Context, x *executor.Executor, sv *topology.Server) planning.Answer {
	if isMySQL(*sv) {
		st.state.WroteAt = x.Now()
	}
	calls := []planning.Call{{Server: sv.Name, SQL: dialect.Of(*sv).Unlogged(st.table().Trial()...), Aside: true,
		Limit: st.env.Timing.Timeout, Patience: st.env.Timing.Interval / 4}}
	answers := x.Execute(ctx, calls)
	x.Reseal(ctx, calls, answers)
	return answers[0]
}

// annotateTrial puts the fault on the server, where the forecast finds it. No planner reads it.
func (st *Store) annotateTrial(sv *topology.Server) {
	if t := st.trials[sv.Name]; t.failures >= trialFailures && sv.Up() {
		sv.Faults = append(slices.Clip(sv.Faults), topology.Fault{Code: "state_not_kept",
			Text: fmt.Sprintf("a failover must write to the witness %s, and test writes fail there: %v", sv.Name, t.err),
			Remedy: "check the storage and the error log of " + sv.Name + ", and end any lock on " + st.table().QuotedSchema() + ".*; " +
				"if a privilege is missing, grant there what lockstepctl grants --operate prints"})
	}
}
