package operation

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// Run is an operation under way. Its methods are called by one goroutine.
type Run struct {
	Plan   Plan
	Record Record
	p      Policy

	// next is the index of the foreground step, attempt its state.
	next    int
	attempt attempt
	// sent is the instant after the last statement: older observations decide nothing.
	sent time.Duration
	// resendAt is, by step, when a waiting step may send it again.
	resendAt map[string]time.Duration
	newest   Cluster
	// boot is when To was started, as first seen.
	boot     *time.Duration
	promoted bool
	// cancelled says by whom, "" if it is not.
	cancelled string
	// powerless is the server that refused a step for a missing privilege.
	powerless string
	// blocked is the step that blocks commits, until it is taken back.
	blocked *Step
	// blockedOn is the connection that holds that block; zero if unknown.
	blockedOn uint64

	journal  *journal
	undo     undoLog
	lanes    []*lane
	repoints repoints
	sessions sessionKiller
	events   eventMover
	applier  applier
	copy     copyJob
}

// Start begins an operation.
func Start(id string, plan Plan, p Policy, r Request, s Servers) *Run {
	run := &Run{Plan: plan, p: p, resendAt: map[string]time.Duration{}}
	run.Record = Record{ID: id, Kind: plan.Kind, From: plan.From, To: plan.To, Automatic: r.Automatic, RequestedBy: r.RequestedBy,
		Reason: plan.Reason, Overrides: plan.Overrides, StartedAt: s.Wall(), Outcome: Running, Steps: []StepRecord{}}
	run.journal = newJournal(&run.Record, s)
	run.lanes = newLanes(run.journal, plan.Then)
	run.sessions = sessionKiller{journal: run.journal, keep: p.KeepConnections}
	run.events = eventMover{journal: run.journal}
	run.applier = applier{journal: run.journal, sessions: &run.sessions, mayKill: plan.Kind == Failover}
	run.copy = copyJob{journal: run.journal, target: plan.To, forced: plan.forced, order: CopyOrder{Phase: plan.begun}}
	return run
}

// Left reports whether something that was done could not be taken back, so that
// From may be read-only still.
func (r *Run) Left() bool { return r.undo.incomplete || (r.Record.Outcome == Abandoned && !r.promoted) }

// Turned reports whether To is the primary now.
func (r *Run) Turned() bool { return r.promoted }

// Promoting reports whether To may be the primary by now, though that has not been seen.
func (r *Run) Promoting() bool {
	return !r.promoted && !r.Ended() && r.attempt.unsure && r.next < len(r.Plan.Steps) && r.Plan.Steps[r.next].turn
}

// Ended reports whether nothing is left to do.
func (r *Run) Ended() bool { return r.Record.EndedAt != nil }

// poll is how soon a condition is looked at again.
const poll = 5 * time.Millisecond

// Advance goes as far as possible without waiting: it is called once a tick with
// the newest observation, while the majority is held. It returns after what time
// to call again.
func (r *Run) Advance(ctx context.Context, c Cluster, s Servers) time.Duration {
	turned := r.promoted
	r.newest = c
	if to, ok := c.server(r.Plan.To); ok && r.boot == nil && to.Up() {
		r.boot = &to.StartedAt
	}
	for !r.Ended() && r.next < len(r.Plan.Steps) {
		// A promotion that may have had its effect is not stopped.
		promoting := r.attempt.unsure && r.Plan.Steps[r.next].turn
		if outcome, why := r.interruption(c); why != "" && !promoting {
			r.fail(ctx, s, outcome, why)
			return poll
		}
		if !r.foreground(ctx, c, s) {
			return r.pace(s)
		}
	}
	if r.Ended() || r.promoted != turned {
		return poll // the new primary is published before anything else is done
	}
	again := r.background(ctx, c, s)
	if again == 0 && !r.Ended() {
		detail := ""
		if r.promoted {
			detail = c.commitsHang(r.Plan.To)
		}
		r.Record.CommitsHang = detail != ""
		r.end(s, Done, detail)
	}
	return again
}

// interruption says why the run must end before its next step, "" if it may go on.
func (r *Run) interruption(c Cluster) (outcome, why string) {
	switch from, _ := c.server(r.Plan.From); {
	case r.Plan.Kind == Failover && r.Record.Automatic && from.Up():
		return Cancelled, from.Name + " answers again"
	case r.cancelled != "":
		return Cancelled, "cancelled " + r.cancelled + " before the step " + r.Plan.Steps[r.next].Name
	case r.Plan.Kind == Switchover && from.Evidence == topology.Refused && from.PeerClosed:
		return Failed, from.Name + " has stopped answering: " + from.Why() // the failover must not wait for switchover_timeout
	}
	return "", ""
}

// restartSlack allows for a start time that is known only to a second.
const restartSlack = 2 * time.Second

// restarted reports whether the server that the operation is for was started again since it began.
func (r *Run) restarted(c Cluster) bool {
	to, ok := c.server(r.Plan.To)
	return ok && r.boot != nil && to.StartedAt > *r.boot+restartSlack
}

// Deleting reports whether a rebuild has allowed its copy to delete the data of the target.
func (r *Run) Deleting() bool { return r.copy.allowed }

// pace looks often at first, then less: a relay log can take minutes.
func (r *Run) pace(s Servers) time.Duration {
	if r.copy.running != nil {
		return copyPace
	}
	if r.events.altering != nil {
		return poll
	}
	return min(max((s.Now()-r.attempt.began)/20, poll), 250*time.Millisecond)
}

// Stopped names the server whose replication a promotion that had no effect may have stopped, ""
// for none.
func (r *Run) Stopped() string {
	if !r.promoted && r.next < len(r.Plan.Steps) && r.Plan.Steps[r.next].turn {
		return r.Plan.To
	}
	return ""
}

// Powerless names the server that has refused a step, since the account lacks a privilege there; ""
// for none.
func (r *Run) Powerless() string { return r.powerless }

// Abandon ends a run whose monitor has lost the majority: nothing may be undone.
func (r *Run) Abandon(s Servers, why string) {
	at := "after its last step"
	if r.next < len(r.Plan.Steps) {
		at = "at the step " + r.Plan.Steps[r.next].Name + " on " + r.Plan.Steps[r.next].Server
	}
	r.end(s, Abandoned, fmt.Sprintf("aborted %s: %s; nothing is rolled back: %s", at, why, r.state()))
}

// state says what has been done so far.
func (r *Run) state() string {
	if r.Plan.Kind == Rebuild {
		return r.copy.state()
	}
	var parts []string
	for _, st := range r.Plan.Steps[:r.next] {
		if st.wait == nil {
			parts = append(parts, st.Name+" on "+st.Server)
		}
	}
	if len(parts) == 0 {
		return "no server was changed"
	}
	return "completed: " + strings.Join(parts, ", ")
}

func (r *Run) end(s Servers, outcome, detail string) {
	if r.Plan.Kind == Rebuild {
		r.copy.stop(s, outcome != Abandoned)
	}
	at := r.journal.date(s)
	r.Record.EndedAt, r.Record.Outcome, r.Record.Detail = &at, outcome, detail
}
