package commits

import "time"

const (
	// SlowReply is the wait after which a reply of a nearby primary is always checked.
	SlowReply = 100 * time.Millisecond
	// A primary is distant from this round trip on. A shorter one is mostly the server's own work.
	distantFrom = 5 * time.Millisecond
	// maxRoundTrip bounds how much of a delay the distance can excuse.
	maxRoundTrip = 250 * time.Millisecond
	// minSamples keeps the login and a single pause of the server from being taken for distance.
	minSamples = 3
)

// Path is the way from this process to a primary. It is measured by the fastest of the process's own queries, and never by
// clients' statements, so that neither slow statements nor a stall can make a delay look usual.
//
// A commit takes one round trip to the primary and one to a replica, and up to a third behind the previous commit group.
type Path struct {
	fastest time.Duration
	samples int
}

// Measure takes in the duration of a query that took one round trip.
func (p *Path) Measure(took time.Duration) {
	if p.samples == 0 || took < p.fastest {
		p.fastest = took
	}
	p.samples = min(p.samples+1, minSamples)
}

// roundTrip is zero unless the primary is known to be distant.
func (p *Path) roundTrip() time.Duration {
	if p.samples < minSamples || p.fastest < distantFrom {
		return 0
	}
	return min(p.fastest, maxRoundTrip)
}

// Usual is the delay below which a reply gets no spot check.
func (p *Path) Usual() time.Duration { return 3 * p.roundTrip() }

// Slow is the silence on a connection after which a reply is always checked.
func (p *Path) Slow() time.Duration { return max(SlowReply, 4*p.roundTrip()) }

// Stall is the time without an acknowledgement after which waiting commits count as stalled.
func (p *Path) Stall() time.Duration { return max(SlowReply, 2*p.roundTrip()) }
