package monitor

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/planinput"
	"github.com/lockstep-ha/lockstep/monitor/internal/rebuild"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// inbox holds the commands that wait for the loop, and answers one in each tick.
type inbox struct {
	*parts
	// waiting is filled from any goroutine.
	waiting   chan asked
	postponed *attempt
}

// attempt is a command that has left the inbox. It may be postponed until an instant.
type attempt struct {
	asked
	until time.Duration
	tries int
}

const (
	// quickTries is how many ticks it takes to get newer probes, unless a server is slow.
	quickTries = 2
	slowRetry  = 100 * time.Millisecond
	// inspectionPatience is how long a flashback may also wait for the server's binary log to be read.
	inspectionPatience = 20 * time.Second
)

// patience is how long a command may wait for probes. Half of the caller's time is left for planning.
func patience(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline) / 2
	}
	return math.MaxInt64
}

// due is how soon to tick for a command; zero if none waits.
func (in *inbox) due() time.Duration {
	switch a := in.postponed; {
	case len(in.waiting) > 0, a != nil && a.tries <= quickTries:
		return env.MinGap
	case a != nil:
		return slowRetry
	}
	return 0
}

// serve answers the next waiting command, if there is one, or postpones it for newer probes.
func (in *inbox) serve(ctx context.Context, x *executor.Executor) {
	s := x.Snapshot
	in.Store.Restarts.Review(s)
	a := in.postponed
	if in.postponed = nil; a == nil {
		select {
		case next := <-in.waiting:
			limit := s.Now + s.Timing.Timeout + s.Timing.Interval
			if next.cmd.Action == ActFlashback {
				limit += inspectionPatience
			}
			if next.cmd.Action == ActRebuild {
				limit += rebuild.SurveyLimit
			}
			a = &attempt{asked: next, until: next.at + min(next.patience, limit-next.at)}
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
	answer, postpone := in.try(ctx, s, a)
	if postpone {
		a.tries++
		in.postponed = a
		a.taken.Store(false)
		return
	}
	if (a.cmd.Action.isSetting() || a.cmd.Action == ActAnnounceRestart && s.Election.Role == election.Primary) && answer.err == nil {
		in.Runner.Persist(ctx, x) // the operator may stop the servers or this monitor as soon as it has answered
		answer.reply.Text += in.Store.Caveat(s)
	}
	if a.cmd.takesOut() != "" && answer.err == nil && s.Election.Role != election.Secondary {
		answer = in.prepareStop(ctx, x, a.cmd, answer.reply)
	}
	in.Runner.Publish()
	send := func(remark string) {
		answer.reply.Text += remark
		a.reply <- answer
	}
	othersFollow := answer.err == nil && (a.cmd.Action == ActDrain || a.cmd.Action == ActMaintenance)
	if !othersFollow || !in.HoldReply(s, a.cmd.Server, a.at, a.patience, send) {
		send("")
	}
}

// prepareStop completes a command after which a server may stop, and adds to its reply what becomes of the writes.
func (in *inbox) prepareStop(ctx context.Context, x *executor.Executor, c Command, reply Reply) answered {
	server, successor := c.takesOut(), ""
	if reply.Plan != nil {
		successor = reply.Plan.To
	}
	reply.Warning = in.leader.StopWarning(x.Snapshot, server, successor)
	if c.Action == ActMaintenance && server == x.Snapshot.Primary.Current {
		reply.Warning = server + " is the primary, and the write port serves no clients while it is in maintenance"
	}
	if c.DryRun {
		return answered{reply: reply}
	}
	switch remark, worthRepeating := in.leader.AllowWork(ctx, x, server); {
	case worthRepeating && c.Action == ActSwitchover: // the stop hook tries again
		return answered{err: fmt.Errorf("%w: %s", ErrBusy, remark)}
	case remark != "":
		reply.Text = strings.TrimSuffix(reply.Text, nothingChanged) + "; " + remark
	}
	return answered{reply: reply}
}

// try answers a command unless it should wait. A slow server must not delay the commands behind it.
func (in *inbox) try(ctx context.Context, s *snapshot.Snapshot, a *attempt) (answer answered, postpone bool) {
	if a.cmd.Action == ActAnnounceRestart {
		reply, err := in.announceRestart(s, a.cmd)
		return answered{reply, err}, false
	}
	inTime, alone := s.Now < a.until, len(in.waiting) == 0
	if inTime && (alone || a.tries < quickTries) && in.lacksFacts(s, a.asked) {
		return answered{}, true
	}
	in.noteStopHook(s, a.cmd)
	reply, err := in.command(ContextWithRequester(ctx, a.by), s, a.cmd)
	return answered{reply, err}, inTime && alone && needsNewerProbe(err)
}

// lacksFacts reports whether a plan could miss what happened just before the command, or needs a check that is still running.
func (in *inbox) lacksFacts(s *snapshot.Snapshot, a asked) bool {
	if p, _ := s.Current(); a.cmd.Action == ActResume && s.Election.Role == election.Primary {
		return p != nil && p.Up() && p.SentAt < a.at // it hands back only a read_only that the monitor has seen
	}
	// A repeated command must be refused now, not run after the first one has ended.
	busy := in.Runner.Moving() || in.Runner.On(a.cmd.Server) != nil
	if busy || s.Election.Role != election.Primary || !a.cmd.Action.isOperation() {
		return false
	}
	r := a.cmd.request()
	return planinput.ProbedBefore(s, r, a.at) || planinput.AwaitsSearch(s, r)
}

func needsNewerProbe(err error) bool { return refusedAs(err, "too_early") }

func refusedAs(err error, code string) bool {
	refused, ok := errors.AsType[*operation.RefusedError](err)
	return ok && slices.ContainsFunc(refused.Refusals, func(r operation.Refusal) bool { return r.Code == code })
}
