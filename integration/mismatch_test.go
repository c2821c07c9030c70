package integration

import (
	"testing"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// otherConfiguration runs monitors that must agree and do not.
func otherConfiguration(t *testing.T, c *testdb.Cluster) {
	a := start(t, configOf(c, func(c *monitor.Config) { c.Name = "a" }))
	until(t, a, 5*time.Second, "a has the majority", func(v monitor.View) bool { return v.Monitor.Primary && v.Primary != nil })
	for what, change := range map[string]func(*monitor.Config){
		"failcount": func(c *monitor.Config) { c.Failcount = a.Timing().Failcount + 3 },
		"quorum":    func(c *monitor.Config) { c.Quorum = election.MajorityOfRunning },
		"servers":   func(c *monitor.Config) { c.Servers = c.Servers[:2] },
		"votes":     func(c *monitor.Config) { c.Servers[2].NoVote = true },
	} {
		b := start(t, configOf(c, change))
		until(t, b, 5*time.Second, "b follows, and reports that it differs in "+what, func(v monitor.View) bool {
			return offers("s1")(v) && len(v.Faults) > 0 && v.Faults[0].Code == "other_configuration"
		})
		b.stop()
	}
	b := start(t, configOf(c))
	until(t, b, 5*time.Second, "b follows without a fault", allOf(offers("s1"), noFaults))
}
