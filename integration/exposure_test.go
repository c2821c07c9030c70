package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func TestCommitsWithoutSemiSyncCountUntilAReplicaHasThem(t *testing.T) {
	t.Parallel()
	for flavor, o := range map[string]testdb.Options{"MariaDB": {}, "MySQL": {Version: testdb.MySQL}} {
		t.Run(flavor, func(t *testing.T) {
			t.Parallel()
			c := preparedWith(t, 3, o)
			p, enabled := c.Primary(), "SET GLOBAL rpl_semi_sync_master_enabled="
			if p.MySQL() {
				enabled = "SET GLOBAL rpl_semi_sync_source_enabled="
			}
			replicas := func(sql string) {
				for _, s := range c.Servers[1:] {
					s.MustExec(t, sql)
				}
			}
			lossless := func(v monitor.View) bool { return v.Readiness.Loss == readiness.LossNone }
			exposed := func(v monitor.View) bool { return v.Readiness.Loss == readiness.LossUnreplicated }

			// No monitor sees the first period.
			replicas("STOP REPLICA")
			p.MustExec(t, enabled+"0", "CREATE TABLE app.loaded (id INT PRIMARY KEY)", enabled+"1")
			m := leader(t, configOf(c, byHand, noWriteProbe))
			ticksLater(t, m, 5, func(v monitor.View) { require.False(t, lossless(v)) })
			replicas("START REPLICA")
			until(t, m, time.Minute, "a replica has the table", lossless)

			replicas("STOP REPLICA")
			p.MustExec(t, enabled+"0", "INSERT INTO app.loaded VALUES (1)")
			until(t, m, time.Minute, "semi-sync is off", exposed)
			p.MustExec(t, enabled+"1")
			until(t, m, time.Minute, "the commit is reported", hasFault("unacknowledged_commits", "s1"))
			require.True(t, exposed(m.View()))
			replicas("START REPLICA")
			until(t, m, time.Minute, "a replica has the row", lossless)
		})
	}
}
