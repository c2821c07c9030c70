package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestMySQLFlushOnAReplicaIsAdopted(t *testing.T) {
	t.Parallel()
	c := mysqlCluster(t, 3)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	m := leader(t, configOf(c, operating, slower))
	until(t, m, 20*time.Second, "settles", settled)
	s3.MustExec(t, "SET GLOBAL super_read_only=0", "CREATE TABLE app.errant (id INT PRIMARY KEY)", "SET GLOBAL super_read_only=1",
		"FLUSH SLOW LOGS")
	s2.MustExec(t, "FLUSH SLOW LOGS", "FLUSH BINARY LOGS", "FLUSH PRIVILEGES")
	primaryHas := func(t testing.TB, gtids string) bool {
		return s1.MustQuery(t, "SELECT GTID_SUBSET('"+gtids+"', @@gtid_executed)") == "1"
	}
	flushes := s2.MustQuery(t, "SELECT @@server_uuid") + ":1-2"
	untilServers(t, m, 30*time.Second, "only the replica that changed data is errant", func(t testing.TB) bool {
		v := m.View()
		return primaryHas(t, flushes) && !hasFault("errant", "s2")(v) && hasFault("errant", "s3")(v)
	})
	require.False(suite.Safety(t), primaryHas(t, s3.MustQuery(t, "SELECT @@server_uuid")+":1"))
	require.Equal(t, "s3#0", s3.MustQuery(t, "SELECT value FROM lockstep.state WHERE name='stamp' AND at IS NULL"))
}

func TestMySQLPackageUpgradeIsAdoptedUnlessItRemovesAPassword(t *testing.T) {
	t.Parallel()
	const account = "'debian-sys-maint'@localhost"
	c := preparedMySQL(t, 3)
	s1 := c.Servers[0]
	upgrade := func(i int) (id string) {
		c.Servers[i].MustExec(t, "SET GLOBAL super_read_only=0", "INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'", "FLUSH BINARY LOGS",
			"ALTER USER "+account+" IDENTIFIED WITH auth_socket AS 'root'", "SET GLOBAL super_read_only=1", "FLUSH BINARY LOGS")
		return c.Servers[i].MustQuery(t, "SELECT @@server_uuid") + ":1"
	}
	adopted := func(id string) func(testing.TB) bool {
		return func(t testing.TB) bool {
			return s1.MustQuery(t, "SELECT GTID_SUBSET('"+id+"', @@gtid_executed)") == "1"
		}
	}
	s1.MustExec(t, "CREATE USER "+account)
	require.NoError(t, c.WaitSync(t.Context()))
	id := upgrade(1)
	m := leader(t, configOf(c, slower))
	untilServers(t, m, 30*time.Second, "the upgrade of s2 is adopted", adopted(id))
	m.stop()

	s1.MustExec(t, "ALTER USER "+account+" IDENTIFIED BY 'secret'")
	require.NoError(t, c.WaitSync(t.Context()))
	id = upgrade(2)
	m = leader(t, configOf(c, slower))
	until(t, m, 30*time.Second, "s3 is errant", hasFault("errant", "s3"))
	c.Servers[1].MustExec(t, "FLUSH PRIVILEGES")
	untilServers(t, m, 30*time.Second, "a later statement is adopted", adopted(c.Servers[1].MustQuery(t, "SELECT @@server_uuid")+":2"))
	require.False(suite.Safety(t), adopted(id)(t))
}

const binlogState = "SELECT @@gtid_binlog_state"

// repairable returns a MariaDB cluster with the table app.rows.
func repairable(t *testing.T) *testdb.Cluster {
	t.Helper()
	c := prepared(t, 3)
	s1 := c.Servers[0]
	if s1.MySQL() || strings.HasPrefix(s1.MustQuery(t, "SELECT VERSION()"), "10.5.") {
		t.Skip("the repair needs MariaDB 10.6")
	}
	// The high number makes the monitor move its cursors, as on a busy server.
	s1.MustExec(t, "SET STATEMENT gtid_seq_no=9000 FOR EXECUTE IMMEDIATE 'CREATE TABLE app.rows (id INT PRIMARY KEY)'")
	require.NoError(t, c.WaitSync(t.Context()))
	return c
}

