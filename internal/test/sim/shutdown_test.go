package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFailoverWaitsForWhatAShutdownConfirmed(t *testing.T) {
	t.Parallel()
	c, w := withWaitingCommit(t, 3)
	p := c.servers[0]
	refused := func() {
		c.pass(time.Minute)
		require.Same(t, p, c.check.published)
		require.Contains(t, c.faults(), "unacknowledged_commits s1")
	}
	c.pass(3 * time.Second)
	c.shutDown(p, time.Hour)
	refused()
	require.True(t, w.acked)

	p.boot()
	c.rest()
	c.crash(p, false, time.Hour)
	refused()

	c.net.heal()
	p.boot()
	c.pass(2 * time.Minute)
	require.NotContains(t, c.faults(), "unacknowledged_commits s1")
	c.shutDown(p, time.Hour)
	c.pass(time.Minute)
	c.offered(t, c.servers[1], "a shutdown with healthy replicas")
	require.True(t, c.servers[1].keeps(w))
}

func TestFlashbackSparesWhatAnUnseenShutdownConfirmed(t *testing.T) {
	t.Parallel()
	c, w := withWaitingCommit(t, 3)
	p := c.servers[0]
	for _, m := range c.monitors {
		c.net.part(p.name, m.name, time.Hour)
	}
	c.pass(time.Minute)
	c.offered(t, c.servers[1], "after the failover")
	c.shutDown(p, time.Second)
	c.rest()
	c.crash(p, false, time.Second)
	c.net.heal()
	c.pass(time.Minute)
	require.True(t, w.acked && p.keeps(w))
	require.Contains(t, c.faults(), "not_healed s1")
}
