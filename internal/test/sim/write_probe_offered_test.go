package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

// The write probes of an idle primary cause no fault and no gap.
func TestProbedPrimaryStaysOffered(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.WriteProbe, o.WriteEvery = true, 24*time.Hour })
	for end := c.w.now + 15*c.opt.Interval; c.w.now < end; c.w.run(c.w.now + 10*time.Millisecond) {
		c.kept(t, c.servers[0])
		require.Empty(t, c.faults())
	}
}

// After the failover of a pair that must not go on alone, commits wait for an acknowledgement.
// That is no reason to withdraw the new primary.
func TestProbedPrimaryWithoutReplicaStaysOffered(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) {
		o.Servers, o.Monitors, o.Mode, o.Calm, o.WriteProbe = 2, 1, election.MajorityOfRunning, true, true
		o.Layout.NoAcknowledger = "wait"
	})
	successor := c.servers[1]
	c.servers[0].crash("crash")
	until(t, c, time.Minute, 10*time.Millisecond, func() bool {
		p, _, ok := c.monitors[0].Primary()
		return ok && p.Name == successor.name
	})
	for end := c.w.now + 30*c.opt.Timeout; c.w.now < end; c.w.run(c.w.now + 10*time.Millisecond) {
		c.offered(t, successor, "while its commits wait")
	}
	require.Greater(t, len(successor.waiting), 2)
	require.Contains(t, c.faults(), "commits_wait s2")
}
