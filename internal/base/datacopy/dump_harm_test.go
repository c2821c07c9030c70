package datacopy

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// logQueries turns the slow and general logs on, and returns a function that reads them.
func logQueries(t *testing.T, s *testdb.Server) func() string {
	t.Helper()
	file := s.MustQuery(t, "SELECT CONCAT(@@socket, '.queries')")
	s.MustExec(t, "SET GLOBAL slow_query_log_file="+sqlquote.Binary(file)+", general_log_file="+sqlquote.Binary(file),
		"SET GLOBAL slow_query_log=1, general_log=1, long_query_time=0, log_queries_not_using_indexes=1")
	return func() string {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(text)
	}
}

func sessionOn(t *testing.T, s Server, statements ...string) *session {
	t.Helper()
	c, err := s.open(t.Context())
	require.NoError(t, err)
	t.Cleanup(c.close)
	require.NoError(t, c.exec(t.Context(), statements...))
	return c
}

func TestDumpReleasesEachTable(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	p := newPair(t, "")
	answer(t, p.Donor, "USE app", "CREATE TABLE aria ENGINE=Aria SELECT 1 AS v", "CREATE TABLE small (v INT, e ENUM('?')) SELECT 1 AS v",
		"ALTER TABLE small ADD at TIMESTAMP NULL, ADD day DATE AS (DATE(at)), ADD KEY (day)",
		"CREATE TABLE medium SELECT seq AS v FROM seq_1_to_2000", "CREATE TABLE large SELECT seq AS v FROM seq_1_to_9000",
		"ANALYZE TABLE small, medium, large")
	const sums = "CHECKSUM TABLE app.aria, app.medium, app.large; SELECT * FROM app.small"
	want := answer(t, p.Donor, sums)
	client := sessionOn(t, p.Donor, "USE app", "SET lock_wait_timeout=1")
	long := sessionOn(t, p.Donor, "LOCK TABLES app.large WRITE")
	var free []string
	p.Progress = func(phase string, percent float64, text string) {
		if phase == "lock" && text != "" {
			require.NoError(t, client.exec(t.Context(), "UPDATE small SET v=1"), "writes run between the attempts")
			long.close()
		}
		if phase != "dump" || percent == 0 {
			return
		}
		require.NoError(t, client.exec(t.Context(), "INSERT INTO large VALUES (0)"))
		free = append(free, some(slices.DeleteFunc([]string{"aria", "small", "medium", "large"}, func(name string) bool {
			return client.exec(t.Context(), "TRUNCATE "+name) != nil
		})))
	}
	_, err := Seed(t.Context(), p.Job)
	require.NoError(t, err)
	require.Equal(suite.Safety(t), want, answer(t, p.Target, sums))
	require.Equal(t, []string{"aria", "aria, small", "aria, small, medium"}, free)
}

