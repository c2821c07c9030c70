package publish

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// Hook is what is run at events: a command or a webhook.
type Hook struct {
	Name string
	// Command is a program, with its absolute path, and its arguments; URL is where
	// the event is posted. One of them is set.
	Command []string
	URL     string
	// Secret signs what is posted; "" for no signature.
	Secret string
	// Events and Clusters say which events; all where empty.
	Events, Clusters []string
	// OnlyPrimaryMonitor leaves events out that another monitor tells too.
	OnlyPrimaryMonitor bool
	// Timeout bounds each attempt; 10 s when zero.
	Timeout time.Duration
	// Retries is how often a failed attempt is repeated.
	Retries int
}

func (h Hook) wants(e Event) bool {
	listed := len(h.Events) == 0 || slices.Contains(h.Events, e.Name)
	served := len(h.Clusters) == 0 || slices.Contains(h.Clusters, e.Cluster)
	return listed && served && (e.PrimaryMonitor || !h.OnlyPrimaryMonitor)
}

const (
	// maxQueue is how many events wait for a hook before the oldest is dropped.
	maxQueue       = 256
	defaultTimeout = 10 * time.Second
	maxBackoff     = 30 * time.Second
)

// Hooks runs hooks. Each has a queue and a goroutine of its own, so that its events
// come one after the other and in order, and a slow one delays no other.
type Hooks struct {
	log            zerolog.Logger
	counters       *Counters
	backoff        time.Duration // of the first retry
	repeatInterval time.Duration
	viewOf         func(cluster string) view.View

	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup
	// ending is closed when nothing is tried again any more: whoever stops the daemon waits for that.
	ending chan struct{}

	mu      sync.Mutex
	closed  bool
	workers []*worker
}

// NewHooks returns hooks that are none yet; counters may be nil.
func NewHooks(log zerolog.Logger, counters *Counters) *Hooks {
	ctx, stop := context.WithCancel(context.Background())
	if counters == nil {
		counters = NewCounters()
	}
	return &Hooks{log: log, counters: counters, backoff: time.Second, repeatInterval: time.Minute,
		ctx: ctx, stop: stop, ending: make(chan struct{})}
}

// Set replaces the hooks. One of the same name keeps its queue: what waits for it, or has
// failed, is done as the hook is now. One that is gone still gets what waits for it.
func (h *Hooks) Set(list []Hook) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return
	}
	before := h.workers
	h.workers = nil
	for _, hook := range list {
		redact.Register(hook.Secret)
		i := slices.IndexFunc(before, func(w *worker) bool { return w.name == hook.Name })
		if i >= 0 {
			before[i].change(hook)
			h.workers = append(h.workers, before[i])
			before = slices.Delete(slices.Clone(before), i, i+1)
			continue
		}
		for _, outcome := range outcomes {
			h.counters.runs.WithLabelValues(hook.Name, outcome) // a first failure is an increase then
		}
		w := &worker{hooks: h, name: hook.Name, hook: hook, more: make(chan struct{}, 1), interrupt: func() {},
			failures: map[string]HookFailure{}, newest: map[string]string{}, repetitions: map[string]repetition{}}
		h.workers = append(h.workers, w)
		h.wg.Go(w.run)
	}
	for _, w := range before {
		w.finish()
	}
}

// Offer gives an event to the hooks that want it. It never blocks.
func (h *Hooks) Offer(e Event) {
	h.counters.events.WithLabelValues(e.Cluster, e.Name).Inc()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range h.workers {
		w.supersede(e)
		if w.current().wants(e) {
			w.put(e)
		}
	}
}

// Close lets the hooks finish what waits for them until ctx ends, each event in one more attempt;
// what is running then is stopped. The error says what was not delivered.
func (h *Hooks) Close(ctx context.Context) error {
	h.mu.Lock()
	if !h.closed {
		close(h.ending)
	}
	h.closed = true
	for _, w := range h.workers {
		w.finish()
	}
	h.mu.Unlock()
	done := make(chan struct{})
	go func() { h.wg.Wait(); close(done) }()
	defer h.stop()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	h.stop()
	<-done
	return errors.New("some hooks did not end in time: events were not delivered to them")
}

func (h *Hooks) ends() bool {
	select {
	case <-h.ending:
		return true
	default:
		return false
	}
}

// worker runs one hook.
type worker struct {
	hooks *Hooks
	name  string
	more  chan struct{}

	mu     sync.Mutex
	hook   Hook
	queue  []Event
	missed int
	last   bool // nothing more is put in

	// These maps have an entry for each cluster. newest is the ID of its newest event about the primary.
	failures    map[string]HookFailure
	newest      map[string]string
	repetitions map[string]repetition
	// repeating is the cluster of the last repetition, and interrupt ends that attempt.
	repeating string
	interrupt context.CancelFunc
}

