package planning

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Run is an operation under way. Its methods are called by one goroutine.
type Run struct {
	Plan   Plan
	Record operation.Record
	p      operation.Policy

	main      lane
	followUps []*lane
	// declared is the successor in the intent that the run has stored; "" before that. begun are the duties that have had a lane.
	declared string
	begun    []reconcile.Duty
	// resendAt is, by step, when a waiting step may send it again.
	resendAt map[string]time.Duration
	newest   Cluster
	// noticedAt is when the other monitors should have seen a promotion that had a head start.
	noticedAt time.Duration
	// firstFollowers are the replicas that a switchover has repointed before its promotion.
	firstFollowers []firstFollower
	// boot is the run of To, as first seen.
	boot     evidence.Boot
	promoted bool
	// stoppedWrites is true if the run itself began the outage.
	stoppedWrites bool
	search        search
	// cancelled says by whom, "" if it is not.
	cancelled string
	// stopping is true if Stop has cancelled it.
	stopping bool
	// powerless is the server that refused a step for a missing privilege, at powerlessAt.
	powerless   string
	powerlessAt time.Duration
	// block is nil unless commits may be blocked.
	block *commitBlock
	drain presence.Phase
	// heldFor is how long the drain has held new clients.
	heldFor time.Duration
	// killedWrites is true once long writes have been killed on a primary that is about to stop.
	killedWrites bool

	// outbox has the statements of the steps. Those of a rollback come after it is closed.
	outbox *allowance.Outbox

	journal  *journal
	undo     undoLog
	repoints repoints
	sessions sessionKiller
	pools    pools
	events   eventMover
	applier  applier
	release  acknowledgerRelease
	copy     copyJob
	loss     lossAccount

	flashback flashbackJob
	// restored is set once a step has reached restoresData.
	restored bool
}

// Start begins an operation.
func Start(id string, plan Plan, p operation.Policy, r Request, s Servers) *Run {
	run := &Run{Plan: plan, p: p, main: lane{steps: plan.Steps}, resendAt: map[string]time.Duration{}, outbox: new(allowance.Outbox)}
	run.Record = operation.Record{ID: id, Kind: plan.Kind, From: plan.From, To: plan.To, Automatic: r.Automatic, RequestedBy: r.RequestedBy,
		Reason: plan.Reason, Overrides: plan.Overrides, StartedAt: s.Wall(), Outcome: operation.Running, Steps: []operation.StepRecord{}}
	run.Record.SalvageFile, run.Record.Salvaged = plan.SalvageFile, plan.Salvaged
	run.journal = newJournal(&run.Record, s)
	run.sessions = sessionKiller{journal: run.journal, keep: p.KeepConnections}
	run.events = eventMover{journal: run.journal}
	run.applier = applier{journal: run.journal, sessions: &run.sessions, mayKill: plan.freesReplicas(), remedies: map[int]string{}}
	run.release = acknowledgerRelease{askedAt: map[string]time.Duration{}}
	run.copy = copyJob{journal: run.journal, target: plan.To, forced: plan.forced, diverged: plan.diverged,
		order: operation.CopyOrder{Phase: plan.begun}}
	run.flashback.mark, run.loss = plan.marked, plan.loss
	if _, keeps := s.(keeper); !keeps {
		run.followUps = followUpLanes(plan.Then)
	} else if len(plan.Steps) == 0 { // it completes the stored intent
		run.promoted, run.Record.TurnedAt = true, new(run.Record.StartedAt)
	}
	return run
}

// pollPause is how soon a condition is checked again.
const pollPause = 5 * time.Millisecond

