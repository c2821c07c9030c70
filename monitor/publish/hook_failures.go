package publish

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// codeHookFailed is the fault that the daemon makes of a HookFailure.
const codeHookFailed = "hook_failed"

// HookFailure is a hook whose last delivery for a cluster has failed.
type HookFailure struct {
	Hook, Event string
	// Err has no secrets.
	Err error
	// Repeats is true if the event is repeated once a minute: see [Hooks.RepeatWhile].
	Repeats bool
}

// Failures returns the hooks whose last delivery for a cluster has failed, sorted by name. A success or Set ends a failure.
func (h *Hooks) Failures(cluster string) []HookFailure {
	h.mu.Lock()
	defer h.mu.Unlock()
	var failures []HookFailure
	for _, w := range h.workers {
		if f, failed := w.failure(cluster); failed {
			failures = append(failures, f)
		}
	}
	slices.SortFunc(failures, func(a, b HookFailure) int { return cmp.Compare(a.Hook, b.Hook) })
	return failures
}

func (w *worker) failure(cluster string) (HookFailure, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f, failed := w.failures[cluster]
	r, waits := w.repetitions[cluster]
	f.Repeats = waits && !r.dormant
	return f, failed
}

// record notes the result of an event's last attempt.
func (w *worker) record(e Event, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if newest, known := w.newest[e.Cluster]; known && newest == e.ID {
		delete(w.repetitions, e.Cluster)
		if err != nil && !errors.Is(err, errFinal) && w.hook.repeats(e) {
			w.repetitions[e.Cluster] = repetition{event: e, due: time.Now().Add(w.hooks.repeatInterval)}
		}
	}
	r, addressIsWrong := w.repetitions[e.Cluster]
	switch {
	case addressIsWrong && r.event.ID != e.ID: // no other event moves the address, so its result changes nothing
	case err == nil:
		delete(w.failures, e.Cluster)
	case e.Code != codeHookFailed: // or the report of a failure would raise the next one
		w.failures[e.Cluster] = HookFailure{Hook: w.name, Event: e.Name, Err: redact.Error(err)}
	}
}
