package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// A commit reaches the former primary after its first probe, and before it is set read-only.
func TestRejoinGivesWayToAFlashback(t *testing.T) {
	t.Parallel()
	c := installedCluster(t, "MariaDB")
	old := c.servers[0]
	c.opt.WriteEvery = time.Hour
	c.rest()
	old.freeze(c.w.now + interruptionLasts)
	c.onStatement = func(m *instance, s *server, sql string) {
		switch {
		case s != old:
		case strings.Contains(sql, "read_only=IF("): // the fence of a new connection does nothing while the old one has the lock
			c.w.after(0, func() { old.readOnly = false })
		case strings.Contains(sql, "read_only=1") && m.Operations()[0].Kind != operation.Rejoin: // the write has to follow the plan
			c.w.after(0, func() { old.readOnly = false })
		case strings.Contains(sql, "read_only=1"):
			c.onStatement = nil
			old.commit(&write{c: c, from: m, sent: c.w.now})
		}
	}
	for end := c.w.now + 3*interruptionLasts; c.w.now < end; c.pass(100 * time.Millisecond) {
		for _, f := range c.leader().View().Faults {
			require.NotContains(t, f.Text, "rejoin it failed")
		}
	}
	var outcomes []string
	for _, r := range c.leader().History() {
		outcomes = append(outcomes, string(r.Kind)+" "+r.Outcome)
	}
	require.Equal(t, []string{"flashback " + operation.Done, "rejoin " + operation.Cancelled, "failover " + operation.Done}, outcomes)
	c.starAround(t, c.primary())
}
