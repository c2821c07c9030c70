package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// Unprepared: Lockstep's tables must not exist yet.
func TestWatchOnlyMonitorReadsTheState(t *testing.T) {
	t.Parallel()
	c := semiSync(t, 2)
	c.Primary().MustExec(t, slices.Concat(printedGrants(t, "denied", "look"), printedGrants(t, "reader", "look"),
		[]string{"GRANT SELECT ON lockstep.* TO reader"})...)
	require.NoError(t, c.WaitSync(t.Context()))
	watch := func(user string) running {
		return start(t, configOf(c, slower, named(user), func(cfg *monitor.Config) {
			cfg.Passive, cfg.User, cfg.Password, cfg.TrustedLockUsers = true, user, "look", []string{testdb.MonitorUser}
		}))
	}
	unreadable := hasFault("state_not_kept", "")

	// Neither a missing table nor a missing privilege matters while nobody could write the table.
	denied, early := watch("denied"), watch("reader")
	for _, m := range []running{denied, early} {
		v := until(t, m, 10*time.Second, "has finished its checks", func(v monitor.View) bool { return v.Tick > 2 && !v.Asking() })
		require.False(t, unreadable(v))
	}

	m := patient(t, configOf(c, operating, slower))
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s2", Value: "on"})
	v := until(t, watch("reader"), 10*time.Second, "shows the maintenance", func(v monitor.View) bool {
		return slices.Contains(v.Servers[1].State, "Maintenance")
	})
	require.False(t, unreadable(v))
	v = until(t, denied, 10*time.Second, "reports what it misses", func(v monitor.View) bool { return unreadable(v) && v.Primary != nil })
	require.Equal(suite.Safety(t), "s1", v.Primary.Name)
}
