package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// MariaDB reports success to a whole commit group if its leader is killed. The clients use TLS, and a secondary monitor.
func TestWritePortHidesKilledWaits(t *testing.T) {
	t.Parallel()
	cert, key := testcert.Write(t, t.TempDir(), 1)
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: testdb.Options{
		ExtraArgs: append(testdb.SemiSyncArgs(), "--ssl-cert="+cert, "--ssl-key="+key),
	}})
	primary, replica := c.Primary(), c.Servers[1]
	if primary.MySQL() {
		t.Skip("a KILL does not end the wait on MySQL")
	}
	require.NoError(t, c.EnableSemiSync(t.Context()))
	primary.MustExec(t, "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY)")
	require.Equal(suite.Safety(t), "1", asker(t, startPorts(t, c, "").write)("@@server_id"))
	d := startPorts(t, c, "")
	require.Equal(suite.Safety(t), "1", asker(t, d.write)("@@server_id"))
	require.NoError(t, d.reload(`hold_timeout = "3s"`))
	encrypted := func(cfg *mysql.Config) error { cfg.TLSConfig = "skip-verify"; return nil }

	const members = 3
	primary.MustExec(t, fmt.Sprint("SET GLOBAL binlog_commit_wait_usec=60000000, binlog_commit_wait_count=", members))
	killLeader := func(kill string) <-chan error {
		replica.MustExec(t, "STOP SLAVE IO_THREAD")
		results := make(chan error, members)
		for range members {
			conn, err := connectTo(t, d.write, encrypted)
			require.NoError(t, err)
			go func() {
				defer conn.Close()
				_, err := conn.ExecContext(t.Context(), "INSERT INTO app.t VALUES ()")
				results <- err
			}()
		}
		const leader = "SELECT COALESCE(MAX(id), 0) FROM information_schema.PROCESSLIST WHERE state LIKE '%semi-sync ACK%'"
		suite.Eventually(t, func(t testing.TB) bool { return primary.MustQuery(t, leader) != "0" }, time.Minute, 10*time.Millisecond)
		require.Equal(t, "0", asker(t, d.write, encrypted)("SLEEP(0.3)"), "a slow query passes while commits merely wait")
		primary.MustExec(t, kill+" "+primary.MustQuery(t, leader))
		return results
	}

	results := killLeader("KILL CONNECTION")
	for range members {
		require.ErrorIs(suite.Safety(t), <-results, mysql.ErrInvalidConn)
	}
	require.Equal(suite.Safety(t), "3", primary.MustQuery(t, "SELECT COUNT(*) FROM app.t"), "the server has committed them")
	require.NoError(t, d.reload(`hold_timeout = "1m"`))
	replica.MustExec(t, "START SLAVE IO_THREAD")
	require.Equal(t, "0", asker(t, d.write, encrypted)("SLEEP(0.3)"), "the port recovers")

	results = killLeader("KILL QUERY")
	suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
		return primary.MustQuery(t, "SELECT COUNT(*) FROM app.t") == "6"
	}, time.Minute, 10*time.Millisecond)
	require.Never(suite.Safety(t), func() bool { return len(results) > 0 }, 500*time.Millisecond, 10*time.Millisecond)
	replica.MustExec(t, "START SLAVE IO_THREAD")
	for range members {
		require.NoError(t, <-results)
	}
}
