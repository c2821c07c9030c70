package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/seam"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/logsink"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/internal/validate"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
	"github.com/lockstep-ha/lockstep/monitor/internal/membership"
	"github.com/lockstep-ha/lockstep/monitor/internal/rebuild"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// ErrRunning is returned by Run when the watcher runs already or has run.
var ErrRunning = errors.New("the monitor is already running or has run before")

// Watcher watches one cluster. Any goroutine may call its methods, but only the loop and its Actor may use Parts and Builder.
type Watcher struct {
	// timing and cluster are copies for other goroutines; Reconfigure never changes them.
	timing    locks.Timing
	cluster   string
	sink      logsink.Log
	log       zerolog.Logger
	dial      dialer.Func
	clock     seam.Clock
	standIn   seam.Fleet                   // nil for the real servers
	resizable bool                         // the fleet's servers can change
	runErr    atomic.Pointer[func() error] // the Err method of the context of Run; nil before Run
	ticked    atomic.Int64                 // instant of the end of the last tick
	stopped   chan struct{}

	// mu guards pending, and changes of the configuration.
	mu      sync.Mutex
	pending *Setup

	// The rest belongs to the goroutine of Run, except for the fields that say otherwise.
	Parts
	// Connect returns a new fleet of the servers, which the caller closes.
	Connect  func() (*executor.Fleet, error)
	Builder  Builder
	actor    Actor
	elector  elector
	drains   drains
	reports  reports
	marks    markReader
	doubts   doubts
	lastTick time.Duration
	// fallbacks are those of the previous tick.
	fallbacks map[string]string
}

// Options are what package monitor's options set. The zero value of a field is its default.
type Options struct {
	Log  *logsink.Log
	Dial dialer.Func
	// RoutingOnly leaves out the background checks, unless Policy.MaxCatchUp needs them.
	RoutingOnly bool
	// InPlaceOf is a running watcher whose stored server list the new one starts from.
	InPlaceOf *Watcher
	StandIns  seam.StandIns

	Fencer    failover.Fencer
	RateLimit *failover.RateLimit
	Rebuilder rebuild.Custom
}

// NewPassive returns a watcher without an actor, which takes no locks. Its view has only what a router needs.
// It treats the TLS settings as go-sql-driver does.
func NewPassive(cfg Config, o Options) (*Watcher, error) {
	cfg.Passive, cfg.followsDSN, o.RoutingOnly = true, true, true
	return New(cfg, o, func(w *Watcher) Actor { return onlooker{w} })
}

// New makes a watcher, and its actor with newActor. It opens no connection; errors are those of the configuration, all at once.
func New(cfg Config, o Options, newActor func(*Watcher) Actor) (*Watcher, error) {
	cfg = cfg.clone()
	d, err := deriveWith(cfg, members.List{}, o.Dial)
	if err != nil {
		return nil, err
	}
	routingOnly := o.RoutingOnly && cfg.Policy.MaxCatchUp <= 0
	if routingOnly && !cfg.Passive {
		return nil, errors.New("the option RoutingOnly needs Passive: a monitor that takes locks must run all checks")
	}
	if learned := o.InPlaceOf.learnedList(d.listTable()); learned.Version > 0 {
		if d, err = deriveWith(cfg, learned, o.Dial); err != nil {
			return nil, err
		}
	}
	instance := max(rand.Uint32(), 1) //nolint:gosec // it tells processes apart, and is no secret
	w := &Watcher{
		Parts:  Parts{Setup: d, RoutingOnly: routingOnly, instance: instance},
		timing: d.Timing, cluster: d.Config.Cluster, sink: logsink.Guard(zerolog.Nop()), dial: o.Dial, stopped: make(chan struct{}),
		clock: cmp.Or[seam.Clock](o.StandIns.Clock, newRealClock()), standIn: o.StandIns.Fleet, resizable: true,
		doubts: doubts{host: validate.Host, ownRebuilder: o.Rebuilder != nil},
	}
	if o.Log != nil {
		w.sink = *o.Log
	}
	if w.standIn != nil {
		w.doubts.host, w.resizable = nil, !executor.NewFleet(w.standIn).Lacks(ability.Resize)
	}
	w.log = w.sink.Logger.With().Str("cluster", w.cluster).Logger()
	w.Connect = w.newFleet
	w.assemble(o)
	w.actor = newActor(w)
	w.Views.Store(w.Builder.blank("the monitor has not probed the servers yet"))
	return w, nil
}

func (w *Watcher) newFleet() (*executor.Fleet, error) {
	if w.standIn != nil {
		return executor.NewFleet(w.standIn), nil
	}
	servers, err := connect(w.Setup, w.clock)
	if err != nil {
		return nil, err
	}
	return executor.NewFleet(servers), nil
}

