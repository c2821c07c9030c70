package datacopy

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// pair is a donor and a target that know nothing of each other.
type pair struct {
	Job
	donor, target *testdb.Server
}

func newPair(t *testing.T, version string, args ...string) *pair {
	t.Helper()
	start := func(name string) (*testdb.Server, Server) {
		s := testdb.New(t, testdb.Options{Version: version, NoAccounts: true, ExtraArgs: args})
		if version == "" && s.MySQL() {
			t.Skip("a dump is for MariaDB")
		}
		s.MustExec(t, "SET GLOBAL read_only=0", "CREATE USER admin IDENTIFIED BY 'it''s'", "GRANT ALL ON *.* TO admin WITH GRANT OPTION")
		return s, Server{Name: name, Config: Login(s.Addr(), "admin", "it's", nil, false)}
	}
	p := &pair{Job: Job{StateSchema: "lockstep", DumpDirs: []string{"/missing", t.TempDir()}}}
	p.donor, p.Donor = start("donor")
	p.target, p.Target = start("target")
	p.donor.MustExec(t, "CREATE DATABASE app CHARACTER SET utf8mb4 COLLATE utf8mb4_bin")
	return p
}

func answer(t *testing.T, s Server, statements ...string) [][]string {
	t.Helper()
	c, err := s.open(t.Context())
	require.NoError(t, err)
	defer c.close()
	rows, err := c.rows(t.Context(), statements...)
	require.NoError(t, err, statements)
	return rows
}

// oddities are statements for the donor, each with a query that the copy must answer in the same way.
var oddities = [][2]string{
	{"CREATE TABLE orders (at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED, h INT AS (HOUR(at)), KEY (h));" +
		"INSERT INTO orders (at) VALUES ('2026-03-02 08:00')", "SELECT * FROM orders FORCE INDEX (h) WHERE h=8"},
	{"SET time_zone='+00:00'; CREATE TABLE utc (at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED);" +
		"INSERT INTO utc (at) VALUES ('2026-03-02 20:00')", "SELECT * FROM utc"},
	{`CREATE TABLE votes (e ENUM('👍','a'')?\\','👎') NOT NULL DEFAULT '👎', s SET('😀','?','😎') CHARSET utf16 COLLATE utf16_bin DEFAULT '😎',
		v VARCHAR(9) DEFAULT 'a''👍' COMMENT ' DEFAULT ?', b VARBINARY(4) DEFAULT 0xff00, f FLOAT DEFAULT 1.2345678, t TEXT DEFAULT '👍',
		g VARCHAR(20) AS (CONCAT(v,'👍')), l ENUM('é?') CHARSET latin1 DEFAULT 'é?'); INSERT INTO votes (e, s) VALUES (1, 7), (2, 0)`,
		"INSERT INTO votes () VALUES (); SELECT *, f+0e0 FROM votes"},
	{"SET innodb_strict_mode=0; CREATE TABLE fixed (id INT) ROW_FORMAT=FIXED; CREATE TABLE wide (" +
		strings.Join(strings.Split("abcdefghijkl", ""), " TEXT,") + " TEXT) ROW_FORMAT=COMPACT; INSERT INTO wide (a) VALUES ('')",
		"SHOW CREATE TABLE fixed; SELECT a IS NULL, b IS NULL FROM wide"},
	{"SET max_heap_table_size=1<<24; CREATE TABLE heap (id INT PRIMARY KEY) ENGINE=MEMORY SELECT seq AS id FROM seq_1_to_60000",
		"CHECKSUM TABLE heap"},
	{"CREATE TABLE big (b LONGBLOB); INSERT INTO big VALUES (REPEAT(0x00, 1000000)), (REPEAT('''', 1000000))",
		"SELECT MD5(b), @@global.max_allowed_packet FROM big"},
	{"CREATE TABLE `a\nb` (`c\n``` INT); INSERT INTO `a\nb` VALUES (1); CREATE TABLE mysql.mine SELECT 1",
		"SELECT * FROM `a\nb`, mysql.mine"},
	{"CREATE SEQUENCE z; CREATE TABLE numbered (id INT DEFAULT NEXTVAL(z)); INSERT INTO numbered () VALUES ()",
		"SELECT * FROM z, numbered; SHOW CREATE TABLE numbered"},
	{"CREATE VIEW v2 AS SELECT '👍' AS x; CREATE VIEW v1 AS SELECT * FROM v2; SET NAMES latin1; CREATE VIEW `\xe9` AS SELECT " +
		"'\xe9' AS `\xe8`",
		"SELECT x, `è` FROM v1, `é`"},
	{"CREATE TABLE fired (v TEXT); INSERT INTO fired VALUES (''); SET sql_mode=ANSI;" +
		`CREATE TRIGGER a BEFORE INSERT ON fired FOR EACH ROW BEGIN SET NEW."v"=NEW.v||'👍'; END;` +
		"CREATE TRIGGER b BEFORE INSERT ON fired FOR EACH ROW PRECEDES a SET NEW.v='b'; ALTER DATABASE app COLLATE utf8mb4_general_ci",
		"INSERT INTO fired VALUES (''); SELECT *, @@collation_database FROM fired;" +
			"SELECT DATABASE_COLLATION FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA='app' ORDER BY TRIGGER_NAME"},
	{"SET time_zone='+00:00'; CREATE TABLE indexed (at TIMESTAMP NULL, day DATE AS (DATE(at)), KEY (day));" +
		"INSERT INTO indexed (at) VALUES ('2026-03-02 20:00')", "SET time_zone='+00:00'; SELECT * FROM indexed WHERE day='2026-03-02'"},
	{"CREATE VIEW months AS SELECT DATE_FORMAT(day, '%Y') COLLATE utf8mb4_unicode_ci AS m FROM utc;" +
		"CREATE DEFINER=gone VIEW checked AS SELECT day+1 AS d FROM utc WITH CHECK OPTION; SET NAMES latin1;" +
		"CREATE VIEW years AS SELECT DATE_FORMAT(day, '%Y') COLLATE latin1_bin AS y FROM utc",
		"SELECT * FROM months; SHOW CREATE VIEW checked; SET NAMES latin1; SELECT * FROM years"},
	{"CREATE TABLE files (p TEXT); CREATE TRIGGER `each row` /* each row */ BEFORE INSERT ON files FOR each -- it's\n row " +
		`SET NEW.p=REPLACE(NEW.p, '\\', '/')`, `INSERT INTO files VALUES ('a\\b'); SELECT * FROM files`},
	{"CREATE TABLE limits (i BIGINT, u BIGINT UNSIGNED, z TINYINT(3) ZEROFILL, m MEDIUMINT, y YEAR);" +
		"INSERT INTO limits VALUES (-9223372036854775808, 18446744073709551615, 8, -1, 0), (9223372036854775807, 0, 0, NULL, 2000)",
		"SELECT * FROM limits"},
	{"SET foreign_key_checks=0; CREATE TABLE orphan (k INT, FOREIGN KEY (k) REFERENCES gone (k))", "SHOW CREATE TABLE orphan"},
	{"CREATE TABLE parts (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2 SELECT 1 AS id;" +
		"CREATE TABLE tree (id INT PRIMARY KEY, up INT, t TEXT, FULLTEXT (t), FOREIGN KEY (up) REFERENCES tree (id));" +
		"INSERT INTO tree VALUES (2, NULL, 'root'), (1, 2, 'leaf')",
		"SELECT * FROM parts, tree WHERE MATCH (t) AGAINST ('leaf'); SHOW CREATE TABLE tree"},
}

