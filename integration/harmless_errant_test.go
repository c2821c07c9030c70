package integration

import (
	"regexp"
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

var printedCorrection = regexp.MustCompile(`EXECUTE IMMEDIATE .*;$`)

func awaitCorrection(t *testing.T, m running, server string) (statement string) {
	t.Helper()
	until(t, m, 30*time.Second, "explain corrects "+server, func(v monitor.View) bool {
		for _, d := range v.Diagnoses {
			if sql := printedCorrection.FindString(d.Action); d.Server == server && sql != "" {
				statement = sql
			}
		}
		return statement != ""
	})
	return statement
}

func TestPrintedCorrectionEndsAStrayFlush(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	if s1.MySQL() {
		t.Skip("the monitor repairs a MySQL replica")
	}
	// The high number makes the monitor move its cursors, as on a busy server.
	s1.MustExec(t, "SET STATEMENT gtid_seq_no=9000 FOR EXECUTE IMMEDIATE 'CREATE TABLE app.rows (id SERIAL)'")
	m := leader(t, configOf(c, slower))
	until(t, m, 20*time.Second, "settles", settled)
	accepted(t, m, monitor.Command{Action: monitor.ActSwitchover, Server: "s2"}) // s1 has a GTID of its own to keep
	until(t, m, 30*time.Second, "s2 is the primary", allOf(offers("s2"), replicates("s1", "s2"), replicates("s3", "s2")))
	const write, state = "INSERT INTO app.rows VALUES ()", "SELECT @@gtid_binlog_state"
	replicas := map[string]*testdb.Server{"s1": s1, "s3": s3}
	catchUp := func(s *testdb.Server) {
		require.NoError(t, s.WaitGTID(t.Context(), s2.MustQuery(t, "SELECT @@gtid_binlog_pos")))
	}
	s2.MustExec(t, write)
	for _, s := range replicas {
		catchUp(s)
		s.MustExec(t, "FLUSH PRIVILEGES", "FLUSH LOCAL BINARY LOGS", "ANALYZE TABLE app.rows")
	}

	for name, s := range replicas {
		s2.MustExec(t, write)
		statement := awaitCorrection(t, m, name)
		require.Equal(t, "1", s.MustQuery(t, "SELECT @@gtid_strict_mode"))
		s2.MustExec(t, write)
		if name == "s3" {
			s.MustExec(t, "STOP SLAVE")
			require.ErrorContains(suite.Safety(t), s.Exec(t.Context(), statement), "outdated", "it would discard the relay log")
			s.MustExec(t, "START SLAVE IO_THREAD")
			untilServers(t, m, 30*time.Second, "s3 receives", func(t testing.TB) bool {
				return s.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND='Slave_IO'") == "1"
			})
		}
		s.MustExec(t, statement)
		catchUp(s)
		for _, again := range []*testdb.Server{s, s2} {
			require.ErrorContains(suite.Safety(t), again.Exec(t.Context(), statement), "outdated")
		}
		require.Equal(t, s2.MustQuery(t, state), s.MustQuery(t, state))
	}
	for _, s := range replicas {
		catchUp(s)
		require.Equal(suite.Safety(t), "5", s.MustQuery(t, "SELECT COUNT(*) FROM app.rows"))
	}
	until(t, m, 30*time.Second, "is ready", func(v monitor.View) bool { return v.Readiness.Ready })

	s3.MustExec(t, "STOP SLAVE SQL_THREAD", "FLUSH PRIVILEGES")
	statement := awaitCorrection(t, m, "s3")
	s3.MustExec(t, statement, write)
	require.ErrorContains(suite.Safety(t), s3.Exec(t.Context(), statement), "outdated", "a real write has got the same GTID")
}
