package live

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
)

// faults are what is hard to get from a real server. Each happens in a cluster whose
// primary is s1 and to which an application writes.
var faults = []struct {
	name string
	run  func(c *cluster)
	// primary is which server it must be afterwards, "" for any.
	primary string
}{
	{"too many connections", func(c *cluster) {
		s := c.Servers[0]
		s.SetMaxConnections(1)
		s.Kill(s.Owner(locks.DefaultServerLock))
		c.until("the fault is named", func() bool {
			return slices.ContainsFunc(c.monitors[0].View().Faults, func(f monitor.FaultView) bool { return f.Code == "too_many_connections" })
		})
		s.SetMaxConnections(0)
	}, "s1"},
	{"the answer to a probe ends in the middle", func(c *cluster) {
		c.hang(0, "SHOW ALL SLAVES STATUS")
	}, "s1"},
	{"the answer to a promotion ends in the middle", func(c *cluster) {
		c.Servers[1].Hang("SET GLOBAL read_only=0")
		c.switchTo("s2")
	}, "s2"},
	{"a replica is started again", func(c *cluster) {
		c.Crash(1)
		require.NoError(c.t, c.Boot(1))
	}, "s1"},
	{"the primary is started again", func(c *cluster) {
		c.Crash(0)
		require.NoError(c.t, c.Boot(0))
	}, ""},
	{"the primary stands still and goes on when another is the primary", func(c *cluster) {
		c.Freeze(0)
		c.away = "s1"
		c.together()
		c.written()
		thawed := time.Now()
		c.Thaw(0)
		c.until("it has answered", func() bool {
			return c.monitors[0].View().Servers[0].ProbeAgeMS < time.Since(thawed).Milliseconds()
		})
		// A write that it has begun by now waits for an acknowledgement that cannot come,
		// and read_only waits for that: a person has to kill it.
		c.Crash(0)
		require.NoError(c.t, c.Boot(0))
		c.away = ""
	}, ""},
	{"a promotion fails after the server was made writable", func(c *cluster) {
		c.Servers[1].Fail("RESET SLAVE", 1198)
		c.switchTo("s2")
	}, "s2"},
	{"a former primary does not accept its new one", func(c *cluster) {
		c.Servers[0].Fail("CHANGE MASTER", 1201)
		c.switchTo("s2")
	}, "s2"},
}

// hang has a server send half of an answer, and waits until the monitor has another connection.
func (c *cluster) hang(server int, statement string) {
	s := c.Servers[server]
	before := s.Owner(locks.DefaultServerLock)
	s.Hang(statement)
	c.until("the server lock is another connection's", func() bool {
		id := s.Owner(locks.DefaultServerLock)
		return id != 0 && id != before
	})
}

func TestFaults(t *testing.T) {
	t.Parallel()
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1)
			stop := c.write(c.monitors[0])
			c.written()
			f.run(c)
			primary := c.together()
			if f.primary != "" {
				require.Equal(t, f.primary, primary)
			}
			c.until("every server lock is held", func() bool { return c.monitors[0].View().Monitor.Majority.Held == len(c.Servers) })
			c.written()
			stop()
			c.nothingLost()
		})
	}
}
