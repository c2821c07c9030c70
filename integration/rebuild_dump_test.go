package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// dumpCluster is three servers whose monitor rebuilds with a dump.
type dumpCluster struct {
	*testdb.Cluster
	m running
}

// newDumpCluster configures mariadb-dump.sh, or else nothing, so that the login of the command is used.
func newDumpCluster(t *testing.T, script bool) *dumpCluster {
	t.Helper()
	suite.Extended(t)
	c := &dumpCluster{}
	c.Cluster = preparedWith(t, 3, testdb.Options{
		ExtraArgs: []string{"--event-scheduler=ON", "--max-allowed-packet=4M", "--default-time-zone=+05:30"},
		Accounts:  []testdb.Account{{User: backupUser, Password: backupPassword, Grants: []string{"ALL ON *.*"}}}})
	if c.Primary().MySQL() {
		t.Skip("a dump is for MariaDB")
	}
	c.m = leader(t, configOf(c.Cluster, slower, policy(func(p *operation.Policy) {
		if script {
			p.RebuildCommand, p.RebuildUser, p.RebuildPassword = dumpScript(t), backupUser, backupPassword
		}
		p.KeepConnections = []string{testdb.RootUser}
	})))
	return c
}

func dumpScript(t *testing.T) []string {
	t.Helper()
	script, err := filepath.Abs("../deploy/rebuild/mariadb-dump.sh")
	require.NoError(t, err)
	conf := filepath.Join(t.TempDir(), "rebuild.conf")
	require.NoError(t, os.WriteFile(conf, fmt.Appendf(nil, "dump_dir='%s' PATH='%s'\n", t.TempDir(), binaries.Current(t).Dir()), 0o600))
	return []string{script, conf}
}

// begin starts a rebuild of s3.
func (c *dumpCluster) begin(t *testing.T, from, password string) (id string) {
	t.Helper()
	cmd := monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: from, Force: true,
		Login: &operation.Login{User: backupUser, Password: password}}
	require.Eventually(t, func() bool { // the monitor may not have seen the test's last change yet
		reply, err := c.m.Command(t.Context(), cmd)
		id = reply.ID
		return err == nil
	}, time.Minute, 100*time.Millisecond)
	return id
}

func (c *dumpCluster) rebuild(t *testing.T, from string) operation.Record {
	t.Helper()
	return ended(t, c.m, c.begin(t, from, backupPassword), 2*time.Minute)
}

// awkwardSchema has the values and objects that a dump is most likely to change or to miss.
var awkwardSchema = []string{
	"SET NAMES utf8mb4, sql_mode='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'",
	"CREATE DATABASE `-it's ``é\\` CHARACTER SET latin2",
	"CREATE TABLE `-it's ``é\\`.`a b'` (`c,``'\\` INT) ENGINE=Aria",
	"INSERT INTO `-it's ``é\\`.`a b'` VALUES (1), (NULL)",
	`CREATE TABLE app.types (id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT, d DOUBLE, n DECIMAL(65,30), b BIT(64), e ENUM('2','1'), s SET('2','1'),
		y YEAR, day DATE, ts TIMESTAMP(6) NULL, l VARCHAR(9) CHARSET latin1, u VARCHAR(9) CHARSET utf16, k VARCHAR(9) CHARSET sjis, j JSON,
		raw LONGBLOB, g POINT, ip INET6, hidden INT INVISIBLE, twice INT AS (hidden*2) STORED)`,
	`INSERT INTO app.types (id, f, d, n, b, e, s, y, day, ts, l, u, k, j, raw, g, ip, hidden) VALUES
		(0, 1.2345678, 0.1e0+0.2e0, 1/3, ~0, '1', '2', 0, '2021-02-31', '2021-10-31 02:30:00.000001', 'é', '😀', '表', '{"a": "😀"}',
			0x000a0d0a1a275c3bff, POINT(1.1, 2), '::1', 7),
		(1, 3.402823466e38, 5e-324, 0, 0, 'none', '', 2155, 0, 0, 'NULL', '', ' ', 'null', REPEAT(0x00, 1500000), NULL, NULL, NULL)`,
	"INSERT INTO app.types (id, raw, l) VALUES (2, REPEAT('x', 3900000), '\n-- end\n')",
	"CREATE TABLE app.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES app.types (id))",
	"INSERT INTO app.child VALUES (1)",
	"CREATE SEQUENCE app.seq", "CREATE TABLE `-it's ``é\\`.numbered (id INT DEFAULT NEXTVAL(app.seq))", "SELECT NEXTVAL(app.seq)",
	"CREATE TABLE app.plain (id INT AUTO_INCREMENT PRIMARY KEY, v INT) ENGINE=MyISAM",
	"CREATE TABLE app.merged (id INT AUTO_INCREMENT PRIMARY KEY, v INT) ENGINE=MERGE UNION=(app.plain)",
	"CREATE TABLE app.keyless (v INT)",
	"CREATE TRIGGER app.counted AFTER INSERT ON app.keyless FOR EACH ROW /* kept */ INSERT INTO app.plain (v) VALUES (NEW.v)",
	"CREATE FUNCTION app.f() RETURNS TEXT CHARSET utf8mb4 DETERMINISTIC RETURN '😀;'",
	"CREATE PROCEDURE app.p() BEGIN SELECT 1; SELECT 2; END",
	"CREATE ROLE reader", "GRANT SELECT (f) ON app.types TO reader", "GRANT EXECUTE ON FUNCTION app.f TO reader",
	"CREATE USER ann IDENTIFIED BY 'pw'", "GRANT reader TO ann",
	"CREATE DEFINER=reader VIEW app.v AS SELECT app.f() AS x",
	"CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.keyless VALUES (-CAST(@@server_id AS SIGNED))",
	"SET sql_mode=DEFAULT",
}

