package integration

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// loseRelayLog restarts a replica without its relay log files.
func loseRelayLog(t *testing.T, s *testdb.Server) {
	t.Helper()
	pattern := s.MustQuery(t, "SELECT @@relay_log_basename") + ".0*"
	require.NoError(t, s.Stop(t.Context()))
	files, err := filepath.Glob(pattern)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		require.NoError(t, os.Remove(file))
	}
	require.NoError(t, s.Restart(t.Context()))
}

func TestUnopenedRelayLogWithdrawsReady(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		m := start(t, configOf(c, operating))
		until(t, m, time.Minute, "it is ready", readyToFailOver)
		s3 := c.Servers[2]
		s3.MustExec(t, "STOP REPLICA SQL_THREAD")
		c.Primary().MustExec(t, "INSERT INTO app.t VALUES (2,2)")

		loseRelayLog(t, s3)
		v := until(t, m, time.Minute, "the remedy is given", hasRemedy("not_replicating", "s3", "run RESET REPLICA there"))
		require.False(t, v.Readiness.Ready)
		require.Contains(t, v.Readiness.Blockers[0].Text, "because s3 cannot open its relay log")

		s3.MustExec(t, "RESET REPLICA")
		until(t, m, time.Minute, "s3 is back", allOf(replicates("s3", "s1"), readyToFailOver, noFaults))
		inSync(t, c, "s1")
		require.Equal(t, "2", s3.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	})
}

// The monitor that fails over has never seen a rejoin fail.
func TestUnopenedRelayLogLetsAFailoverGoAsynchronous(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		s2, s3 := c.Servers[1], c.Servers[2]
		loseRelayLog(t, s3)
		async := policy(func(p *operation.Policy) { p.NoAcknowledger = operation.NoAcknowledgerAsync })
		m := start(t, configOf(c, operating, async, noRejoin))
		until(t, m, time.Minute, "it is ready", readyToFailOver)
		c.Primary().MustExec(t, "INSERT INTO app.t VALUES (2,2)")

		require.NoError(t, c.Servers[0].Kill())
		suspended := hasFault("semi_sync_suspended", "s2")
		until(t, m, time.Minute, "s2 is promoted without semi-sync", allOf(offers("s2"), suspended))
		s2.MustExec(t, "INSERT INTO app.t VALUES (3,3)")

		until(t, m, time.Minute, "the failover ends", func(v monitor.View) bool { return v.Operations.Running == nil })
		s3.MustExec(t, "RESET REPLICA")
		m.stop()
		m = start(t, configOf(c, operating, async))
		until(t, m, time.Minute, "s3 acknowledges", func(v monitor.View) bool {
			return replicates("s3", "s2")(v) && v.Readiness.Loss == "none"
		})
		untilServers(t, m, time.Minute, "s3 has every row", func(t testing.TB) bool {
			return s3.MustQuery(t, "SELECT COUNT(*) FROM app.t") == "3"
		})
	})
}
