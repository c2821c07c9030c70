package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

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
