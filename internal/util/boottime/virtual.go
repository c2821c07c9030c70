package boottime

import (
	"sync/atomic"
	"time"
)

var virtualAllowed atomic.Bool

// virtualBoot is an hour before the instant at which every bubble of testing/synctest begins.
var virtualBoot = time.Date(1999, time.December, 31, 23, 0, 0, 0, time.UTC)

// AllowVirtual makes Now follow the virtual time in bubbles of testing/synctest. Only package monitortest calls it, so
// the leases of a program in production always count by the system's clock.
func AllowVirtual() { virtualAllowed.Store(true) }

// Virtual returns the time in the caller's bubble; ok is false outside a bubble, and before AllowVirtual.
func Virtual() (now time.Duration, ok bool) {
	if !virtualAllowed.Load() {
		return 0, false
	}
	t := time.Now()
	return t.Sub(virtualBoot), t == t.Round(0) //nolint:staticcheck // only in a bubble does Round find no monotonic reading to strip
}