func (w *worker) current() Hook {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hook
}

func (w *worker) change(h Hook) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hook = h
	w.forgetFailures()
	w.wake()
}

func (w *worker) put(e Event) {
	w.mu.Lock()
	dropped := len(w.queue) >= maxQueue
	if dropped {
		w.missed++
		w.queue = slices.Delete(w.queue, 0, 1)
	}
	w.queue = append(w.queue, e)
	w.interrupt()
	w.hooks.counters.queue.WithLabelValues(w.name).Set(float64(len(w.queue)))
	w.mu.Unlock()
	if dropped {
		w.count("dropped")
		w.hooks.log.Error().Str("event", "hook_dropped").Str("hook", w.name).Int("waiting", maxQueue).Msg("the hook is too slow: the oldest event that waits for it is dropped")
	}
	w.wake()
}

func (w *worker) finish() {
	w.mu.Lock()
	w.last = true
	w.mu.Unlock()
	w.wake()
}

func (w *worker) wake() {
	select {
	case w.more <- struct{}{}:
	default:
	}
}

// take returns the next event; ok is false where none waits, end where none will.
func (w *worker) take() (e Event, ok, end bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.queue) == 0 {
		return Event{}, false, w.last
	}
	e = w.queue[0]
	w.queue = slices.Delete(w.queue, 0, 1)
	e.Missed, w.missed = w.missed, 0
	w.hooks.counters.queue.WithLabelValues(w.name).Set(float64(len(w.queue)))
	return e, true, false
}

func (w *worker) run() {
	for {
		e, ok, end := w.take()
		switch {
		case ok:
			w.deliver(w.hooks.ctx, e, true)
			continue
		case end:
			w.hooks.counters.queue.DeleteLabelValues(w.name)
			return
		}
		sleep := w.repeat()
		if sleep == 0 {
			continue
		}
		verified, _ := w.current().verified()
		verified.refresh()
		select {
		case <-w.more:
		case <-time.After(sleep):
		case <-w.hooks.ctx.Done():
			return
		}
	}
}

// outcomes are those of an attempt.
var outcomes = []string{"done", "retried", "failed", "dropped"}

func (w *worker) count(outcome string) {
	w.hooks.counters.runs.WithLabelValues(w.name, outcome).Inc()
}

// errFinal marks failures that another attempt would not mend.
var errFinal = errors.New("not retried")

// deliver tries until it is done, or for the last time.
func (w *worker) deliver(ctx context.Context, e Event, retry bool) {
	body, err := json.Marshal(e)
	if err != nil {
		w.hooks.log.Error().Str("event", "hook_failed").Str("hook", w.name).AnErr("error", err).Msg("the event cannot be written as JSON")
		return
	}
	wait := w.hooks.backoff
	for attempt := 1; ; attempt++ {
		began, hook := time.Now(), w.current()
		output, err := w.attempt(ctx, hook, e, body)
		if interrupted := !retry && ctx.Err() != nil; interrupted {
			return
		}
		l := w.hooks.log.Info()
		if err != nil {
			l = w.hooks.log.Warn()
		}
		again := err != nil && retry && attempt <= hook.Retries && !errors.Is(err, errFinal) && !w.hooks.ends()
		if err != nil && !again {
			l = w.hooks.log.Error()
		}
		l = l.Str("hook", w.name).Str("of", e.Name).Str("id", e.ID).Str("cluster", e.Cluster).Int("attempt", attempt).
			Float64("duration_ms", float64(time.Since(began).Microseconds())/1000).Str("output", output)
		if !again {
			w.record(e, err)
		}
		switch {
		case err == nil:
			w.count("done")
			l.Str("event", "hook_done").Msgf("the hook %s has handled the event %s", w.name, e.Name)
			return
		case !again:
			w.count("failed")
			l.Str("event", "hook_failed").AnErr("error", err).Msg("the hook has failed, and has no retries left")
			return
		}
		w.count("retried")
		l.Str("event", "hook_retried").AnErr("error", err).Msg("the hook has failed and will be retried")
		select {
		case <-time.After(wait):
		case <-w.hooks.ending:
		}
		wait = min(2*wait, maxBackoff)
	}
}

func (w *worker) attempt(ctx context.Context, hook Hook, e Event, body []byte) (output string, err error) {
	timeout := hook.Timeout
	if timeout <= 0 {
		timeout = defaultTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if hook.URL != "" {
		return "", post(ctx, hook, e, body)
	}
	return runCommand(ctx, hook.Command, environment(e), body)
}
