package planning

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

// keeper is the Servers of a monitor, which stores what a run intends so that any other monitor can finish it. With
// a keeper, the lanes after the promotion come from the stored intent. With other Servers they are Plan.Then.
type keeper interface {
	// Intend stores an intent, and the replication that its steps may stop.
	Intend(ctx context.Context, plan Plan, in reconcile.Intent, stops reconcile.Stops)
	// IntendStop stores that the replication of a server is about to be stopped, under its statetable.StopKey.
	IntendStop(ctx context.Context, key string)
	// IntendEvents stores which scheduled events of the old primary are meant to run. RecordedEvents returns the last such record.
	IntendEvents(ctx context.Context, events []reconcile.Event)
	RecordedEvents() reconcile.EventRecord
	// IntendReset adds to the intent which histories are left to delete.
	IntendReset(ctx context.Context, left reconcile.Histories)
	// Intent returns the stored intent, and when it was first stored.
	Intent() (in reconcile.Intent, storedAt time.Duration)
	// Promoted records the promotion of a plan in memory, and StorePromotion writes that to the servers.
	Promoted(plan Plan)
	StorePromotion(ctx context.Context)
	// Fulfil removes a duty from the intent.
	Fulfil(d reconcile.Duty)
	// NoteNoPath remembers that a replica could not connect to a source.
	NoteNoPath(replica, source string)
	// Preempted says why a switchover has to give way to a failover; "" if it need not.
	Preempted() string
}

// declare stores the intent of the plan, unless that has been done.
func (r *Run) declare(ctx context.Context, c Cluster, s Servers) {
	k, keeps := s.(keeper)
	in, rec := r.Plan.intent, &r.Record
	if !keeps || in.Stage != reconcile.Planned || r.declared == in.To || r.promoted || r.Ended() {
		return
	}
	r.declared = in.To
	in.Origin = reconcile.Origin{ID: rec.ID, Kind: string(rec.Kind), Monitor: rec.Monitor, Automatic: rec.Automatic,
		RequestedBy: rec.RequestedBy, Reason: rec.Reason, Overrides: rec.Overrides}
	k.Intend(ctx, r.Plan, in, r.Plan.stops(c))
}

// stops is the replication that the steps before the promotion may stop.
func (p Plan) stops(c Cluster) reconcile.Stops {
	stops := reconcile.Stops{}
	for _, st := range p.Steps {
		sv, _ := c.server(st.Server)
		change, _ := st.action.(statement)
		channels := append(reconcile.Running(&sv), change.restarts...)
		// The plan starts the threads of its successor and donor even if an operator has stopped them.
		needed := sv.Name == p.intent.To || sv.Name == p.donor
		if i, from := c.Index(sv.Name), c.Index(p.intent.From); needed && i >= 0 && from >= 0 {
			if link := c.linkFrom(i, from); link != nil {
				channels = append(channels, link.Name)
			}
		}
		// A replica in maintenance is only kept from acknowledging. Its SQL thread is the operator's, even during the operation.
		keepsApplier := sv.Maintenance && len(sv.Replication) == 1 && !needed && !change.stopsReplica
		switch {
		case sv.Name == p.intent.From, channels == nil && !needed:
		case keepsApplier:
			stops[statetable.StopKey(sv.Name, true)] = nil
		default:
			stops = stops.With(reconcile.Stops{sv.Name: channels})
		}
		if _, disconnects := st.action.(readerStop); change.receiveOnly || disconnects && channels == nil {
			stops[statetable.StopKey(sv.Name, true)] = nil
		}
	}
	return stops
}

// declareStop stores that a step is about to stop replication. The intent of a plan that moves the primary has done so already.
func (x *execution) declareStop(receiveOnly bool) {
	if k, keeps := x.s.(keeper); keeps && x.run.declared == "" && x.run.Plan.intent.Stage == reconcile.Ended && !x.lane.followUp {
		k.IntendStop(x.ctx, statetable.StopKey(x.step.Server, receiveOnly))
	}
}

// declareHistories stores the histories of the servers of a reset: as they are before the first deletion, and as empty after
// the last. From the first call on, the reset is finished by a monitor and never rolled back.
func (x *execution) declareHistories(deleted bool) {
	k, keeps := x.s.(keeper)
	if !keeps || x.run.undo.ruledOut && !deleted {
		return
	}
	left := reconcile.Histories{}
	for _, st := range x.lane.steps {
		if _, deletes := st.action.(deletion); !deletes {
			continue
		}
		left[st.Server] = reconcile.History{}
		if s, _ := x.c.server(st.Server); !deleted {
			left[st.Server] = reconcile.HistoryOf(&s)
		}
	}
	x.run.undo.ruledOut = true
	k.IntendReset(x.ctx, left)
}

// leavesRevocation reports whether a monitor that stops leaves the run to the next one. Pointing replicas back to the
// silent primary would empty their relay logs, which the next monitor must take for a possible loss of commits.
func (r *Run) leavesRevocation(s Servers) bool {
	_, keeps := s.(keeper)
	return keeps && slices.ContainsFunc(r.undo.steps, func(i int) bool {
		sent, ok := r.main.steps[i].action.(statement)
		return ok && sent.repoints && (r.Plan.Revokes || sent.early)
	})
}

// beginDuties adds a lane for each wanted duty that is due and that the run has not begun yet.
func (r *Run) beginDuties(c Cluster, k keeper, wanted func(reconcile.Duty) bool) {
	in, storedAt := k.Intent()
	if in.To != r.Plan.To {
		return
	}
	var due []reconcile.Duty
	for _, d := range reconcile.Next(in, storedAt, c.Servers, c.Graph) {
		switch {
		case slices.ContainsFunc(r.begun, d.Same), !wanted(d):
		case d.Task == reconcile.EnableEvents && r.p.LeaveEvents, d.Task == reconcile.RunPromotionSQL && len(r.p.PromotionSQL) == 0:
			k.Fulfil(d) // this monitor is configured otherwise
		default:
			due = append(due, d)
		}
	}
	lanes, err := builder{planner: newPlanner(c.withPrimary(in.To), r.p)}.lanes(in, due)
	if err != nil {
		r.journal.warn(err.Error())
	}
	r.begun, r.followUps = append(r.begun, due...), append(r.followUps, followUpLanes(lanes)...)
	r.events.wanted, r.events.recorded, r.events.former = in.Events, k.RecordedEvents(), in.From
}

// fulfil reports the duty of a step that has passed. A duty whose statement did not reach the server stays in the intent.
func (x *execution) fulfil() {
	if k, keeps := x.s.(keeper); keeps && x.step.fulfils != nil && !x.lane.attempt.unsent {
		k.Fulfil(*x.step.fulfils)
	}
}
