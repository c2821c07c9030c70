package live

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// switchTo asks for a switchover until it has been done.
func (c *cluster) switchTo(server string) {
	c.t.Helper()
	for c.together() != server {
		if m := c.leader(); m != nil {
			reply, err := m.Command(c.t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: server})
			c.t.Logf("switchover to %s: %+v, %v", server, reply, err)
		}
	}
}

// written waits until another write of the application was acknowledged.
func (c *cluster) written() {
	c.t.Helper()
	before, _ := c.Lacks(0)
	c.until("the application can write", func() bool {
		n, _ := c.Lacks(0)
		return n > before
	})
}

// nothingLost waits until every server has what was acknowledged to the application.
func (c *cluster) nothingLost() {
	c.t.Helper()
	for i := range c.Servers {
		c.until("a server has all that was acknowledged", func() bool {
			_, lacking := c.Lacks(i)
			return lacking == 0
		})
	}
}

// TestSwitchoverFailoverAndRejoin has s2 made the primary, killed, and started again.
func TestSwitchoverFailoverAndRejoin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	require.Equal(t, "s1", c.together())
	stop := c.write(c.monitors[1])
	c.switchTo("s2")

	c.Crash(1)
	c.away = "s2"
	c.together()
	c.written()
	require.NoError(t, c.Boot(1))
	c.away = ""
	c.together()
	c.written()
	stop()
	c.nothingLost()
}