// Advance goes as far as possible without waiting: it is called once a tick with
// the newest observation, while the majority is held. It returns after what time
// to call again.
func (r *Run) Advance(ctx context.Context, c Cluster, s Servers) time.Duration {
	ctx = allowance.WithOutbox(ctx, r.outbox)
	wasPromoted := r.promoted
	r.newest = c
	r.loss.observe(c, r.Plan.From, r.Plan.To)
	r.noteResumption(c, s)
	if to, ok := c.server(r.Plan.To); ok && !r.boot.Known() && to.Up() {
		r.boot = evidence.BootOf(&to)
	}
	r.listOldConnections(ctx, c, s)
	// A revocation stores its intent while it waits for the IO threads to stop. That of a pair uses the state table first anyway,
	// and is not repeated if its only successor fails, so an unrecorded stop would pass for an operator's.
	if !r.Plan.Revokes || c.KeepsAlone {
		r.declare(ctx, c, s)
	}
	for !r.Ended() && !r.main.finished() {
		// A promotion that may have taken effect is not interrupted.
		if r.stopping && r.leavesRevocation(s) {
			r.Abandon(s, "the monitor is stopping")
			return pollPause
		}
		if outcome, why := r.interruption(c, s); why != "" && !r.Promoting() {
			r.rollBack(ctx, s, outcome, why)
			return pollPause
		}
		if !r.advanceMain(ctx, c, s) {
			r.declare(ctx, c, s)
			return r.pace(s)
		}
	}
	k, keeps := s.(keeper)
	if keeps && r.promoted != wasPromoted && !r.stopping {
		k.Promoted(r.Plan)
		r.giveHeadStart(ctx, c, s, k)
	}
	if r.Ended() || r.promoted != wasPromoted {
		return pollPause // the new primary is published before the other duties begin
	}
	if r.promoted && c.Now < c.BarredUntil {
		return c.BarredUntil - c.Now
	}
	if keeps && r.promoted {
		r.beginDuties(c, k, func(reconcile.Duty) bool { return true })
	}
	again := r.advanceFollowUps(ctx, c, s)
	if again == 0 && !r.Ended() {
		return r.conclude(c, s)
	}
	return again
}

// conclude ends a run whose lanes have finished, or returns after what time to call Advance again.
func (r *Run) conclude(c Cluster, s Servers) time.Duration {
	if pause := r.awaitSearch(s); pause > 0 {
		return pause
	}
	if r.outbox.Waiting() { // the end would withdraw a statement whose answer no step waits for
		return asyncPatience / 5
	}
	if r.beginLast() {
		return pollPause
	}
	detail := ""
	if r.promoted {
		detail = r.closingWords(c)
	}
	r.Record.CommitsHang = detail != ""
	r.end(s, operation.Done, detail)
	return 0
}

// interruption says why the run must end before its next step, "" if it may go on.
func (r *Run) interruption(c Cluster, s Servers) (outcome, why string) {
	if k, keeps := s.(keeper); keeps && r.Plan.Kind == operation.Switchover && k.Preempted() != "" {
		return operation.Failed, k.Preempted()
	}
	switch from, _ := c.server(r.Plan.From); {
	case r.Plan.Kind == operation.Failover && r.Record.Automatic && from.Up():
		return operation.Cancelled, from.Name + " answers again"
	case r.cancelled != "":
		return operation.Cancelled, "cancelled " + r.cancelled + " before the step " + r.main.current().Name
	case r.Plan.Kind == operation.Switchover && from.Evidence == topology.Refused && from.PeerClosed:
		return operation.Failed, from.Name + " has stopped answering: " + from.Why() // the failover must not wait for switchover_timeout
	}
	return "", ""
}

// pace polls often at first, then less: a relay log can take minutes.
func (r *Run) pace(s Servers) time.Duration {
	if r.copy.running != nil {
		return copyPace
	}
	if r.flashback.work != nil {
		return taskPace
	}
	if r.events.altering != nil {
		return pollPause
	}
	return min(max((s.Now()-r.main.attempt.began)/20, pollPause), 250*time.Millisecond)
}

// replaceRest replaces the steps after the current one.
func (r *Run) replaceRest(steps []Step) {
	r.main.steps = slices.Concat(r.main.steps[:r.main.next+1], steps)
	r.Plan.Steps = r.main.steps
}

// Cancel makes the run stop before its next step and undo what can be undone. It
// has no effect after the promotion, or once a monitor's reset deletes binary logs; then it returns false.
func (r *Run) Cancel() bool {
	if r.promoted || r.undo.ruledOut || r.Ended() {
		return false
	}
	r.cancelled = "by an operator"
	return true
}

