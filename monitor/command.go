package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Errors of commands.
var (
	// ErrNotPrimaryMonitor is returned for commands that only the primary monitor
	// may carry out; the text says where that is.
	ErrNotPrimaryMonitor = errors.New("this is not the primary monitor")
	// ErrBusy is returned while another operation is under way.
	ErrBusy = errors.New("another operation is under way")
	// ErrInvalid is returned for commands that make no sense.
	ErrInvalid = errors.New("invalid command")
	// ErrStopped is returned when the monitor does not run any more.
	ErrStopped = errors.New("the monitor does not run")
)

// Action is what a person may ask a monitor to do.
type Action string

// Actions. Those up to ActDrain are for the primary monitor; they are kept where
// all monitors read them.
const (
	ActFailover         Action = "failover"
	ActSwitchover       Action = "switchover"
	ActRejoin           Action = "rejoin"
	ActResetReplication Action = "reset-replication"
	ActRebuild          Action = "rebuild"
	ActCancel           Action = "cancel"
	ActAcknowledge      Action = "ack"
	ActPause            Action = "pause"
	ActResume           Action = "resume"
	ActMaintenance      Action = "maintenance"
	ActPromotion        Action = "promotion"
	ActDrain            Action = "drain"
	// ActReleaseLocks is for any monitor and not for Command: see ReleaseLocks.
	ActReleaseLocks Action = "release-locks"
)

// Command is what a person asks for.
type Command struct {
	Action Action `json:"action"`
	// Server is the new primary of a failover, switchover or reset-replication
	// ("" lets the planner choose), the one that is to rejoin or to be rebuilt, or the
	// one that is set.
	Server string `json:"server,omitempty"`
	// From is the server whose data a rebuild copies; "" lets the planner choose.
	From string `json:"from,omitempty"`
	// Value is what is set: on or off for maintenance and drain; prefer, neutral or
	// must_not for promotion; "" to return to the configuration.
	Value string `json:"value,omitempty"`
	// Force overrides refusals that allow it.
	Force bool `json:"force,omitempty"`
	// DryRun returns the plan and changes nothing.
	DryRun bool `json:"dry_run,omitempty"`
}

// Reply is the answer to a command.
type Reply struct {
	// ID names the operation that was started: see Monitor.Operations.
	ID   string          `json:"id,omitempty"`
	Plan *operation.Plan `json:"plan,omitempty"`
	Text string          `json:"text"`
}

// maxWaiting is how many commands wait for the loop, which takes one at a time.
const maxWaiting = 16

type asked struct {
	cmd   Command
	reply chan answered
	// taken is set by whoever is first: the loop that carries it out, or the one who
	// asked and gives up.
	taken *atomic.Bool
}

type answered struct {
	reply Reply
	err   error
}

// Command gives a command to the monitor and returns when it has been accepted
// or refused; an operation goes on after that. Errors are *operation.RefusedError
// and those above. Before Run was called it waits for that, or for the end of ctx.
func (m *Monitor) Command(ctx context.Context, cmd Command) (Reply, error) {
	select {
	case <-m.stopped:
		return Reply{}, ErrStopped
	default:
	}
	a := asked{cmd, make(chan answered, 1), new(atomic.Bool)}
	select {
	case m.inbox <- a:
	default:
		return Reply{}, fmt.Errorf("%w: %d commands are waiting already", ErrBusy, maxWaiting)
	}
	m.clock.Wake()
	select {
	case r := <-a.reply:
		return r.reply, r.err
	case <-m.stopped:
		return Reply{}, ErrStopped
	case <-ctx.Done():
		if a.taken.CompareAndSwap(false, true) {
			return Reply{}, fmt.Errorf("the command was not carried out: %w", ctx.Err())
		}
		r := <-a.reply // it is being carried out
		return r.reply, r.err
	}
}

// Operations returns the operations of this monitor, the newest first.
func (m *Monitor) Operations() []operation.Record {
	if l := m.records.Load(); l != nil {
		return *l
	}
	return []operation.Record{}
}

// Operation returns one of them.
func (m *Monitor) Operation(id string) (operation.Record, bool) {
	for _, r := range m.Operations() {
		if r.ID == id {
			return r, true
		}
	}
	return operation.Record{}, false
}

// command carries out what a person asks of the primary monitor.
func (m *Monitor) command(ctx context.Context, h *hands, c Command) (Reply, error) {
	switch c.Action {
	case ActFailover, ActSwitchover, ActResetReplication, ActRejoin, ActRebuild:
	default:
		if c.DryRun {
			return Reply{}, fmt.Errorf("%w: there is no plan to show for %s", ErrInvalid, c.Action)
		}
	}
	switch c.Action {
	case ActFailover, ActSwitchover, ActResetReplication, ActRejoin, ActRebuild:
		return m.operation(ctx, h, c)
	case ActCancel:
		for _, run := range []*operation.Run{m.ops.current, m.rebuilding()} {
			if run != nil && run.Cancel() {
				return Reply{ID: run.Record.ID, Text: "it is cancelled before its next step"}, nil
			}
		}
		return Reply{}, fmt.Errorf("%w: no operation is under way that could be cancelled", ErrInvalid)
	case ActAcknowledge, ActPause, ActResume, ActMaintenance, ActPromotion, ActDrain:
		return m.setShared(h, c)
	}
	return Reply{}, fmt.Errorf("%w: there is no action %q", ErrInvalid, c.Action)
}

