package lockconn

import "time"

// reuseRoundTrips covers the statements of one tick. A nearby server is therefore nearly always asked again.
const reuseRoundTrips = 4

// Check is an exchange that has shown the server lock to be held.
type Check struct{ SentAt, DoneAt time.Duration }

// Reusable reports whether the check is younger than maxAge, and has ended within a few of its own round trips.
func (c Check) Reusable(now, maxAge time.Duration) bool {
	return now-c.SentAt < maxAge && now-c.DoneAt < reuseRoundTrips*(c.DoneAt-c.SentAt)
}
