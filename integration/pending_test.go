package integration

import (
	"testing"
	"time"

	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestFailoverEndsPendingStatements(t *testing.T) {
	t.Parallel()
	endPendingStatements(t, prepared(t, 3))
}

func TestMySQLFailoverEndsPendingStatements(t *testing.T) {
	t.Parallel()
	endPendingStatements(t, preparedMySQL(t, 3))
}

// holdUp has a backup on s3 hold up the batch of an earlier monitor, which would later reconnect s3 to the old primary.
// It returns the backup's connection and the batch's result.
func holdUp(t *testing.T, c *testdb.Cluster, batch string) (*client, <-chan error) {
	t.Helper()
	ctx, s3 := t.Context(), c.Servers[2]
	backup := mustConnect(t, s3, testdb.RootUser)
	_, err := backup.conn.ExecContext(ctx, readLock)
	require.NoError(t, err)
	c.Primary().MustExec(t, "CREATE TABLE app.blocked (id INT PRIMARY KEY)")
	running := func(condition string) {
		t.Helper()
		suite.Eventually(t, func(t testing.TB) bool {
			return s3.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE "+condition) != "0"
		}, time.Minute, 20*time.Millisecond, condition)
	}
	running("USER='system user' AND STATE LIKE 'Waiting for%lock'")

	earlier, err := sqlx.Open("mysql", s3.DSN(testdb.MonitorUser)+"&multiStatements=true")
	require.NoError(t, err)
	t.Cleanup(func() { _ = earlier.Close() })
	ended := make(chan error, 1)
	go func() {
		_, err := earlier.ExecContext(ctx, batch)
		ended <- err
	}()
	running("INFO='STOP REPLICA'")
	return backup, ended
}

func endPendingStatements(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	m := leader(t, configOf(c, slower))
	backup, ended := holdUp(t, c, "STOP REPLICA;START REPLICA")

	require.NoError(t, c.Primary().Kill())
	until(t, m, 20*time.Second, "s2 is the primary", offers("s2"))
	_, _ = backup.conn.ExecContext(t.Context(), "UNLOCK TABLES") // it may have been killed
	require.Error(suite.Safety(t), <-ended, "the rest of the batch must not run")
	until(t, m, 20*time.Second, "s3 follows", replicates("s3", "s2"))
}

func TestFailoverLeavesAKilledStop(t *testing.T) {
	t.Parallel()
	leaveKilledStop(t, prepared(t, 4))
}

func TestMySQLFailoverLeavesAKilledStop(t *testing.T) {
	t.Parallel()
	leaveKilledStop(t, preparedMySQL(t, 4))
}

// leaveKilledStop replaces a frozen primary although the backup may not be killed. Once the batch is killed, s3 stays stopped.
// Without s4 to acknowledge, the failover would wait for s3.
func leaveKilledStop(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	m := leader(t, configOf(c, noRevocation, noRejoin, slower, func(cfg *monitor.Config) {
		cfg.Policy.KeepConnections = []string{testdb.RootUser}
	}))
	backup, ended := holdUp(t, c, "STOP REPLICA IO_THREAD;STOP REPLICA;START REPLICA")

	require.NoError(t, c.Primary().Freeze())
	until(t, m, 30*time.Second, "s2 is the primary", offers("s2"))
	m.stop()
	_, err := backup.conn.ExecContext(t.Context(), "UNLOCK TABLES")
	require.NoError(t, err)
	require.Error(suite.Safety(t), <-ended)
	s3 := c.Servers[2]
	suite.Eventually(t, func(t testing.TB) bool {
		return s3.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO REGEXP '^(STOP|CHANGE|START) '") == "0"
	}, time.Minute, 20*time.Millisecond)
	channel, err := s3.ReplicaStatus(t.Context())
	require.NoError(t, err)
	if channel["Master_Host"]+":"+channel["Master_Port"] != c.Servers[1].Addr() {
		require.Equal(suite.Safety(t), "No", channel["Slave_IO_Running"], "s3 must not reconnect to the old primary")
	}
}

// TestMySQLReplicaBehindAKilledStopIsFreed needs the acknowledgements of the replica on which the killed STOP stays.
func TestMySQLReplicaBehindAKilledStopIsFreed(t *testing.T) {
	t.Parallel()
	c := preparedMySQL(t, 3)
	m := leader(t, configOf(c, noRevocation, slower, noRejoin))
	holdUp(t, c, "STOP REPLICA IO_THREAD;STOP REPLICA;START REPLICA")

	require.NoError(t, c.Primary().Freeze())
	until(t, m, 30*time.Second, "s2 is the primary", offers("s2"))
	c.Servers[1].MustExec(t, "INSERT INTO app.blocked VALUES (1)")
	until(t, m, 20*time.Second, "s3 follows", replicates("s3", "s2"))
}