// sameContents compares s3 with the primary, by other means than the dump's.
func (c *dumpCluster) sameContents(t testing.TB, more ...string) {
	t.Helper()
	t = suite.Safety(t)
	queries := append(more,
		"CHECKSUM TABLE app.child, app.plain, app.merged, app.keyless, `-it's ``é\\`.`a b'`, mysql.proc, mysql.roles_mapping",
		"SELECT id, f+0e0, d, n, b+0, e+0, s+0, y, CONCAT(day), CONCAT(ts), l, u, k, j, MD5(raw), ST_AsText(g), ip, hidden, twice FROM app.types",
		"SELECT * FROM app.seq", "SHOW CREATE VIEW app.v", "SHOW CREATE TABLE app.types", "SHOW GRANTS FOR ann", "SHOW GRANTS FOR reader",
		"SELECT user, host FROM mysql.user ORDER BY 1, 2", "SELECT @@global.max_allowed_packet, @@event_scheduler",
		"SELECT SCHEMA_NAME, DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA ORDER BY 1",
		"SELECT TABLE_NAME, ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA IN ('app', 'mysql') ORDER BY 1",
		"SELECT TRIGGER_NAME, ACTION_STATEMENT, SQL_MODE, DEFINER FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA='app'",
		"SELECT name, body FROM mysql.event ORDER BY 1")
	for _, query := range queries {
		require.Equal(t, allRows(t, c.Primary(), query), allRows(t, c.Servers[2], query), query)
	}
}

func allRows(t testing.TB, s *testdb.Server, query string) (out []string) {
	t.Helper()
	rows, err := s.Root().QueryxContext(t.Context(), query)
	require.NoError(t, err, query)
	defer func() { require.NoError(t, rows.Close()) }()
	for rows.Next() {
		row, err := rows.SliceScan()
		require.NoError(t, err)
		out = append(out, fmt.Sprintf("%q", row))
	}
	require.NoError(t, rows.Err())
	require.NotEmpty(t, out, query)
	return out
}

