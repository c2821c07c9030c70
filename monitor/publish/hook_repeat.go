package publish

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// repetition is the newest event about a cluster's primary, which a hook has failed to handle.
type repetition struct {
	event Event
	due   time.Time
	// dormant is true if the last turn was skipped, as on a daemon that has stopped being the primary monitor.
	dormant bool
	// reloaded is true from a reload until an attempt has failed again.
	reloaded bool
}

// RepeatWhile makes the hooks that move an address repeat a failed primary_found or primary_changed once a minute, while the
// cluster's view advertises that primary. Those are the hooks that list both events and have retries. viewOf must return the present
// view, because a process that was frozen does not yet know from its events that the primary has moved. Call RepeatWhile before Set.
func (h *Hooks) RepeatWhile(viewOf func(cluster string) view.View) { h.viewOf = viewOf }

// repeats leaves out primary_lost: a late repetition would delete a DNS name that another monitor has set since.
func (h Hook) repeats(e Event) bool {
	movesAddress := h.Retries > 0 && slices.Contains(h.Events, PrimaryFound) && slices.Contains(h.Events, PrimaryChanged)
	return movesAddress && (e.Name == PrimaryFound || e.Name == PrimaryChanged) && e.Primary != nil
}

// supersede makes e the newest event about the primary, whether or not the hook gets e.
func (w *worker) supersede(e Event) {
	if w.hooks.viewOf == nil || !slices.Contains([]string{PrimaryFound, PrimaryChanged, PrimaryLost}, e.Name) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.newest[e.Cluster] = e.ID
	delete(w.repetitions, e.Cluster)
	if w.repeating == e.Cluster {
		w.interrupt()
	}
}

// forgetFailures follows a reload, which may have repaired the hook. An address that has not moved is repeated at once, and its
// failure stays until then. The caller holds w.mu.
func (w *worker) forgetFailures() {
	for cluster, r := range w.repetitions {
		if w.hook.repeats(r.event) {
			w.repetitions[cluster] = repetition{event: r.event, due: time.Now(), reloaded: true}
		} else {
			delete(w.repetitions, cluster)
		}
	}
	maps.DeleteFunc(w.failures, func(cluster string, _ HookFailure) bool { return !w.repetitions[cluster].reloaded })
}

// takeRepetition returns an event that is due, or else for how long the worker may sleep.
func (w *worker) takeRepetition(cancel context.CancelFunc) (e Event, sleep time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	sleep = refreshNames
	if len(w.queue) > 0 { // put has woken the worker
		return Event{}, sleep
	}
	for cluster, r := range w.repetitions {
		left := time.Until(r.due)
		if left <= 0 {
			r.due = time.Now().Add(w.hooks.repeatInterval)
			w.repetitions[cluster] = r
			w.repeating, w.interrupt = cluster, cancel
			return r.event, 0
		}
		sleep = min(sleep, left)
	}
	return Event{}, sleep
}

// repeat makes one attempt at a repetition that is due, and returns how long the worker may sleep. It runs only while the queue is
// empty, and never beside another delivery, which it could overtake. A new event ends the attempt, which may hang.
func (w *worker) repeat() time.Duration {
	ctx, cancel := context.WithCancel(w.hooks.ctx)
	defer cancel()
	e, sleep := w.takeRepetition(cancel)
	if sleep > 0 {
		return sleep
	}
	v := w.hooks.viewOf(e.Cluster)
	e.PrimaryMonitor, e.Missed = v.Monitor.Primary, 0
	allowed := v.Primary != nil && *v.Primary == *e.Primary && w.current().wants(e)
	if allowed {
		w.deliver(ctx, e, false)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	r, waits := w.repetitions[e.Cluster]
	if !waits {
		return 0
	}
	if ctx.Err() != nil && w.hooks.ctx.Err() == nil { // the attempt is made up for after the event that has ended it
		r.due = time.Now()
	}
	if r.dormant = !allowed; r.dormant && r.reloaded {
		delete(w.failures, e.Cluster)
	}
	w.repetitions[e.Cluster] = r
	return 0
}