func TestSeedCopiesWhatApplicationsRead(t *testing.T) {
	t.Parallel()
	p := newPair(t, "", "--default-time-zone=+09:00", "--max-allowed-packet=1M", "--max-heap-table-size=1M")
	for _, o := range oddities {
		answer(t, p.Donor, "USE app", o[0])
	}

	require.NoError(t, CheckDump(t.Context(), p.Job))

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	p.Progress = func(phase string, percent float64, _ string) {
		if phase == "load" && percent > 0 {
			interrupt()
		}
	}
	_, err := Seed(ctx, p.Job)
	require.ErrorIs(t, err, context.Canceled)
	require.Empty(suite.Safety(t), p.target.MustQuery(t, "SELECT @@gtid_current_pos"), "half a copy claims no transaction")
	require.Contains(suite.Safety(t), answer(t, p.Target, "SHOW DATABASES"), []string{UnfinishedSchema})

	position, err := Seed(t.Context(), p.Job)
	require.NoError(suite.Safety(t), err)
	require.Equal(suite.Safety(t), p.donor.MustQuery(t, "SELECT @@gtid_binlog_pos"), position)
	require.Equal(suite.Safety(t), position, p.target.MustQuery(t, "SELECT @@gtid_slave_pos"))
	require.Equal(suite.Safety(t), answer(t, p.Donor, "SHOW DATABASES"), answer(t, p.Target, "SHOW DATABASES"))
	for _, o := range oddities {
		want := answer(t, p.Donor, "USE app", o[1])
		require.NotEmpty(t, want, o[1])
		require.Equal(suite.Safety(t), want, answer(t, p.Target, "USE app", o[1]), o[1])
	}
	left, err := os.ReadDir(p.DumpDirs[1])
	require.NoError(t, err)
	require.Empty(t, left)

	_, err = Seed(t.Context(), p.Job)
	require.ErrorContains(suite.Safety(t), err, "target is not empty")
}

