package monitor

import (
	"github.com/lockstep-ha/lockstep/monitor/internal/rebuild"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A Rebuilder replaces the data of a server by that of another. It begins to copy and
// returns at once; wake has the monitor look at once at what it has begun. While it copies
// the primary can move, and the donor or the target can end. What an attempt of another
// monitor, or an older one, still does must not spoil it: o.Operation tells them apart.
type Rebuilder func(o operation.CopyOrder, donor, target topology.Server, wake func()) (Rebuilding, error)

// Rebuilding is a copy that a Rebuilder has begun. It deletes nothing of the target
// before it was allowed to: Progress says Asks until then. When it has Ended without Err the
// target runs with the donor's data, and Position is what that has: gtid_current_pos of the
// donor at the time, on MySQL gtid_executed.
type Rebuilding interface {
	operation.Copy
	// Allow lets it delete the data of the target. It is called at most once, right
	// after the majority was verified, and returns at once.
	Allow()
}

// WithRebuilder has f copy the data in a rebuild, in the place of rebuild_command and
// of the clone plugin.
func WithRebuilder(f Rebuilder) Option {
	return func(m *Monitor) {
		if m.options.Rebuilder = nil; f != nil {
			m.options.Rebuilder = func(o operation.CopyOrder, donor, target topology.Server) (rebuild.CustomCopy, error) {
				return f(o, donor, target, m.watcher.Clock().Wake)
			}
		}
	}
}
