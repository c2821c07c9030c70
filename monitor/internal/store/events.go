package store

import (
	"reflect"

	"github.com/lockstep-ha/lockstep/monitor/internal/reconcile"
)

// DisabledEventsRow stores which scheduled events do not run on the primary. A cluster that has never had events has no such row.
type DisabledEventsRow struct{ single[reconcile.EventRecord] }

// Get returns the newest value.
func (r *DisabledEventsRow) Get() reconcile.EventRecord { return r.value }

// Record takes in the events of a primary on which none are left to enable.
func (r *DisabledEventsRow) Record(primary string, events []reconcile.Event) {
	if next := r.value.Next(primary, events); !reflect.DeepEqual(next, r.value) {
		r.set(next)
	}
}