// Stop is Cancel for a monitor that shuts down.
func (r *Run) Stop() {
	if r.Cancel() {
		r.cancelled, r.stopping = "since the monitor is stopping,", true
	}
}

// Abandon ends a run whose monitor has lost the majority: nothing may be undone.
func (r *Run) Abandon(s Servers, why string) {
	at := "after its last step"
	if st := r.main.current(); !r.main.finished() {
		at = "at the step " + st.Name + " on " + st.Server
	}
	r.end(s, operation.Abandoned, fmt.Sprintf("aborted %s: %s; nothing is rolled back: %s", at, why, r.state()))
}

// state says what has been done so far.
func (r *Run) state() string {
	if r.Plan.Kind == operation.Rebuild {
		return r.copy.state()
	}
	if r.Plan.Kind == operation.Flashback {
		return r.flashback.state(r.Plan.To)
	}
	var parts []string
	if r.killedWrites {
		parts = append(parts, "kill long writes on "+r.Plan.From)
	}
	for _, st := range r.main.steps[:r.main.next] {
		switch st.action.(type) {
		case wait, drain, readiness, openWork, interruptedWork, noBackup, nonePrepared,
			followerLevel, followerConnected: // they change nothing
		default:
			parts = append(parts, st.Name+" on "+st.Server)
		}
	}
	if len(parts) == 0 {
		return "no server was changed"
	}
	return "completed: " + strings.Join(parts, ", ")
}

func (r *Run) end(s Servers, outcome, detail string) {
	r.outbox.Close()
	if r.Plan.Kind == operation.Rebuild {
		r.copy.stop(s, outcome != operation.Abandoned)
	}
	r.flashback.stop()
	at := r.journal.date(s)
	if r.servesAtEnd(outcome) {
		r.writesResumed(at)
	}
	r.recordLoss(at)
	r.Record.EndedAt, r.Record.Outcome, r.Record.Detail = &at, outcome, detail
}

// Ended reports whether nothing is left to do.
func (r *Run) Ended() bool { return r.Record.EndedAt != nil }

// Restored reports whether the target of a rebuild has its complete new data, even if a later step has failed.
func (r *Run) Restored() bool { return r.restored }

// Turned reports whether To is the primary now.
func (r *Run) Turned() bool { return r.promoted }

// Promoting reports whether To may be the primary by now, though that has not been seen.
func (r *Run) Promoting() bool {
	return !r.promoted && !r.Ended() && r.main.attempt.unsure && r.main.current().partOfPromotion()
}

// Left reports whether something that was done could not be taken back, so that
// From may be read-only still.
func (r *Run) Left() bool {
	return r.undo.incomplete || (r.undo.ruledOut || r.Record.Outcome == operation.Abandoned) && !r.promoted
}

// Stopped names the server whose replication a promotion that had no effect may have stopped, ""
// for none.
func (r *Run) Stopped() string {
	if !r.promoted && r.main.current().partOfPromotion() {
		return r.Plan.To
	}
	return ""
}

// Powerless names the server that has refused a step for a missing privilege, "" for none, and says when.
func (r *Run) Powerless() (server string, at time.Duration) { return r.powerless, r.powerlessAt }

// Failure returns the first step that has failed, or nil, and the remedy for what that step has waited for.
func (r *Run) Failure() (step *operation.StepRecord, remedy string) {
	for i, st := range r.Record.Steps {
		if st.Outcome == operation.Failed || st.Outcome == report.StepRefused {
			return &st, r.applier.remedies[i]
		}
	}
	return nil, ""
}

// Awaits reports whether the main lane has yet to complete a step with a name, on any server.
func (r *Run) Awaits(step string) bool {
	return slices.ContainsFunc(r.main.steps[min(r.main.next, len(r.main.steps)):], func(st Step) bool { return st.Name == step })
}

// Deleting reports whether a rebuild has allowed its copy to delete the data of the target.
func (r *Run) Deleting() bool { return r.copy.allowed }

// Aloof reports whether a run touches nothing but the server that it copies to, so
// that the primary can be moved meanwhile.
func (r *Run) Aloof() bool {
	return r.Plan.Kind == operation.Rebuild && !r.Ended() && r.main.current().survivesPromotion
}
