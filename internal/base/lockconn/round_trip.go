package lockconn

import (
	"slices"
	"time"
)

// FailoverRoundTrips is how many sequential round trips a client waits for in a failover, beside the delay of the detection.
const FailoverRoundTrips = 30

const (
	// A RoundTripMeter takes the shortest of its last samples, because load only lengthens them.
	minSamples, maxSamples = 3, 32
	// A sample below nearby is mostly the server's own work.
	nearby = 5 * time.Millisecond
)

// RoundTripMeter is the round trip to one server. It changes only by a quarter or more, so that the forecast is steady.
type RoundTripMeter struct {
	samples   []time.Duration
	roundTrip time.Duration
}

// Add takes in how long a query took.
func (m *RoundTripMeter) Add(took time.Duration) {
	m.samples = append(m.samples[max(len(m.samples)+1-maxSamples, 0):], took)
	shortest := slices.Min(m.samples)
	switch {
	case len(m.samples) < minSamples || (shortest-m.roundTrip).Abs() < m.roundTrip/4:
	case shortest < nearby:
		m.roundTrip = 0
	default:
		m.roundTrip = shortest.Round(time.Millisecond)
	}
}

// RoundTrip is zero for a server that is nearby or not measured yet.
func (m *RoundTripMeter) RoundTrip() time.Duration { return m.roundTrip }