func (m *Monitor) operation(ctx context.Context, h *hands, c Command) (Reply, error) {
	r := operation.Request{Kind: operation.Kind(c.Action), To: c.Server, From: c.From, Force: c.Force}
	if c.From != "" && c.Action != ActRebuild {
		return Reply{}, fmt.Errorf("%w: %s takes no server to copy from", ErrInvalid, c.Action)
	}
	if !c.DryRun && !c.Force && c.Action == ActSwitchover && (m.ops.enabling != nil || m.ops.current != nil && m.ops.current.EventsLeft()) {
		return Reply{}, fmt.Errorf("%w: scheduled events are still being enabled on %s (an override leaves the rest disabled)", ErrBusy, m.publisher.Primary().Current)
	}
	if c.Action == ActFailover || c.Action == ActSwitchover {
		m.lookForLocks(ctx, h)
		m.checks.Binlogs.RefreshCandidates(ctx, h.Executor)
		m.lookAtPrimary(ctx, h)
	}
	cluster, policy := m.sight(h.s), m.env.Policy
	if m.foreground() && !c.DryRun {
		return Reply{}, fmt.Errorf("%w: %s %s", ErrBusy, m.ops.current.Plan.Kind, m.ops.current.Record.ID)
	}
	var plan operation.Plan
	var err error
	switch c.Action {
	case ActFailover:
		if refusal := m.manualFailover(h, c.Force); refusal != nil {
			return Reply{}, &operation.RefusedError{Kind: operation.Failover, Refusals: []operation.Refusal{*refusal}}
		}
		plan, err = operation.PlanFailover(cluster, policy, r)
	case ActSwitchover:
		plan, err = operation.PlanSwitchover(cluster, policy, r)
	case ActRejoin:
		plan, err = m.planRejoin(ctx, h, r)
	case ActRebuild:
		if old := m.rebuilding(); old != nil {
			return Reply{}, fmt.Errorf("%w: %s is being rebuilt: %s", ErrBusy, old.Plan.To, old.Record.ID)
		}
		plan, err = m.planRebuild(ctx, h, r)
	default:
		plan, err = operation.PlanReset(cluster, policy, r)
	}
	if err != nil {
		return Reply{}, err
	}
	if c.DryRun {
		return Reply{Plan: &plan, Text: plan.String()}, nil
	}
	if c.Action == ActRejoin || c.Action == ActRebuild {
		if old := m.ops.joins[plan.To]; old != nil {
			return Reply{}, fmt.Errorf("%w: %s is being joined", ErrBusy, plan.To)
		}
		run := m.start(h, plan, r)
		m.ops.joins[plan.To] = run
		return Reply{ID: run.Record.ID, Plan: &plan, Text: "started"}, nil
	}
	run := m.beginNoted(ctx, h, plan, r)
	return Reply{ID: run.Record.ID, Plan: &plan, Text: "started"}, nil
}

// leavesReadOnly reports whether a plan that is cut short can leave the primary
// read-only, and between which servers the primary moves.
func leavesReadOnly(p operation.Plan) (operation.Plan, bool) {
	switch p.Kind {
	case operation.Switchover:
		return p, true
	case operation.ResetReplication:
		return operation.Plan{From: cmp.Or(p.From, p.To), To: p.To}, true
	case operation.Failover, operation.Rejoin, operation.Rebuild:
	}
	return operation.Plan{}, false
}

// manualFailover says why a person may not start a failover yet.
func (m *Monitor) manualFailover(h *hands, force bool) *operation.Refusal {
	v := m.ops.verdict
	i := snapshot.Index(h.s.Servers, m.publisher.Primary().Current)
	switch {
	case i >= 0 && h.s.Servers[i].NoSpace && h.s.Servers[i].Up():
		return &operation.Refusal{Code: "primary_up", Text: fmt.Sprintf("the primary %s answers, though its disk is full", m.publisher.Primary().Current), Remedy: "make space there, or end the server (kill -9) and repeat this"}
	case i >= 0 && h.s.Servers[i].Up():
		return &operation.Refusal{Code: "primary_up", Text: fmt.Sprintf("the primary %s answers", m.publisher.Primary().Current), Remedy: "use switchover"}
	case v.Due(h.Now()) || force || i < 0:
		return nil
	}
	return &operation.Refusal{Code: "not_safe_yet", Text: v.Reason, Remedy: "wait, or override if you know that it is off", Force: true}
}
