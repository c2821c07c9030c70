package store

import "maps"

// StrictModeRow stores State.StrictModeOff. Only monitors of release 0.8.0 add servers to it.
type StrictModeRow struct{ single[map[string]string] }

// Forget notes that the mode is on again.
func (r *StrictModeRow) Forget(server string) {
	next := maps.Clone(r.value)
	delete(next, server)
	r.set(next)
}
