package monitor

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/failover"
)

// Brake is a rate limit: it bounds how many clusters may fail over automatically within a time. The monitors of
// one process share it, because if many clusters seem to fail at once, their site or this host has more likely
// failed. Its zero value, and nil, limit nothing.
type Brake struct{ limit failover.RateLimit }

// Set changes the limit, zero for none, and the time.
func (b *Brake) Set(limit int, within time.Duration) { b.limit.Set(limit, within) }

func (b *Brake) rateLimit() *failover.RateLimit {
	if b == nil {
		return nil
	}
	return &b.limit
}

// WithBrake has automatic failovers count against a limit that monitors share.
func WithBrake(b *Brake) Option { return func(m *Monitor) { m.options.RateLimit = b.rateLimit() } }
