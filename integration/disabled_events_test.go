package integration

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// awaitEventRecord waits until every server has a record that includes the last change of an event on s1.
func awaitEventRecord(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	newest := c.Servers[0].MustQuery(t, "SELECT FLOOR(UNIX_TIMESTAMP(MAX(LAST_ALTERED))) FROM information_schema.EVENTS")
	for _, s := range c.Servers {
		serverSays(t, s, `SELECT COUNT(*) FROM lockstep.state WHERE name='disabled events' AND value LIKE '%"newest":`+newest+`%'`, "1")
	}
}

// Both events are created while the monitor runs, and replication gives them the same status.
func TestNewEventsKeepTheirStatusInAFailover(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		m := leader(t, configOf(c))
		accepted(t, m, monitor.Command{Action: monitor.ActPromotion, Server: "s2", Value: "prefer"})
		s1, s2 := c.Servers[0], c.Servers[1]
		changes := func() (sum int) {
			rows, err := s1.Root().QueryContext(t.Context(), reconcile.CountEventChanges)
			require.NoError(t, err)
			defer rows.Close()
			for rows.Next() {
				var name string
				var count int
				require.NoError(t, rows.Scan(&name, &count))
				sum += count
			}
			require.NoError(t, rows.Err())
			return sum
		}
		before := changes()
		s1.MustExec(t, "CREATE EVENT app.rests ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1", "ALTER EVENT app.rests COMMENT 'not yet'",
			"CREATE EVENT app.runs ON SCHEDULE EVERY 1 DAY DO DO 1")
		require.Equal(t, before+3, changes())
		awaitEventRecord(t, c)
		require.NoError(t, c.WaitSync(t.Context()))

		require.NoError(t, s1.Kill())
		until(t, m, time.Minute, "s2 is offered", offers("s2"))
		serverSays(t, s2, "SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS='ENABLED' AND EVENT_NAME='runs'", "1")
		require.Contains(t, s2.MustQuery(t, "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME='rests'"), "SIDE_DISABLED")
	})
}

// The names of the disabled events do not fit into the intent.
func TestManyDisabledEventsOfASwitchoverThatWasCutShort(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	const wanted, disabled = 600, 200
	var create []string
	for i := range wanted {
		create = append(create, fmt.Sprintf("CREATE EVENT app.e%03d ON SCHEDULE EVERY 1 DAY DO SELECT 1", i))
	}
	for i := range disabled { // first in the order in which events are enabled
		create = append(create, fmt.Sprintf("CREATE EVENT app.d%060d ON SCHEDULE EVERY 1 DAY DISABLE DO SELECT 1", i))
	}
	c.Primary().MustExec(t, create...)
	require.NoError(t, c.WaitSync(t.Context()))
	cfg, l := linked(t, c, "first")
	first := leader(t, cfg)
	second := start(t, configOf(c, named("second")))
	until(t, second, time.Minute, "follows", offers("s1"))
	enabled := func(t testing.TB, prefix string) string {
		return c.Servers[1].MustQuery(t,
			"SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS='ENABLED' AND EVENT_NAME LIKE '"+prefix+"%'")
	}
	accepted(t, first, to("s2"))
	suite.Eventually(t, func(t testing.TB) bool { return enabled(t, "e") != "0" }, time.Minute, time.Millisecond)
	l.set(linkDrop)
	require.NotEqual(t, strconv.Itoa(wanted), enabled(t, "e"), "it was not cut short")
	suite.Eventually(t, func(t testing.TB) bool { return enabled(t, "e") == strconv.Itoa(wanted) }, time.Minute, 50*time.Millisecond)
	require.Equal(t, "0", enabled(t, "d"))
}