func TestDumpRebuildUnderLoad(t *testing.T) {
	t.Parallel()
	for _, donor := range []string{"s2", "s1"} {
		t.Run(donor, func(t *testing.T) {
			t.Parallel()
			c := newDumpCluster(t, donor == "s1")
			s1, s3 := c.Primary(), c.Servers[2]
			s1.MustExec(t, awkwardSchema...)
			var history []string
			if s1.MustQuery(t, "SELECT COUNT(*) FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME LIKE '%INSERT_HISTORY'") == "1" {
				s1.MustExec(t, "CREATE TABLE app.h1 (v INT) WITH SYSTEM VERSIONING", "CREATE TABLE app.h2 (v INT, a TIMESTAMP(6) AS ROW START,"+
					" b TIMESTAMP(6) AS ROW END, PERIOD FOR SYSTEM_TIME (a, b)) WITH SYSTEM VERSIONING",
					"INSERT INTO app.h1 VALUES (1)", "UPDATE app.h1 SET v=2", "INSERT INTO app.h2 (v) VALUES (1)", "DELETE FROM app.h2")
				history = []string{"SELECT v, row_start, row_end FROM app.h1 FOR SYSTEM_TIME ALL ORDER BY v", "SELECT * FROM app.h2 FOR SYSTEM_TIME ALL"}
			}
			inSync(t, c.Cluster, "s1")
			s3.MustExec(t, "FLUSH LOCAL BINARY LOGS", "FLUSH LOCAL BINARY LOGS")
			lastLog := allRows(t, s3, "SHOW BINARY LOGS")[2]
			s3.MustExec(t, append(statetable.Table{Schema: "lockstep"}.Create(), "INSERT INTO lockstep.state (cluster, name, value) VALUES ('/flashback', 'n', 'key')")...)
			s3.MustExec(t, "CREATE DATABASE excess", "CREATE TABLE app.excess (id INT)", "CREATE USER excess", "CREATE PROCEDURE app.excess() DO 1",
				"CREATE EVENT app.excess ON SCHEDULE EVERY 1 DAY DO DO 1",
				"XA START 'left'", "INSERT INTO app.excess VALUES (1)", "XA END 'left'", "XA PREPARE 'left'")

			ctx, stop := context.WithCancel(t.Context())
			var load sync.WaitGroup
			for _, statement := range []string{"INSERT INTO app.plain (v) VALUES (1)", "INSERT INTO app.keyless VALUES (1)"} {
				load.Go(func() {
					for ctx.Err() == nil {
						if err := s1.Exec(t.Context(), statement); err != nil && ctx.Err() == nil {
							t.Error(err)
						}
						time.Sleep(2 * time.Millisecond)
					}
				})
			}
			defer load.Wait()
			defer stop()
			rec := c.rebuild(t, donor)
			require.Equal(t, operation.Done, rec.Outcome, rec.Detail)
			stop()
			load.Wait()
			require.Empty(suite.Safety(t), s3.MustQuery(t, "SELECT value FROM lockstep.state WHERE cluster='/flashback'"))
			require.Equal(t, "SLAVESIDE_DISABLED", s3.MustQuery(t, "SELECT status FROM mysql.event WHERE name='tick'"))
			s1.MustExec(t, "ALTER EVENT app.tick DISABLE", "DO SLEEP(1)")
			oneTopology(t, c.m, c.Cluster, "s1")
			c.sameContents(t, history...)
			require.Equal(suite.Safety(t), s1.MustQuery(t, "SELECT @@gtid_binlog_state"), s3.MustQuery(t, "SELECT @@gtid_binlog_state"))
			require.Greater(t, allRows(t, s3, "SHOW BINARY LOGS")[0][:len(`["binlog.000000`)], lastLog, "the name of a binary log is used again")
			moveTo(t, c.m, "s3")
		})
	}
}

// TestDumpRebuildInterrupted stops a rebuild after the deletion. The target stays marked, and claims no transaction, until
// the next attempt.
func TestDumpRebuildInterrupted(t *testing.T) {
	t.Parallel()
	c := newDumpCluster(t, false)
	s1, s3 := c.Primary(), c.Servers[2]
	s1.MustExec(t, "CREATE TABLE app.t (v TEXT)", "INSERT INTO app.t VALUES ('right')")
	inSync(t, c.Cluster, "s1")
	errantOn(t, s3)
	rec := ended(t, c.m, c.begin(t, "", "mistyped"), time.Minute)
	require.Contains(t, rec.Detail, "cannot log in to s3 as "+backupUser)
	require.Contains(t, rec.Detail, "the data of s3 is unchanged")
	require.NotContains(t, fmt.Sprint(rec), "mistyped")

	// A file has the name of a database, which therefore cannot be created.
	s1.MustExec(t, "SET STATEMENT sql_log_bin=0 FOR CREATE DATABASE blocked")
	stray := filepath.Join(s3.MustQuery(t, "SELECT @@datadir"), "blocked")
	require.NoError(t, os.WriteFile(stray, nil, 0o600))
	rec = c.rebuild(t, "s1")
	require.Contains(t, rec.Detail, "may have incomplete data")
	leftOut(t, until(t, c.m, 5*time.Second, "the fault is stated", hasFault("rebuild_unfinished", "s3")), "s3")
	require.True(suite.Safety(t), alone(t, s3))
	require.Empty(suite.Safety(t), s3.MustQuery(t, "SELECT @@gtid_current_pos"))

	require.NoError(t, os.Remove(stray))
	rec = c.rebuild(t, "")
	require.Equal(t, operation.Done, rec.Outcome, rec.Detail)
	oneTopology(t, c.m, c.Cluster, "s1")
	require.Equal(suite.Safety(t), "right", s3.MustQuery(t, "SELECT v FROM app.t"))
}
