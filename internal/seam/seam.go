// Package seam has the interfaces between a monitor and the world, and lets the simulation replace what is behind them.
package seam

import (
	"context"
	"math/rand/v2"
	"time"
)

// Clock is the only source of time of a monitor.
type Clock interface {
	// Now is the time on a monotonic clock that goes on during a suspend.
	Now() time.Duration
	// Wall is the time of day, which is only shown and noted.
	Wall() time.Time
	// Sleep waits until d has passed, Wake was called, or ctx ended.
	Sleep(ctx context.Context, d time.Duration)
	// Wake ends the current Sleep, or the next one. It never blocks.
	Wake()
}

// StandIns take the place of a monitor's servers, its clock and its source of back-off times. A nil field replaces nothing.
type StandIns struct {
	Fleet Fleet
	Clock Clock
	Rand  *rand.Rand
}

// Replace gives stand-ins to a *monitor.Monitor that is being made. Package monitor sets it, because users could call
// anything that that package exports.
var Replace func(monitor any, with StandIns)

// Option returns a monitor.Option that calls Replace. M is monitor.Monitor.
func Option[M any](with StandIns) func(*M) {
	return func(monitor *M) { Replace(monitor, with) }
}