func TestDumpProvesBeforeItDeletes(t *testing.T) {
	t.Parallel()
	p := newPair(t, "")
	p.target.MustExec(t, "CREATE DATABASE old", "CREATE TABLE old.t SELECT 'kept' AS v")
	_, err := NewDump(t.Context(), p.Job)
	require.ErrorContains(suite.Safety(t), err, "target is writable")
	p.target.MustExec(t, "SET GLOBAL read_only=1, GLOBAL innodb_force_primary_key=1")
	const contents = "SHOW DATABASES; SELECT v, @@gtid_current_pos FROM old.t"
	before := answer(t, p.Target, contents)

	const keyed = "CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, h INT AS (HOUR(at)) STORED, v INT);"
	const dropColumn = ";ALTER TABLE t DROP v"
	for _, tc := range [][2]string{
		{"CREATE TABLE t (id INT)", "requires a primary key"},
		{keyed + "SET time_zone='+01:11'; INSERT INTO t (id, at) VALUES (1, NOW()); SET time_zone='+05:00';" +
			"INSERT INTO t (id, at) VALUES (2, NOW())", "generated columns would get other values"},
		{keyed + "CREATE VIEW w AS SELECT v FROM t" + dropColumn, "the view `app`.`w` is invalid"},
		{keyed + "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.v=1" + dropColumn, "trigger `app`.`g`"},
		{"SET GLOBAL binlog_format=STATEMENT", "binlog_format ROW or MIXED"},
		{"REVOKE SELECT ON *.* FROM admin", "admin lacks privileges on donor"},
	} {
		answer(t, p.Donor, "USE app", tc[0])
		_, err := NewDump(t.Context(), p.Job)
		require.ErrorContains(suite.Safety(t), err, tc[1])
		require.Equal(suite.Safety(t), before, answer(t, p.Target, contents))
		p.donor.MustExec(t, "CREATE OR REPLACE DATABASE app", "SET GLOBAL binlog_format=ROW", "GRANT ALL ON *.* TO admin")
	}

	answer(t, p.Donor, "CREATE TABLE app.t (id INT PRIMARY KEY) SELECT 1 AS id")
	prepared := func() *Dump {
		d, err := NewDump(t.Context(), p.Job)
		require.NoError(t, err)
		t.Cleanup(d.Close)
		return d
	}
	stale, d := prepared(), prepared()
	require.True(suite.Safety(t), Intact(stale.Replace(t.Context())), "a newer attempt has taken over")
	require.Equal(suite.Safety(t), before, answer(t, p.Target, contents))

	_, err = d.spool.file.WriteAt([]byte("(2)"), d.tables[0].chunks[0].offset)
	require.NoError(t, err)
	err = d.Replace(t.Context())
	require.ErrorIs(suite.Safety(t), err, errRowsDiffer)
	require.False(suite.Safety(t), Intact(err))
}

func TestFailedLoadQuotesNoRow(t *testing.T) {
	t.Parallel()
	p := newPair(t, "")
	p.target.MustExec(t, "SET GLOBAL read_only=1")
	answer(t, p.Donor, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (4711), (4712)")
	d, err := NewDump(t.Context(), p.Job)
	require.NoError(t, err)
	t.Cleanup(d.Close)
	rows, err := d.spool.read(d.tables[0].chunks[0])
	require.NoError(t, err)
	_, err = d.spool.file.WriteAt([]byte(strings.Replace(string(rows), "4712", "4711", 1)), d.tables[0].chunks[0].offset)
	require.NoError(t, err)
	require.EqualError(t, d.Replace(t.Context()),
		"cannot load `app`.`t`: on target: Error 1062 (23000): Duplicate entry [...] for key 'PRIMARY'")
}

func TestRefusedDefinitionKeepsItsCause(t *testing.T) {
	t.Parallel()
	p := newPair(t, "")
	p.target.MustExec(t, "SET GLOBAL read_only=1")
	answer(t, p.Donor, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	d, err := NewDump(t.Context(), p.Job)
	require.NoError(t, err)
	t.Cleanup(d.Close)
	d.tables[0].body = strings.Replace(d.tables[0].body, "int(11)", "newtype", 1)
	require.ErrorContains(t, d.try(t.Context()), "Unknown data type: 'newtype'")
}

func TestLatestPosition(t *testing.T) {
	t.Parallel()
	p, err := latest("0-1-10,1-2-3", "0-1-9,1-3-4,2-1-1", true)
	require.NoError(t, err)
	require.Equal(t, "0-1-10,1-3-4,2-1-1", fmt.Sprint(p))
}

// The locks on all rows of a large table would not fit into the buffer pool.
func TestLoadLocksNoRowsOnASerializableTarget(t *testing.T) {
	t.Parallel()
	p := newPair(t, "", "--transaction-isolation=SERIALIZABLE")
	answer(t, p.Donor, "CREATE TABLE app.t (id INT PRIMARY KEY) SELECT seq AS id FROM app.seq_1_to_1000")
	var locked string
	p.Progress = func(phase string, percent float64, _ string) {
		if phase == "load" && percent > 0 {
			locked = p.target.MustQuery(t, "SELECT SUM(trx_rows_locked) FROM information_schema.INNODB_TRX")
		}
	}
	_, err := Seed(t.Context(), p.Job)
	require.NoError(t, err)
	require.Equal(t, "0", locked)
}
