// Package env holds what every part of one monitor shares: its settings, clock and log.
package env

import (
	"fmt"
	"hash/crc32"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// MinGap is the shortest time between two ticks. It keeps a flood of wake-ups from making the loop spin.
const MinGap = 5 * time.Millisecond

// Clock is the part of seam.Clock that the engine's packages use.
type Clock interface {
	Now() time.Duration
	Wall() time.Time
	Wake()
}

// Env is read by all packages and written only by the loop. Background tasks must not read Settings.
type Env struct {
	Settings
	// ClusterID may be empty.
	Cluster, ClusterID string
	// Servers are the configured names in canonical order.
	Servers []string
	Timing  locks.Timing
	Locks   locks.Names
	Clock   Clock
	Log     zerolog.Logger
	// MatchPassword compares the replication password with its hashes. It is nil in a watcher without an actor, which has no such password.
	MatchPassword accounts.Matcher
}

// Settings can change between two ticks.
type Settings struct {
	// Monitor is the name of this monitor.
	Monitor  string
	Policy   operation.Policy
	Passive  bool
	LagLimit time.Duration
	// TrustedUsers are the other accounts that are trusted with the locks, as that of a MaxScale is.
	TrustedUsers []string
	// ProxyProtocol is true if clients reach the servers from this host with a PROXY header.
	ProxyProtocol bool
	// KeepManualReadOnly is that of monitor.Config.
	KeepManualReadOnly bool
}

// Jitter shortens a pause by up to a quarter, so that monitors do not retry together. The result depends only on the
// monitor's name and clock, so a simulation can repeat it.
func (e *Env) Jitter(pause time.Duration) time.Duration {
	const steps = 256
	step := crc32.ChecksumIEEE(fmt.Append(nil, e.Monitor, e.Clock.Now())) % steps
	return pause - pause/4/steps*time.Duration(step)
}

// Soonest returns the shortest of some delays until the next tick. Zero means a whole interval.
func Soonest(delays ...time.Duration) (soonest time.Duration) {
	for _, d := range delays {
		if d != 0 && (soonest == 0 || d < soonest) {
			soonest = d
		}
	}
	return soonest
}
