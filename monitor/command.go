package monitor

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/act"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Errors of commands.
var (
	// ErrNotPrimaryMonitor is returned for commands that only the primary monitor
	// may carry out; the text says where that is.
	ErrNotPrimaryMonitor = errors.New("this is not the primary monitor")
	// ErrBusy is returned while another operation is under way.
	ErrBusy = act.ErrBusy
	// ErrInvalid is returned for commands that make no sense.
	ErrInvalid = errors.New("invalid command")
	// ErrStopped is returned when the monitor does not run any more.
	ErrStopped = errors.New("the monitor is not running")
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
	ActFlashback        Action = "flashback"
	ActRelocate         Action = "relocate"
	ActCancel           Action = "cancel"
	ActAcknowledge      Action = "ack"
	ActPause            Action = "pause"
	ActResume           Action = "resume"
	ActMaintenance      Action = "maintenance"
	ActPromotion        Action = "promotion"
	ActDrain            Action = "drain"
	// ActHoldRolling reserves the cluster for one run of a rolling restart, which Value names. The hold ends with
	// ActReleaseRolling, or a minute after it was last requested. Both are for the primary monitor.
	ActHoldRolling    Action = "hold-rolling"
	ActReleaseRolling Action = "release-rolling"
	// ActAnnounceRestart tells the primary monitor that Server is about to restart, as a switchover with From does too.
	// It holds back the alarms about that server for up to ten minutes, and changes no decision.
	ActAnnounceRestart Action = "announce-restart"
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
	// From is the server whose data a rebuild copies; "" lets the planner choose. For a switchover, it can name a server
	// that is about to stop. The switchover then kills a backup there instead of being refused. If that server is not the
	// primary, or during a pause, nothing is changed, and the Reply has no Plan.
	From string `json:"from,omitempty"`
	// Login lets a rebuild copy without a RebuildUser. It is never stored or logged, and a RebuildCommand does not get it.
	Login *operation.Login `json:"login,omitempty"`
	// Below is the new source of the Server that is relocated.
	Below string `json:"below,omitempty"`
	// Value is what is set: on or off for maintenance and drain; prefer, neutral or
	// must_not for promotion; "" to return to the configuration. For a failover, "accept: "
	// and the note of a dry run's plan refuses every plan with another note.
	Value string `json:"value,omitempty"`
	// Reason says why a pause or a maintenance begins. It is one line of at most 200 characters.
	Reason string `json:"reason,omitempty"`
	// For is a duration such as 30m, after which the primary monitor ends that pause or maintenance; "" for never.
	For string `json:"for,omitempty"`
	// Force overrides refusals that allow it.
	Force bool `json:"force,omitempty"`
	// DryRun changes nothing. The reply has the plan of an operation, or says what another command would do.
	DryRun bool `json:"dry_run,omitempty"`
}

// Reply is the answer to a command.
type Reply struct {
	// ID names the operation that was started: see Monitor.Operations.
	ID   string          `json:"id,omitempty"`
	Plan *operation.Plan `json:"plan,omitempty"`
	Text string          `json:"text"`
	// Warning says why writes will stop with a server that the command takes out of service; "" if they will go on.
	Warning string `json:"warning,omitempty"`
}

// maxWaiting is how many commands wait for the loop, which takes one at a time.
const maxWaiting = 16

type asked struct {
	cmd      Command
	by       string
	at       time.Duration // when it was received
	patience time.Duration
	reply    chan answered
	// taken is set by whoever is first: the loop that carries it out, or the one who
	// asked and gives up.
	taken *atomic.Bool
	// cancelled is the Err method of the caller's context.
	cancelled func() error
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
	case <-m.watcher.Stopped():
		return Reply{}, ErrStopped
	default:
	}
	a := asked{cmd, requester(ctx), m.watcher.Clock().Now(), patience(ctx), make(chan answered, 1), new(atomic.Bool), ctx.Err}
	select {
	case m.actor.inbox.waiting <- a:
	default:
		return Reply{}, fmt.Errorf("%w: %d commands are waiting already", ErrBusy, maxWaiting)
	}
	m.watcher.Clock().Wake()
	select {
	case r := <-a.reply:
		return r.reply, r.err
	case <-m.watcher.Stopped():
	case <-ctx.Done():
		if a.taken.CompareAndSwap(false, true) {
			return Reply{}, notExecuted(ctx.Err())
		}
	}
	return a.await(m.watcher.Stopped())
}

// await waits for the reply. One that was sent before the monitor stopped still counts.
func (a asked) await(stopped <-chan struct{}) (Reply, error) {
	var r answered
	select {
	case r = <-a.reply:
	case <-stopped:
		if r.err = ErrStopped; len(a.reply) > 0 {
			r = <-a.reply
		}
	}
	return r.reply, r.err
}

func notExecuted(cause error) error { return fmt.Errorf("the command was not executed: %w", cause) }

// Operations returns the operations of this monitor, the newest first. The records belong to the caller.
func (m *Monitor) Operations() []operation.Record {
	return view.CloneEach(m.watcher.Runner.Records(), unshareRecord)
}

// Operation returns the operation of this monitor that has an ID. To wait for its end, use WaitOperation.
func (m *Monitor) Operation(id string) (operation.Record, bool) {
	for _, r := range m.watcher.Runner.Records() {
		if r.ID == id {
			unshareRecord(&r)
			return r, true
		}
	}
	return operation.Record{}, false
}
