package monitor

import (
	"context"

	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
	"github.com/lockstep-ha/lockstep/topology"
)

// A Fencer turns a server off that has failed, so that it certainly takes no write
// any more. It must not block; done is to be called once, with nil when the server
// is off, or why that is not so.
type Fencer func(ctx context.Context, server topology.Server, done func(error))

// WithFencer has f called where the fence command of the policy would be run, in
// its place. It must give up within 30 s.
func WithFencer(f Fencer) Option { return func(m *Monitor) { m.options.Fencer = failover.Fencer(f) } }
