package replica

import "time"

// Reads says how the read port may use a server. The zero value allows no new connection.
type Reads struct {
	// For is for how long from now the server may be read.
	For time.Duration
	// Primary is true if the server is or was the primary, which gets readers only if no replica can.
	Primary bool
	// Closed is true if the server gets no new connections in any role.
	Closed bool
	// Outdated is true for a primary that may have been replaced more than lag_limit ago. It loses its connections at once.
	Outdated bool
}

// Admits reports whether the server gets new connections.
func (r Reads) Admits() bool { return r.For > 0 && !r.Closed }
