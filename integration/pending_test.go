package integration

import (
	"testing"
	"time"

	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestFailoverEndsPendingStatements(t *testing.T) {
	t.Parallel()
	endPendingStatements(t, semiSync(t, 3))
}

func TestMySQLFailoverEndsPendingStatements(t *testing.T) {
	t.Parallel()
	endPendingStatements(t, mysqlClusterWith(t, 3, "--performance-schema=ON"))
}

// endPendingStatements has a backup hold up the batch of an earlier monitor, which would later reconnect s3 to the old primary.
func endPendingStatements(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	ctx, s3 := t.Context(), c.Servers[2]
	m := leader(t, configOf(c, operating, slower))
	backup := mustConnect(t, s3, testdb.RootUser)
	_, err := backup.conn.ExecContext(ctx, readLock)
	require.NoError(t, err)
	c.Primary().MustExec(t, "CREATE TABLE app.blocked (id INT PRIMARY KEY)")
	running := func(condition string) {
		t.Helper()
		require.Eventually(t, func() bool {
			return s3.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE "+condition) != "0"
		}, time.Minute, 20*time.Millisecond, condition)
	}
	running("USER='system user' AND STATE LIKE 'Waiting for%lock'")

	earlier, err := sqlx.Open("mysql", s3.DSN(testdb.MonitorUser)+"&multiStatements=true")
	require.NoError(t, err)
	t.Cleanup(func() { _ = earlier.Close() })
	ended := make(chan error, 1)
	go func() {
		_, err := earlier.ExecContext(ctx, "STOP REPLICA;START REPLICA")
		ended <- err
	}()
	running("INFO LIKE 'STOP REPLICA%'")

	require.NoError(t, c.Primary().Kill())
	until(t, m, 20*time.Second, "s2 is the primary", offers("s2"))
	_, _ = backup.conn.ExecContext(ctx, "UNLOCK TABLES") // it may have been killed
	require.Error(t, <-ended, "the rest of the batch must not run")
	until(t, m, 20*time.Second, "s3 follows", replicates("s3", "s2"))
}
