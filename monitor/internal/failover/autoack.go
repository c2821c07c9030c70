package failover

import (
	"cmp"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// ObserveHealth acknowledges the last failover once the cluster has been healthy for auto_ack_after. Every monitor
// counts only the time that it has watched itself. The result is stored like an operator's acknowledgement, which
// older versions understand.
func (c *Controller) ObserveHealth(s *snapshot.Snapshot, healthy bool) {
	after, state := c.env.Policy.AutoAckAfter, c.store.State()
	if !healthy || after <= 0 || c.Gate(s, s.Now).Cooldown == "" {
		c.healthySince = 0
		return
	}
	c.healthySince = cmp.Or(c.healthySince, s.Now)
	for i := range s.Servers { // one can restart between two probes
		c.healthySince = max(c.healthySince, s.Servers[i].StartedAt)
	}
	if s.Now-c.healthySince >= after && s.Election.Role == election.Primary && !c.store.Unknown(s) && c.store.Failover.Acknowledge() {
		c.env.Log.Info().Str("event", "failover_acknowledged").Str("from", state.Failover.From).Str("to", state.Failover.To).
			Msg("the cluster has been healthy for auto_ack_after: automatic failover is no longer blocked")
	}
}

// autoAckNote ends the description of a cooldown.
func autoAckNote(after time.Duration) string {
	if after <= 0 {
		return ""
	}
	return ", or until the cluster has been healthy for " + human.Duration(after)
}
