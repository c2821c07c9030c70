package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestTransactionsLeftOnTheFormerPrimary: a pool keeps connections open whose transactions have changed
// or locked rows. The former primary does not wait for them when it replicates.
func TestTransactionsLeftOnTheFormerPrimary(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		name   string
		mysql  bool
		frozen bool
	}{{"switchover", false, false}, {"failover", false, true}, {"switchover, MySQL", true, false}, {"failover, MySQL", true, true}} {
		t.Run(x.name, func(t *testing.T) {
			var c *testdb.Cluster
			change := func(*monitor.Config) {}
			if x.mysql {
				c, change = preparedMySQL(t, 3), slower
			} else {
				c = prepared(t, 3)
			}
			s1 := c.Primary()
			s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, n INT)", "INSERT INTO app.t VALUES (1,0),(2,0)")
			require.NoError(t, c.WaitSync(t.Context()))
			m := leader(t, configOf(c, change))
			mustConnect(t, s1, testdb.AppUser).run("BEGIN", "SELECT * FROM app.t WHERE id=1 FOR UPDATE")
			mustConnect(t, s1, testdb.AppUser).run("BEGIN", "UPDATE app.t SET n=1 WHERE id=2")
			if x.frozen {
				require.NoError(t, s1.Freeze())
				until(t, m, 30*time.Second, "another primary", otherThan("s1"))
				require.NoError(t, s1.Thaw())
			} else {
				accepted(t, m, to("s2"))
			}
			next := until(t, m, 20*time.Second, "another primary", otherThan("s1")).Primary.Name
			byName(t, c, next).MustExec(t, "UPDATE app.t SET n=10")
			until(t, m, 30*time.Second, "s1 follows", replicates("s1", next))
			suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
				return s1.MustQuery(t, "SELECT SUM(n) FROM app.t") == "20"
			}, time.Minute, 20*time.Millisecond)
		})
	}
}