func TestMariaDBFlushOnAReplicaIsAdopted(t *testing.T) {
	t.Parallel()
	c := repairable(t)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	m := leader(t, configOf(c, slower))
	until(t, m, 20*time.Second, "settles", settled)
	agrees := func(t testing.TB) bool {
		v := m.View()
		return s2.MustQuery(t, binlogState) == s1.MustQuery(t, binlogState) && replicates("s2", "s1")(v) && !hasFault("errant", "s2")(v)
	}

	s3.MustExec(t, "INSERT INTO app.rows VALUES (3)", "FLUSH LOCAL BINARY LOGS", "FLUSH PRIVILEGES")
	diverged := s3.MustQuery(t, binlogState)
	s2.MustExec(t, "FLUSH PRIVILEGES", "FLUSH LOCAL BINARY LOGS", "ANALYZE TABLE app.rows")
	untilServers(t, m, 30*time.Second, "s2 is repaired beside an idle primary", agrees)

	m.stop()
	s2.MustExec(t, "FLUSH PRIVILEGES")
	s1.MustExec(t, "INSERT INTO app.rows VALUES (1)", "INSERT INTO app.rows VALUES (2)")
	m = leader(t, configOf(c, slower))
	untilServers(t, m, 30*time.Second, "a new monitor repairs s2", agrees)

	require.Equal(suite.Safety(t), "1,2", s2.MustQuery(t, "SELECT GROUP_CONCAT(id ORDER BY id) FROM app.rows"))
	require.Equal(t, "1", s2.MustQuery(t, "SELECT @@gtid_strict_mode"))
	require.Equal(suite.Safety(t), diverged, s3.MustQuery(t, binlogState))
	until(t, m, 10*time.Second, "s3 stays errant", hasFault("errant", "s3"))
}

// TestLogOfARepairedReplicaLosesNoRow has a parallel applier read the repeated sequence numbers after a switchover.
func TestLogOfARepairedReplicaLosesNoRow(t *testing.T) {
	t.Parallel()
	c := repairable(t)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	m := leader(t, configOf(c, slower))
	require.NoError(t, s3.Stop(t.Context()))
	for id := range 20 {
		if id == 3 { // on s3, the later rows begin while the statement waits for these
			require.NoError(t, s2.WaitGTID(t.Context(), s1.MustQuery(t, "SELECT @@gtid_binlog_pos")))
			s2.MustExec(t, "FLUSH PRIVILEGES")
		}
		s1.MustExec(t, fmt.Sprintf("INSERT INTO app.rows VALUES (%d)", id))
	}
	untilServers(t, m, 30*time.Second, "s2 is repaired", func(t testing.TB) bool {
		return s2.MustQuery(t, binlogState) == s1.MustQuery(t, binlogState) && m.View().Operations.Rejected["s2"] == ""
	})
	accepted(t, m, monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
	until(t, m, 30*time.Second, "s2 is the primary", allOf(offers("s2"), replicates("s1", "s2")))

	// The delay makes the workers commit in groups, as they do on a real disk.
	require.NoError(t, s3.Restart(t.Context(), "--skip-slave-start", "--read-only", "--slave-parallel-mode=optimistic",
		"--binlog-commit-wait-count=8", "--binlog-commit-wait-usec=200000"))
	require.NotEqual(t, "0", s3.MustQuery(t, "SELECT @@slave_parallel_threads"))
	untilServers(t, m, time.Minute, "s3 has caught up", func(t testing.TB) bool {
		return s3.MustQuery(t, binlogState) == s2.MustQuery(t, binlogState) && s3.MustQuery(t, "SELECT @@gtid_strict_mode") == "1"
	})
	require.Equal(suite.Safety(t), "20", s3.MustQuery(t, "SELECT COUNT(*) FROM app.rows"))
}
