// Package rolling takes the servers of a cluster out of service one at a time, and runs an operator's program for
// each. It also moves the primary off one server that somebody else stops.
// It works through the commands and the view of the primary monitor, and never connects to a server.
package rolling

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// ErrNotStarted marks an operation that the monitor has refused, or was too busy for.
var ErrNotStarted = errors.New("the operation has not started")

// Cluster is the primary monitor of one cluster.
type Cluster interface {
	View(ctx context.Context) (monitor.View, error)
	// Command returns when the command has taken effect; for an operation, when that has ended.
	// For ActHoldRolling, a refusal is a *RefusedError. The refusal of any other command is ErrNotStarted.
	Command(ctx context.Context, c monitor.Command) error
}

// Options describe a run.
type Options struct {
	Cluster Cluster
	// Command identifies the program, and Program runs it for one server.
	Command []string
	Program func(context.Context, monitor.ServerView) error
	// LogTransaction, if set, makes the primary log a transaction that changes nothing.
	LogTransaction func(ctx context.Context, primary monitor.Endpoint) error
	// CheckStartup, if set, says why a restarted server must not return to service; "" if it may.
	CheckStartup func(ctx context.Context, server, primary string) (string, error)
	// SwitchoverRefusals, if set, returns what the monitor would now answer to a switchover.
	SwitchoverRefusals func(context.Context) []operation.Refusal
	// Dir is where the progress is kept.
	Dir string
	// StartOver visits the servers that an unfinished run has finished.
	StartOver bool
	// SwitchBack moves the primary back at the end.
	SwitchBack bool
	// RequireRestart stops the run at a server that does not restart. Otherwise that is a warning.
	RequireRestart bool
	// Patience bounds the wait for a server to return and catch up.
	Patience time.Duration
	// Report gets a line for each step.
	Report func(string)
}

// Plan is what a run is going to do.
type Plan struct {
	Cluster string `json:"cluster"`
	Primary string `json:"primary"`
	// Servers are visited in this order, unless the primary moves meanwhile.
	Servers []string `json:"servers"`
	// Done were finished by an earlier run. LeftOut are in maintenance.
	Done    []string `json:"done"`
	LeftOut []string `json:"left_out"`
	// SwitchBack is the server that becomes the primary at the end, if any.
	SwitchBack string   `json:"switch_back,omitempty"`
	Notes      []string `json:"notes"`
}

// RefusedError says why a run cannot start. Nothing was changed.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return e.Reason + ". Nothing was done" }

// Run is one pass over a cluster. Close it when it is no longer needed.
type Run struct {
	Options
	Plan     Plan
	journal  journal
	lock     *os.File
	progress *progress
	hold     hold
	// askedAt is when the last view was requested, and relievedIn is the last tick in which relieve has acted.
	askedAt    time.Time
	relievedIn uint64
	// changedAt is when the run began, a restarted server last caught up, or the run's switchover ended.
	changedAt time.Time
}

