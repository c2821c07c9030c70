package store

import "maps"

// StrictModeRow stores State.StrictModeOff.
type StrictModeRow struct{ OwnValuesRow[string] }

// Forget notes that the mode is on again.
func (r *StrictModeRow) Forget(server string) {
	next := maps.Clone(r.value)
	delete(next, server)
	r.set(next)
}