func connect(d Setup, c seam.Clock) (*backend.Fleet, error) {
	return backend.New(backend.Config{Servers: d.Servers, Names: d.Names, Timing: d.Timing,
		TrustedUsers: d.Config.TrustedLockUsers, Operates: d.Config.Policy.ReplicationUser != "", Now: c.Now, Wake: c.Wake,
		Overtime: d.Config.Quorum == election.MajorityOfAll, Admit: membership.Admission(d.listTable())})
}

// Timing implements monitor.Monitor.Timing.
func (w *Watcher) Timing() locks.Timing { return w.timing }

// Cluster implements monitor.Monitor.Cluster.
func (w *Watcher) Cluster() string { return w.cluster }

// Run implements monitor.Monitor.Run.
func (w *Watcher) Run(ctx context.Context) error {
	if !w.runErr.CompareAndSwap(nil, new(ctx.Err)) {
		return ErrRunning
	}
	defer close(w.stopped)
	defer w.sink.Flush()
	fleet, err := w.Connect()
	if err != nil {
		w.Views.Publish(w.Builder.blank("the monitor could not start: " + err.Error()))
		return fmt.Errorf("cluster %s: %w", w.Config.Cluster, err)
	}
	if w.RoutingOnly {
		fleet.Forgo(ability.Side | ability.Login | ability.ProxyLogin | ability.LoginAges | ability.Lengthy)
	}
	fleet.Lead(false, "")
	logStart(w.log, &w.Setup)
	w.warnOfConfig()
	if w.standIn == nil {
		awaitFirstLookups(ctx, w.Servers)
	}
	for ctx.Err() == nil {
		began := w.clock.Now()
		again := task.ResultOnOwnStack(ctx, func() time.Duration { return w.Tick(ctx, fleet) })
		wait := max(w.timing.Interval-(w.clock.Now()-began), env.MinGap)
		if again > 0 {
			wait = min(wait, max(again, env.MinGap))
		}
		w.clock.Sleep(ctx, wait)
	}
	w.drains.releaseReplies(w.Views.Load(), math.MaxInt64)
	// Nothing is offered before the locks go.
	w.Views.Publish(w.Builder.blank("the monitor is stopping"))
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.timing.Timeout)
	defer cancel()
	w.actor.Stop(bounded)
	err = fleet.Close(bounded)
	w.actor.Close(ctx, fleet)
	w.doubts.wait(bounded)
	w.log.Info().Str("event", "monitor_stopped").Msg("stopped; all locks are released")
	return err
}

// Clock returns the watcher's clock.
func (w *Watcher) Clock() seam.Clock { return w.clock }

// Stopped is closed when Run has returned.
func (w *Watcher) Stopped() <-chan struct{} { return w.stopped }

// View returns what is true now, without the health and the diagnoses. Once the view has expired it offers no primary.
func (w *Watcher) View() view.View { return w.Views.Undiagnosed(w.clock.Now()) }

// Primary implements monitor.Monitor.Primary.
func (w *Watcher) Primary() (p view.Endpoint, valid time.Duration, ok bool) {
	return w.Views.Primary(w.clock.Now())
}

// Role implements monitor.Monitor.Role.
func (w *Watcher) Role() (role election.Role, valid time.Duration) {
	return w.Views.Role(w.clock.Now(), w.timing.Interval)
}

// Live implements monitor.Monitor.Live.
func (w *Watcher) Live() bool {
	last := time.Duration(w.ticked.Load())
	return last != 0 && w.clock.Now()-last < w.timing.WaitTimeout
}

// Ready implements monitor.Monitor.Ready.
func (w *Watcher) Ready() bool { return w.ticked.Load() != 0 }

// ReleaseLocks implements monitor.Monitor.ReleaseLocks.
func (w *Watcher) ReleaseLocks(d time.Duration) {
	w.elector.refuseUntil.Store(int64(w.clock.Now() + d))
	w.clock.Wake()
}

// Watch is Deliver for the results of View.
func (w *Watcher) Watch(ctx context.Context, fn func(view.View)) { w.Deliver(ctx, w.View, fn) }

// Deliver calls fn with the result of read, at once and then after each change of the view, until ctx ends or Run has returned.
// To deliver the last view, it waits for Run if both contexts have ended.
func (w *Watcher) Deliver(ctx context.Context, read func() view.View, fn func(view.View)) {
	changed, stop := w.Views.Subscribe()
	defer stop()
	deliver := func() { fn(task.ResultOnOwnStack(ctx, read)) }
	deliver()
	for ended := ctx.Done(); ; {
		select {
		case <-changed:
			deliver()
		case <-w.stopped:
			if len(changed) > 0 {
				deliver()
			}
			return
		case <-ended:
			if runErr := w.runErr.Load(); runErr == nil || (*runErr)() == nil {
				return
			}
			ended = nil
		}
	}
}
