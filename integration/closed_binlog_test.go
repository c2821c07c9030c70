package integration

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestClosedBinaryLog has the primary fail to rotate its binary log, and follows the remedy that keeps its rows.
func TestClosedBinaryLog(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for name, cluster := range map[string]func(*testing.T) *testdb.Cluster{
		"MariaDB": func(t *testing.T) *testdb.Cluster { return prepared(t, 3) },
		"MySQL": func(t *testing.T) *testdb.Cluster {
			return preparedWith(t, 3, testdb.Options{Version: testdb.MySQL, ExtraArgs: []string{"--binlog-error-action=IGNORE_ERROR"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			closedBinaryLog(t, cluster(t))
		})
	}
}

func closedBinaryLog(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	p := c.Primary()
	if p.Backend() != testdb.BackendProcess {
		t.Skip("the test needs the server's data directory")
	}
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, slower))
	if p.MySQL() {
		until(t, m, 20*time.Second, "the setting is named", func(v monitor.View) bool {
			return slices.ContainsFunc(v.Notes, func(note string) bool { return contains(note, "IGNORE_ERROR on s1, s2, s3") })
		})
	}

	obstacle := p.MustQuery(t, "SELECT @@log_bin_basename") + ".~rec~" // every rotation creates this file
	require.NoError(t, os.Mkdir(obstacle, 0o700))
	require.Error(t, p.Exec(t.Context(), "FLUSH LOCAL BINARY LOGS"))
	require.NoError(t, os.Remove(obstacle))
	v := until(t, m, 20*time.Second, "writes are stopped", hasFault("read_only_primary", "s1"))
	require.True(t, hasFault("binlog_closed", "s1")(v))
	require.Nil(suite.Safety(t), v.Primary)
	require.False(t, v.Readiness.Ready)
	refusedAsReadOnly(t, p, "INSERT INTO app.t VALUES (1)")

	require.NoError(t, p.Kill())
	until(suite.Safety(t), m, 30*time.Second, "the failover is refused", pendingFor("s2 may lack rows"))
	require.NoError(t, p.Restart(t.Context(), "--read-only=1"))
	until(suite.Safety(t), m, 30*time.Second, "it stays read-only", func(v monitor.View) bool {
		return hasFault("read_only_primary", "s1")(v) && !hasFault("binlog_closed", "s1")(v)
	})

	p.MustExec(t, "SET GLOBAL read_only=0")
	until(t, m, 30*time.Second, "it is the primary", offers("s1"))
	for _, replica := range []string{"s2", "s3"} {
		until(t, m, 30*time.Second, "the replica is named", hasFault("unlogged_rows", replica))
		reply := accepted(t, m, monitor.Command{Action: monitor.ActRejoin, Server: replica, Force: true})
		ended(t, m, reply.ID, time.Minute)
		until(t, m, 30*time.Second, "the operator has vouched for it", func(v monitor.View) bool { return !hasFault("unlogged_rows", replica)(v) })
	}
}
