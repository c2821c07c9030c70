package main

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

type countedConn struct {
	net.Conn
	requests *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.requests.Add(1)
	return c.Conn.Write(p)
}

// countedReader returns a reader, and the number of requests that it has sent.
func countedReader(t *testing.T, s *testdb.Server) (*commitReader, *atomic.Int64) {
	cfg, err := mysql.ParseDSN(s.DSN("root"))
	require.NoError(t, err)
	requests := new(atomic.Int64)
	cfg.MultiStatements = true
	cfg.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return countedConn{conn, requests}, err
	}
	connector, err := mysql.NewConnector(cfg)
	require.NoError(t, err)
	r := &commitReader{DB: sql.OpenDB(connector)}
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r, requests
}

func TestCommitCheckTakesOneRoundTrip(t *testing.T)        { testCommitCheck(t, "") }
func TestCommitCheckTakesOneRoundTripOnMySQL(t *testing.T) { testCommitCheck(t, testdb.MySQL) }

func testCommitCheck(t *testing.T, version string) {
	t.Parallel()
	options := testdb.Options{Version: version, ExtraArgs: testdb.SemiSyncArgs(version)}
	s := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: options}).Primary()
	reader, requests := countedReader(t, s)
	check := func(lossless bool) {
		for range 2 { // the first finds out which statement the server needs
			requests.Store(0)
			c, err := reader.Read(t.Context())
			require.NoError(t, err)
			require.Equal(t, lossless, c.Lossless)
		}
		require.EqualValues(t, 1, requests.Load())
	}
	check(false)
	if s.MySQL() {
		s.MustExec(t, "UNINSTALL PLUGIN rpl_semi_sync_source")
		check(false)
		s.MustExec(t, "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'", "SET GLOBAL rpl_semi_sync_source_enabled=ON")
	} else {
		s.MustExec(t, "SET GLOBAL rpl_semi_sync_master_enabled=ON")
	}
	check(true)

	limits, err := readLimits(t.Context(), reader.DB)
	require.NoError(t, err)
	require.Equal(t, s.MustQuery(t, "SELECT @@max_connections"), fmt.Sprint(limits.MaxConnections))
	require.False(t, limits.Full)
}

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