func TestDumpRefusesRareObjectsInAdvance(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	p := newPair(t, "")
	p.target.MustExec(t, "SET GLOBAL read_only=1")
	before := answer(t, p.Target, "SHOW DATABASES")
	const (
		rows  = "INSERT INTO t (id, v) SELECT seq, REPEAT('x', 200) FROM seq_1_to_3000;"
		owner = "CREATE USER ann; GRANT ALL ON app.* TO ann;"
		dated = "ALTER TABLE t ADD at TIMESTAMP NULL, ADD h INT AS (HOUR(at))"
		now   = ";INSERT INTO t (id, at) SELECT COUNT(*), NOW() FROM t;"
	)
	for _, tc := range []struct {
		statements, why string
		inRows          bool
	}{
		{owner + "CREATE DEFINER=ann VIEW v AS SELECT * FROM t; CREATE VIEW w AS SELECT * FROM v; DROP USER ann", "`w` is invalid", false},
		{owner + "CREATE DEFINER=ann FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1; CREATE VIEW w AS SELECT f(); DROP USER ann",
			"`w` is invalid", false},
		{"CREATE VIEW v AS SELECT id FROM t; CREATE VIEW w AS SELECT * FROM v WITH CHECK OPTION; ALTER VIEW v AS SELECT DISTINCT id FROM t",
			"not updatable", false},
		{"ALTER TABLE t ADD k INT, ADD KEY (k); CREATE TABLE b (k INT, FOREIGN KEY (k) REFERENCES t (k)); SET foreign_key_checks=0;" +
			"ALTER TABLE t DROP KEY k", "no matching index", false},
		{"CREATE SEQUENCE s; CREATE TABLE n (id INT DEFAULT NEXTVAL(s)); DROP SEQUENCE s", "missing sequence `app`.`s`", false},
		{rows + "ALTER TABLE t ADD p POINT NOT NULL; UPDATE t SET p=POINT(1, 2) WHERE id<3000", "geometry", true},
		{dated + ", ADD KEY (h); SET time_zone='+01:00'" + now + "SET time_zone='+05:00'" + now + "DO 0", "several time zones", true},
		{"INSERT INTO mysql.time_zone VALUES (9999, 'N'); INSERT INTO mysql.time_zone_name VALUES ('Far', 9999);" +
			"INSERT INTO mysql.time_zone_transition_type VALUES (9999, 0, 7200, 0, 'F'); SET time_zone='Far', GLOBAL time_zone='Far';" +
			dated + " STORED" + now + "DO 0", "load its time zone tables", true},
	} {
		if tc.why == "geometry" && p.donor.MustQuery(t, "SELECT @@version LIKE '10.5.%'") == "1" {
			continue // that release loads the row
		}
		answer(t, p.Donor, "CREATE OR REPLACE DATABASE app", "USE app", "CREATE TABLE t (id INT PRIMARY KEY, v TEXT)", tc.statements)
		_, err := NewDump(t.Context(), p.Job)
		require.ErrorContains(suite.Safety(t), err, tc.why)
		require.ErrorContains(t, err, "mariadb-backup")
		require.ErrorContains(t, TryDump(t.Context(), p.Job), tc.why)
		require.Equal(t, tc.inRows, CheckDump(t.Context(), p.Job) == nil, tc.why)
		require.Equal(suite.Safety(t), before, answer(t, p.Target, "SHOW DATABASES"))
	}
}

func TestDumpSparesWhatBelongsToTheHost(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	p := newPair(t, "")
	p.MarkerLock = "marker"
	answer(t, p.Donor, "CREATE USER healthcheck@localhost IDENTIFIED BY 'donor'", "CREATE TABLE app.t SELECT 1 AS v",
		"CREATE SERVER far FOREIGN DATA WRAPPER mysql OPTIONS (HOST 'localhost', PASSWORD 'far-secret')")
	answer(t, p.Target, "CREATE USER healthcheck@localhost IDENTIFIED BY 'target'", "CREATE USER watcher", "SET GLOBAL read_only=1",
		"CREATE DATABASE app CHARSET latin2", "CREATE TABLE app.old SELECT 1", "CREATE DATABASE scratch")
	datadir := p.target.MustQuery(t, "SELECT @@datadir")
	stray := filepath.Join(datadir, "app", "report.text")
	require.NoError(t, os.WriteFile(stray, nil, 0o600))
	require.NoError(t, p.target.Restart(t.Context(), "--read-only", "--relay-log=scratch/relay", "--relay-log-index=relay.index"))
	const login = "SHOW CREATE USER healthcheck@localhost"
	own, logs := answer(t, p.Target, login), logQueries(t, p.target)
	monitor := sessionOn(t, Server{Config: Login(p.target.Addr(), "watcher", "", nil, false)}, "DO GET_LOCK('marker', 0)")
	client := sessionOn(t, p.Target)
	driver := sessionOn(t, p.Target, "DO GET_LOCK("+presence.FollowsLock("marker", "CONNECTION_ID()")+", 0)") // with the client's account

	require.NoError(t, TryDump(t.Context(), p.Job))
	d, err := NewDump(t.Context(), p.Job)
	require.NoError(t, err)
	defer d.Close()
	require.NoError(t, d.Replace(t.Context()))
	const contents = "SHOW CREATE DATABASE app; SHOW TABLES FROM app; SELECT * FROM app.t"
	require.Equal(suite.Safety(t), answer(t, p.Donor, contents), answer(t, p.Target, contents))
	require.Equal(t, own, answer(t, p.Target, login))
	require.NoError(t, monitor.exec(t.Context(), "DO 0"))
	require.NoError(t, driver.exec(t.Context(), "DO 0"))
	require.Error(t, client.exec(t.Context(), "DO 0"))
	require.FileExists(t, stray)
	require.DirExists(t, filepath.Join(datadir, "scratch"))
	require.Contains(t, logs(), login)
	require.NotRegexp(t, `far-secret|\*[0-9A-F]{40}`, logs())
}
