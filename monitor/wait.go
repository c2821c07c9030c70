package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Watch calls fn with the current view and then after each change of it, until ctx ends or Run has returned.
// Changes that come faster than fn returns are merged. A view that merely expires is not a change: see
// View.ValidForMS. When the monitor stops, the last view has neither a primary nor a role. To deliver that view,
// Watch waits for Run if both contexts have ended.
func (m *Monitor) Watch(ctx context.Context, fn func(View)) { m.watcher.Deliver(ctx, m.View, fn) }

// WaitPrimary returns the server to write to, as soon as there is one. If ctx ends first, the error wraps ctx.Err()
// and says why there is no primary, such as a wrong password. Once Run has returned, the error is ErrStopped.
func (m *Monitor) WaitPrimary(ctx context.Context) (Endpoint, error) {
	changed, stop := m.watcher.Views.Subscribe()
	defer stop()
	var why string
	for {
		if p, _, ok := m.Primary(); ok {
			return p, nil
		}
		// The view of a monitor that stops says nothing about the servers.
		if v := m.View(); v.Tick > 0 || why == "" {
			why = whyNoPrimary(&v)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return Endpoint{}, fmt.Errorf("cluster %s has no primary: %s: %w", m.Cluster(), why, ctx.Err())
		case <-m.watcher.Stopped():
			return Endpoint{}, fmt.Errorf("cluster %s has no primary: %s: %w", m.Cluster(), why, ErrStopped)
		}
	}
}

// whyNoPrimary gives the cause of the outage, with its remedy.
func whyNoPrimary(v *View) string {
	if v.Outage == nil || v.Tick == 0 {
		return v.Reason
	}
	cause := v.Diagnoses[0]
	return strings.TrimSuffix(strings.Join([]string{cause.Happened, cause.Means, cause.Action}, " "), ".")
}

// WaitOperation waits for the end of the operation that Reply.ID names, and returns its record. The error is nil
// only if the outcome is operation.Done. It wraps ErrInvalid if this monitor knows no such operation, and ctx.Err() or
// ErrStopped if ctx or Run ends first. The end of ctx does not cancel the operation.
func (m *Monitor) WaitOperation(ctx context.Context, id string) (operation.Record, error) {
	var interrupted error
	for {
		changed := m.watcher.Runner.Published.Next()
		r, ok := m.findOperation(id)
		switch {
		case ok && r.EndedAt != nil:
			return r, outcomeError(&r)
		case interrupted != nil:
			return r, fmt.Errorf("operation %q has not ended: %w", id, interrupted)
		case !ok:
			return r, fmt.Errorf("%w: this monitor knows no operation %q; use the ID that Command has returned", ErrInvalid, id)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			interrupted = ctx.Err()
		case <-m.watcher.Stopped():
			interrupted = ErrStopped
		}
	}
}

// findOperation also finds the operations of other monitors, once they have ended.
func (m *Monitor) findOperation(id string) (operation.Record, bool) {
	if r, ok := m.Operation(id); ok {
		return r, true
	}
	all := m.History()
	if i := slices.IndexFunc(all, func(r operation.Record) bool { return r.ID == id }); i >= 0 {
		return all[i], true
	}
	return operation.Record{}, false
}

func outcomeError(r *operation.Record) error {
	if r.Outcome == operation.Done {
		return nil
	}
	return fmt.Errorf("%s %s ended as %s", r.Kind, r.ID, strings.TrimSuffix(r.Outcome+": "+r.Detail, ": "))
}
