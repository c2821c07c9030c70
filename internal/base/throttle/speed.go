package throttle

import (
	"cmp"
	"slices"
	"time"
)

const (
	// A speed limit begins at speedStart times the limit of the catch-up. That is above the pacers' goal, so it is not
	// used where they suffice. It then holds the catch-up at speedGoal times the limit.
	speedStart, speedGoal = 1.25, 0.8
	// speedDescent is the least factor by which one measurement changes a limit that has not shown its effect yet.
	speedDescent = 0.7
	// ackWait is the time within which the leading replica may read all that the primary has logged.
	ackWait = 500 * time.Millisecond
	// farBehind is the distance from the leading replica at which no commit waits for another, which then has no limit.
	farBehind = 10 * time.Second
)

// Reader is a replica that acknowledges the primary's commits.
type Reader struct {
	// Limit is SpeedLimit.Added.
	Limit float64
	// Lacks counts the transactions that the primary has logged and the replica has not received.
	Lacks uint64
}

// Readers are all replicas that acknowledge. A commit waits for the fastest, so a limit works only if each has one.
type Readers struct {
	All []Reader
	// DelaySpent is true if the commit delay has reached its ceiling. No limit begins before.
	DelaySpent bool
	// Draining is true during a switchover, which waits until its target has almost no backlog.
	Draining bool
}

// limit is the lowest limit that is set; zero for none.
func (r Readers) limit() (lowest float64) {
	for _, reader := range r.All {
		if reader.Limit > 0 && (lowest == 0 || reader.Limit < lowest) {
			lowest = reader.Limit
		}
	}
	return lowest
}

// SpeedLimits returns for each reader how many bytes a second it should read; zero for any number.
func (m Meter) SpeedLimits(r Readers) []float64 {
	limits, p, current := make([]float64, len(r.All)), m.best, r.limit()
	switch {
	case len(r.All) == 0, p.Name == "", p.Excused:
	case current == 0 && !m.needsSpeedLimit(r), !m.Signal.Throttling && !r.Draining:
	case m.fresh && p.receives == 0: // commits may wait behind a large transaction
	case !m.fresh || p.size == 0:
		for i, reader := range r.All {
			limits[i] = reader.Limit
		}
	default:
		least := slices.MinFunc(r.All, func(a, b Reader) int { return cmp.Compare(a.Lacks, b.Lacks) }).Lacks
		allowed := max(m.allowedBySpeed(r.Draining), float64(least)/ackWait.Seconds())
		for i, reader := range r.All {
			if behind := float64(reader.Lacks-least) / allowed; behind < farBehind.Seconds() {
				limits[i] = m.speedFor(allowed, current) * (1 + behind) // it reaches the leading replica within a second
			}
		}
	}
	return limits
}

// allowedBySpeed is the number of transactions a second that the limit should let through.
func (m Meter) allowedBySpeed(draining bool) float64 {
	if draining {
		return leastAllowed * m.best.applies
	}
	return m.best.allowed(time.Duration(speedGoal*float64(m.limit)), m.limit)
}

func (m Meter) needsSpeedLimit(r Readers) bool {
	p := m.best
	return r.DelaySpent && !m.waits.recent && p.receives > p.applies && p.catchUp() > time.Duration(speedStart*float64(m.limit))
}

// speedFor converts transactions into bytes a second. A replica can read more than its limit: it starts with an allowance of
// two seconds, and it counts compressed bytes. The limit then falls in steps until it has the effect.
func (m Meter) speedFor(allowed, current float64) float64 {
	if current == 0 {
		return allowed * m.best.size
	}
	receives := m.best.receives
	for _, p := range m.replicas { // a replica that is catching up receives more than the primary writes
		if p.receives > 0 {
			receives = min(receives, p.receives)
		}
	}
	return min(allowed*m.best.size, current*max(allowed/receives, speedDescent))
}
