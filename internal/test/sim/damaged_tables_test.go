package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestServerWithDamagedTableIsNotPromoted(t *testing.T) {
	t.Parallel()
	const crashed, locked = sqlcode.HACrashedOnRepair, sqlcode.LockWaitTimeout
	for name, tc := range map[string]struct {
		warnings  [3]int
		takeover  bool
		successor string
	}{
		"damaged":                           {[3]int{0, crashed, 0}, false, "s3"},
		"damaged, and the monitor dies too": {[3]int{0, crashed, 0}, true, "s3"},
		"locked":                            {[3]int{0, locked, 0}, false, "s2"},
		"everywhere":                        {[3]int{crashed, crashed, crashed}, false, "s2"},
		"everywhere, and the monitor dies":  {[3]int{crashed, crashed, crashed}, true, "s2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := scripted(t, func(o *Options) { o.WriteEvery = time.Hour })
			for i, s := range c.servers {
				s.tableWarning = tc.warnings[i]
			}
			c.replaceMonitors()
			c.rest()
			if tc.takeover {
				c.killForGood(c.leader())
			}
			c.crash(c.servers[0], false, time.Hour)
			c.rest()
			require.Equal(t, tc.successor, c.primary().name)
		})
	}
}

func TestDamageIsFoundAfterARestartOrSwitchoverUntilItIsRepaired(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.WriteEvery = time.Hour })
	c.servers[0].tableWarning, c.servers[2].tableWarning = sqlcode.HACrashedOnRepair, sqlcode.HACrashedOnRepair
	c.mustAccept(t, monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
	c.rest()
	c.crash(c.servers[2], false, 5*time.Second)
	c.pass(time.Minute)
	require.Subset(t, c.faults(), []string{"damaged_table s1", "damaged_table s3"})
	c.servers[0].tableWarning, c.servers[2].tableWarning = 0, sqlcode.LockWaitTimeout
	c.pass(15 * time.Second)
	require.NotContains(t, c.faults(), "damaged_table s1")
	require.Contains(t, c.faults(), "damaged_table s3", "its repair has not ended")
	c.mustAccept(t, monitor.Command{Action: monitor.ActSwitchover, Server: "s1"})
}

func TestDamagedFormerPrimaryRejoinsAfterTheRepairOrToAcknowledge(t *testing.T) {
	t.Parallel()
	for _, repaired := range []bool{true, false} {
		c := installedCluster(t, "MariaDB")
		old := c.servers[0]
		c.crash(old, false, time.Hour)
		c.rest()
		old.tableWarning = sqlcode.HACrashedOnRepair
		old.boot()
		c.rest()
		require.False(t, old.follows(c.servers[1]))
		if repaired {
			old.tableWarning = 0
		} else {
			c.crash(c.servers[2], false, time.Hour)
		}
		c.pass(time.Minute)
		require.True(t, old.follows(c.servers[1]), "repaired: %v", repaired)
	}
}