// New plans a run, or the rest of one that has stopped. It changes no server.
func New(ctx context.Context, o Options) (*Run, error) {
	r := &Run{Options: o}
	v, err := r.look(ctx)
	if errors.Is(err, errInterrupted) {
		return nil, err
	} else if err != nil {
		return nil, &RefusedError{err.Error()}
	}
	r.journal = journalOf(o.Dir, v)
	if r.lock, err = r.journal.lock(); err != nil {
		return nil, err
	}
	if err = r.prepare(ctx, v); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Close lets another run start.
func (r *Run) Close() { _ = r.lock.Close() }

// prepare looks for a run on another host first, because that would explain any other obstacle.
func (r *Run) prepare(ctx context.Context, v view) (err error) {
	r.Plan = Plan{Cluster: v.Cluster, Primary: v.Primary.Name, LeftOut: []string{}, Notes: []string{}}
	r.hold.cluster = r.Cluster
	if r.hold.run, err = runName(r.lock); err != nil {
		return err
	}
	// Other errors are left to Execute: a dry run needs no right to give commands.
	err = r.Cluster.Command(ctx, monitor.Command{Action: monitor.ActHoldRolling, Value: r.hold.run, DryRun: true})
	if _, refused := errors.AsType[*RefusedError](err); refused {
		return err
	}
	if err := r.plan(v); err != nil {
		return err
	}
	return r.checkSwitchover(ctx, v)
}

func (r *Run) plan(v view) error {
	if err := r.resume(v); err != nil {
		return err
	}
	p := r.progress
	r.Plan.Servers, r.Plan.Done = append([]string{}, v.remaining(p)...), append([]string{}, p.Done...)
	for _, s := range v.Servers {
		if v.leftOut(p, s) && !slices.Contains(p.Done, s.Name) {
			r.Plan.LeftOut = append(r.Plan.LeftOut, s.Name)
		}
	}
	if r.SwitchBack {
		r.Plan.SwitchBack = p.Primary
	}
	if !p.WasReady && v.notReady() != "" {
		r.Plan.Notes = append(r.Plan.Notes, "The cluster is not ready for failover, so the run waits only for replication: "+v.notReady())
	}
	if why := r.obstacle(v); why != "" {
		return &RefusedError{why}
	}
	return nil
}

// resume takes over an unfinished run. The server that it has left out of service is taken over in any case.
func (r *Run) resume(v view) error {
	old, err := r.journal.load()
	if err != nil {
		return err
	}
	r.progress = &progress{Command: digest(r.Command), Primary: v.Primary.Name, WasReady: v.notReady() == ""}
	if old == nil {
		return nil
	}
	if v.server(old.Current).Name == "" {
		old.Current, old.Ran = "", false
	}
	if s := v.server(old.Primary); old.Current == "" && v.detached(s) { // the run stopped right after its switchover
		old.Current, old.WasDrained = s.Name, has(s, topology.LabelDrained)
	}
	why := old.stale(r.progress.Command, time.Now())
	if why == "" && !r.StartOver {
		r.progress = old
		return nil
	}
	if why != "" && (len(old.Done) > 0 || old.Ran) {
		r.Plan.Notes = append(r.Plan.Notes, "An unfinished run "+why+", so all servers are visited again")
	}
	if s := v.server(old.Current); has(s, topology.LabelMaintenance) || has(s, topology.LabelDrained) {
		r.progress.Current, r.progress.WasDrained, r.progress.WasReady = old.Current, old.WasDrained, old.WasReady
	}
	return nil
}

// obstacle finds beforehand what would stop the run halfway.
func (r *Run) obstacle(v view) string {
	current := r.progress.Current
	if has(v.server(v.Primary.Name), topology.LabelMaintenance) && v.Primary.Name != current {
		return "the primary " + v.Primary.Name + " is in maintenance; run lockstepctl maintenance clear " + human.ShellWord(v.Primary.Name)
	}
	if why := v.othersBroken(current); why != "" {
		return why + "; repair it, or leave it out with lockstepctl maintenance set"
	}
	if current != "" {
		return "" // the others can be spared only when it is back
	}
	for _, name := range r.Plan.Servers {
		if why := v.indispensable(name); why != "" {
			return why
		}
	}
	return ""
}

// Execute visits the servers. After an error the primary still serves, and a new Run continues.
func (r *Run) Execute(ctx context.Context) error {
	defer r.leave(context.WithoutCancel(ctx))
	if err := r.confirmHold(ctx); err != nil {
		return err
	}
	r.changedAt = time.Now() // an earlier run may have just switched over
	if err := r.visitAll(ctx); err != nil {
		if refused, ok := errors.AsType[*RefusedError](err); ok {
			err = errors.New("this run has lost its hold on the cluster: " + refused.Reason)
		}
		if name := r.progress.Current; name != "" {
			return fmt.Errorf("%w. %s stays out of service. Run the same command again to continue with it; "+
				"to give up, run lockstepctl maintenance reset %[3]s and lockstepctl drain reset %[3]s", err, name, human.ShellWord(name))
		}
		return fmt.Errorf("%w. Run the same command again to continue", err)
	}
	if err := os.Remove(r.journal.path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("all servers are done, but: %w", err)
	}
	return nil
}

// leave gives up the hold. A run that has stopped first makes sure that its server is not the cause of an outage.
func (r *Run) leave(ctx context.Context) {
	if r.progress.Current != "" && r.hold.keep(ctx) == nil {
		if v, err := r.Cluster.View(ctx); err == nil && v.Outage != nil && has(view{v}.server(r.progress.Current), topology.LabelMaintenance) {
			r.relieve(ctx, view{v})
		}
	}
	r.hold.release(ctx)
}

func (r *Run) visitAll(ctx context.Context) error {
	p := r.progress
	if p.Ran {
		if err := r.bringBack(ctx); err != nil {
			return err
		}
	}
	for {
		v, err := r.awaitCluster(ctx)
		if err != nil {
			return err
		}
		switch rest := v.remaining(p); {
		case len(rest) > 0 && rest[0] != v.Primary.Name:
			err = r.visit(ctx, rest[0])
		case len(rest) > 0:
			// No wait for the former primary to replicate: in an upgrade it may not understand its new source.
			if err = r.switchOver(ctx, v); err == nil {
				err = r.visit(ctx, rest[0])
			}
		case r.SwitchBack && v.Primary.Name != p.Primary:
			err = r.operate(ctx, monitor.Command{Action: monitor.ActSwitchover, Server: p.Primary})
		default:
			if why := v.notReady(); why != "" {
				r.Report("warning: the cluster is not ready for failover: " + why)
			}
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// awaitCluster waits between two servers, for all to replicate, and for a cluster to be as ready and as lossless as it was.
func (r *Run) awaitCluster(ctx context.Context) (view, error) {
	p := r.progress
	return r.await(ctx, r.Patience, func(v view) string {
		why := v.othersBroken(p.Current)
		if why == "" && p.Current == "" {
			why = v.stillAlone()
		}
		if why == "" && p.WasReady && p.Current == "" && !v.upgrading() && v.notReady() != "" {
			return "not ready for failover: " + v.notReady()
		}
		return why
	})
}

// switchOver lets the monitor choose the new primary.
func (r *Run) switchOver(ctx context.Context, v view) error {
	if v.unrecorded() {
		if r.LogTransaction != nil {
			r.Report(v.Primary.Name + ": logging one transaction, because the binary log of " + v.Operations.Next + " is empty")
			if err := r.LogTransaction(ctx, *v.Primary); err != nil {
				return err
			}
		}
		if _, err := r.await(ctx, r.brief(), func(v view) string {
			if v.unrecorded() {
				return "the binary log of " + v.Operations.Next + " is still empty; write anything on the primary, or give --config to have that done"
			}
			return ""
		}); err != nil {
			return err
		}
	}
	if err := r.journal.save(r.progress); err != nil {
		return err
	}
	err := r.operate(ctx, monitor.Command{Action: monitor.ActSwitchover})
	r.changedAt = time.Now()
	return err
}

func (r *Run) visit(ctx context.Context, name string) error {
	s, err := r.takeOut(ctx, name)
	if err != nil {
		return err
	}
	r.Report(name + ": running " + r.Command[0])
	r.progress.Started = startOf(s, time.Now())
	if err := r.hold.during(ctx, func() error { return r.Program(ctx, s) }); err != nil {
		return fmt.Errorf("%s failed for %s: %w", r.Command[0], name, err)
	}
	r.progress.Ran = true
	if err := r.journal.save(r.progress); err != nil {
		return err
	}
	return r.bringBack(ctx)
}
