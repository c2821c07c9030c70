package integration

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestManyStartAtOnce starts ten monitors at the same instant, many times over.
// It is not parallel: it keeps two cores busy, and the monitors of other tests would time out.
func TestManyStartAtOnce(t *testing.T) {
	suite.Extended(t) // slow
	for _, n := range []int{3, 5} {
		t.Run(fmt.Sprintf("%d servers", n), func(t *testing.T) {
			c := testdb.NewCluster(t, n, testdb.ClusterOptions{})
			runs := 10
			if os.Getenv("LOCKSTEP_LONG") == "1" {
				runs = 50
			}
			var total, longest time.Duration
			for i := range runs {
				var took time.Duration
				ok := t.Run(fmt.Sprint(i+1), func(t *testing.T) { took = tenAtOnce(t, c) })
				if !ok {
					return
				}
				total, longest = total+took, max(longest, took)
				noLocks(t, time.Second, c.Servers...)
			}
			t.Logf("a majority after %v on average, %v at most", (total / time.Duration(runs)).Round(time.Millisecond), longest.Round(time.Millisecond))
		})
	}
}

// tenAtOnce returns how long it took until one of ten had the majority.
func tenAtOnce(t *testing.T, c *testdb.Cluster) time.Duration {
	t.Helper()
	// Nothing here waits for the timeout, and a lease must outlast the start of fifty sessions.
	const interval, timeout = 500 * time.Millisecond, 20 * time.Second
	configs := make([]monitor.Config, 10)
	for i := range configs {
		configs[i] = configOf(c, named(fmt.Sprintf("m%d", i+1)), func(cfg *monitor.Config) { cfg.Interval, cfg.Timeout = interval, timeout })
	}
	began := time.Now()
	var all []running
	for _, cfg := range configs {
		all = append(all, start(t, cfg))
	}
	leaders := func() []string {
		var names []string
		for _, m := range all {
			if v := m.View(); v.Monitor.Primary {
				names = append(names, v.Monitor.Name)
			}
		}
		return names
	}
	var first []string
	for len(first) == 0 {
		require.Less(t, time.Since(began), time.Minute, "nobody has the majority")
		time.Sleep(2 * time.Millisecond)
		first = leaders()
	}
	took := time.Since(began)
	require.Len(t, first, 1)
	// It stays the only one, and all come to follow it.
	for _, m := range all {
		until(t, m, 10*interval, "s1 is offered", func(v monitor.View) bool {
			require.Equal(t, first, leaders())
			return offers("s1")(v)
		})
	}
	held := 0
	for _, s := range c.Servers {
		if holder(t, s, locks.DefaultServerLock) != "" {
			held++
		}
	}
	require.Greater(t, held, len(c.Servers)/2)
	return took
}

// TestManyEvents moves the primary of servers with so many scheduled events that to alter them takes longer
// than a lease lasts: neither operation nor primary is lost meanwhile.
func TestManyEvents(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		t.Run(flavor, func(t *testing.T) {
			t.Parallel()
			var c *testdb.Cluster
			n := 600
			if flavor == "MySQL" {
				c, n = mysqlCluster(t, 3), 150
			} else {
				c = operated(t, 3, nil)
			}
			create := make([]string, n)
			for i := range create {
				create[i] = fmt.Sprintf("CREATE EVENT app.e%04d ON SCHEDULE EVERY 1 DAY DO SELECT 1", i)
			}
			c.Primary().MustExec(t, create...)
			require.NoError(t, c.WaitSync(t.Context()))
			m := leader(t, configOf(c, operating, slower, policy(trusted)))
			rec := endOf(t, m, accepted(t, m, to("s2")).ID, 3*time.Minute)
			require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
			unwarned(t, rec)
			t.Logf("%d events: the primary moved after %v, and all was done after %v", n, rec.TurnedAt.Sub(rec.StartedAt), rec.EndedAt.Sub(rec.StartedAt))
			for i, want := range []string{"0", fmt.Sprint(n), "0"} {
				require.Equal(t, want, c.Servers[i].MustQuery(t, "SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS='ENABLED'"))
			}
		})
	}
}
