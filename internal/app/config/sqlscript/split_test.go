package sqlscript

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var singleLines = []string{
	"SET GLOBAL event_scheduler=ON", "RESET SLAVE 'x' ALL", "UPDATE t SET v=1", "INSERT INTO t VALUES (1)", "SELECT 1", "BEGIN", "commit",
	"ALTER EVENT e ENABLE", "DELETE FROM t", "CALL p()", "DO @set", "SET@a=1", "GRANT SELECT ON *.* TO u", "DROP TABLE t", "DO 1; DO 5--2",
	"CREATE TABLE t (a INT)", "ALTER TABLE t ADD b INT", "IF @a THEN DO 1; END IF", "/*!40101 SET NAMES utf8 */", "SELECT a FROM t FOR UPDATE",
	"CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1", "CHANGE MASTER 'x' TO MASTER_HOST='a;#'", "START ALL SLAVES", "USE app",
}

func TestOneStatementPerLine(t *testing.T) {
	for _, a := range singleLines {
		for _, b := range singleLines {
			for _, text := range []string{a + "\n" + b, a + ";\r\n--x\r\n\r\n" + b + ";\r\n", a + "; # c\n  " + b + " -- c"} {
				got, err := Split(text)
				require.NoError(t, err, text)
				require.Equal(t, []string{a, b}, got, text)
			}
		}
	}
}

// Wherever a statement is wrapped, it stays whole; without a semicolon it is refused.
func TestWrappedStatementStaysWhole(t *testing.T) {
	for _, statement := range []string{
		"UPDATE app.t SET v = REPLACE(v,'a','b') , start = 1 WHERE id IN ( SELECT 1 ) AND stop = 2",
		"DELETE t FROM t USE INDEX(i) WHERE a = CASE WHEN b THEN 1 END",
		"DELETE FROM t ORDER BY id DESC LIMIT 1",
		"INSERT INTO t (a) SELECT 1 UNION ALL SELECT 2 ON DUPLICATE KEY UPDATE a = 1",
		"REPLACE INTO t SET a = 1",
		"GRANT SELECT , INSERT ON a.* TO u WITH GRANT OPTION",
		"CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DELETE FROM t WHERE a",
		"ALTER TABLE t DROP COLUMN a",
		"SET STATEMENT max_statement_time=1 FOR UPDATE t SET a=1",
		"CHANGE MASTER 'x' TO MASTER_HOST='h', MASTER_PORT=1",
	} {
		for i, c := range statement {
			if c != ' ' {
				continue
			}
			text := statement[:i] + "\n" + statement[i+1:]
			got, err := Split("DO 1;\n" + text + ";\nDO 2")
			require.NoError(t, err, text)
			require.Equal(t, []string{"DO 1", text, "DO 2"}, got)
			_, err = Split(text)
			require.ErrorContains(t, err, "line 2 continues", text)
		}
	}
}

var scripts = map[string][]string{
	"UPDATE t SET v=9 -- it's\n\n# c\n  WHERE id=1\n; DO 1": {"UPDATE t SET v=9\nWHERE id=1", "DO 1"},
	"SET @a=1\nSET @b=2;":                      {"SET @a=1", "SET @b=2"},
	"/* a;\nb */\nDO 'x;\n-- y'; /* c */":      {"DO 'x;\n-- y'"},
	"CREATE TABLE t (a INT)\n  SELECT 1;":      {"CREATE TABLE t (a INT)\nSELECT 1"},
	"CREATE PROCEDURE p()\nBEGIN\nDO 1;\nEND;": {"CREATE PROCEDURE p()\nBEGIN\nDO 1", "END"},
	"DELIMITER $$\nCREATE PROCEDURE p()\nBEGIN\nDO 1;\nEND$$\ndelimiter ;\nCALL p();": {"CREATE PROCEDURE p()\nBEGIN\nDO 1;\nEND", "CALL p()"},
}

func TestScripts(t *testing.T) {
	for text, want := range scripts {
		got, err := Split(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got)
	}
}

func TestAmbiguousScriptIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"DO 1\nUPDATE t SET v=9\nWHERE id=1;":    "line 3 continues a statement, but line 2 seems to start one",
		"# c\nCREATE TABLE t (a INT)\nSELECT 1;": "line 3 may be a new statement or continue line 2",
		"UPDATE t SET v=9;\nWHERE id=1;":         "line 2: a statement cannot start like this",
		"DO 'a\nb';\nDO 'c":                      "line 3: unterminated quote",
		"DO 1 /* a":                              "line 1: unterminated comment",
	} {
		_, err := Split(text)
		require.ErrorContains(t, err, want, text)
	}
}

func FuzzSplit(f *testing.F) {
	f.Add(strings.Join(singleLines, "\n"))
	for text := range scripts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		statements, err := Split(text)
		if err != nil {
			require.Regexp(t, `^line \d+`, err.Error())
		}
		require.NotContains(t, statements, "")
		require.LessOrEqual(t, len(strings.Join(statements, ";")), len(text))
	})
}
