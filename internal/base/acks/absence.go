package acks

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
)

// reconnectIntervals is how long a partner that answers gets to connect again, in monitor intervals. It outlasts the
// restart of an IO thread, and the demotion after a switchover.
const reconnectIntervals = 3

// Absence measures for how long the partner of a serving primary has not acknowledged. The zero value is ready.
type Absence struct {
	primary string
	since   time.Duration
}

// Observe takes in a tick. It returns the instant from which a probe of the primary shows that commits should wait no longer;
// zero while the partner acknowledges. The wait also shows that the partner has not merely lost a primary that is failing.
func (a *Absence) Observe(f evidence.Scene, partner int, now, interval time.Duration) (due time.Duration) {
	if evidence.Acknowledges(f.Servers, f.Graph, f.Primary, partner) {
		*a = Absence{}
		return 0
	}
	if name := f.Servers[f.Primary].Name; a.primary != name {
		*a = Absence{name, now}
	}
	if f.Servers[partner].Up() {
		return a.since + reconnectIntervals*interval
	}
	return a.since + interval/2
}
