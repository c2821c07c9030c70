package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestNobodyAcknowledges has somebody throw away the binary logs of the primary: its
// replicas stay connected, receive nothing, and every commit waits for them. It is named;
// with the write probe the primary is replaced too (TestStalledWrites).
func TestNobodyAcknowledges(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c, noWriteProbe))
	w := writing(t, c, m)
	require.NoError(t, w.WaitAcked(t.Context(), 100))
	until(t, m, 10*time.Second, "it is asked", func(monitor.View) bool { return w.Snapshot().Acked > 2000 })
	require.False(t, hasFault("commits_wait", "s1")(m.View()))
	resetBinaryLog(t, c, m)
	v := until(t, m, 20*time.Second, "it is named", allOf(hasFault("commits_wait", "s1"), replicates("s2", "s1")))
	require.Contains(t, faultText(v, "commits_wait"), "though semi-sync replicas are connected to it")
	require.NoError(t, c.Servers[0].Kill())
	v = until(t, m, 10*time.Second, "a replica takes its place", otherThan("s1"))
	require.False(t, hasFault("commits_wait", "s1")(v))
	w.Stop()
	nothingLost(t, w, byName(t, c, v.Primary.Name))
}

// resetBinaryLog leaves the replicas of s1 connected, and waiting for a position that its new log has yet to reach.
func resetBinaryLog(t *testing.T, c *testdb.Cluster, m running) {
	t.Helper()
	// An acknowledgement that arrives after the reset would confirm every commit up to its old position.
	betweenWrites(t, c.Servers[0], func() {
		require.NoError(t, c.WaitSync(t.Context()))
		for _, replica := range c.Servers[1:] {
			untilServers(t, m, time.Second, "the last acknowledgement is sent", func(t testing.TB) bool {
				return replica.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='Waiting for master to send event'") == "1"
			})
		}
		c.Servers[0].MustExec(t, "RESET MASTER")
	})
}

// mysqlNobodyAcknowledges has commits wait for more replicas than there are.
func mysqlNobodyAcknowledges(t *testing.T, c *testdb.Cluster) {
	m := leader(t, configOf(c, noWriteProbe, slower))
	w := writing(t, c, m)
	require.NoError(t, w.WaitAcked(t.Context(), 100))
	c.Servers[0].MustExec(t, "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count=5")
	until(t, m, 20*time.Second, "it is named", hasFault("commits_wait", "s1"))
	c.Servers[0].MustExec(t, "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count=1")
	until(t, m, 20*time.Second, "it is over", func(v monitor.View) bool { return len(v.Faults) == 0 })
}

// TestMySQLRejoinWhileCommitsWait has a replica joined that has what the primary has yet to commit: it had
// received that and not acknowledged it.
//
// Unprepared: a pair whose semi-sync was set up by hand.
func TestMySQLRejoinWhileCommitsWait(t *testing.T) {
	t.Parallel()
	needMySQL(t)
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: testdb.Options{Version: testdb.MySQL, Operate: true, ExtraArgs: testdb.SemiSyncArgs(testdb.MySQL)}})
	p, r := c.Servers[0], c.Servers[1]
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, operating, slower))
	r.MustExec(t, "STOP REPLICA", "SET GLOBAL rpl_semi_sync_replica_enabled=0", "START REPLICA")
	p.MustExec(t, "SET GLOBAL rpl_semi_sync_source_enabled=1")
	writer := mustConnect(t, p, testdb.AppUser)
	written := make(chan error, 1)
	go func() {
		_, err := writer.conn.ExecContext(t.Context(), "INSERT INTO app.t VALUES (1)")
		written <- err
	}()
	suite.Eventually(t, func(t testing.TB) bool {
		return r.MustQuery(t, "SELECT COUNT(*) FROM app.t") == "1"
	}, time.Minute, 10*time.Millisecond)
	require.Equal(suite.Safety(t), "0", p.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	duringMaintenance(t, m, c, "s2", "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL rpl_semi_sync_replica_enabled=1")
	until(t, m, 20*time.Second, "it is joined", replicates("s2", "s1"))
	p.MustExec(t, "INSERT INTO app.t VALUES (2)") // what the replica has is not sent again, and so not acknowledged
	require.NoError(t, <-written)
}

// TestWriteProbesDoNotPileUp keeps a primary whose commits hang although it counts a replica. A probe that waits for
// its binary log holds a connection until they end, and the later probes wait for it.
func TestWriteProbesDoNotPileUp(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	p := c.Primary()
	m := leader(t, configOf(c, byHand))
	w := writing(t, c, m)
	require.NoError(t, w.WaitAcked(t.Context(), 500))
	resetBinaryLog(t, c, m)
	until(t, m, 20*time.Second, "it does not write", func(v monitor.View) bool { return v.Operations.Failed })
	never(t, m, 8*m.Timing().Timeout, "it writes again", func(v monitor.View) bool { return !v.Operations.Failed })
	hung := p.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO='SHOW MASTER STATUS'")
	require.Contains(t, []string{"1", "2"}, hung, "the check of the settings can add one")
	require.NoError(t, p.Kill())
}
