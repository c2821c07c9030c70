package statement

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var examples = map[Info][]string{
	{Needs: Replica}: {
		"SELECT 1", " (select a FROM t) UNION (SELECT 2); -- done", "-- name: List :many\nSELECT COUNT(*) FROM t WHERE a IN (?)",
		"SELECT 'FOR UPDATE', `update`, \"a@b\" /* GET_LOCK( */ # INTO", `SELECT 'it''s', 'a\\', '/*ms=master*/'`,
		"WITH RECURSIVE c(n) AS (SELECT 1) SELECT CAST(n AS DOUBLE(4,2)) FROM c", "SELECT REPLACE(a, 'x', 'y'), INSERT(a, 1, 1, '')",
		"SELECT share, identity, row_count, updated_at, größe FROM errors", "SELECT @@server_id, @@global.read_only",
		"SELECT /*+ MAX_EXECUTION_TIME(5) */ a FROM t USE INDEX (i)", "SHOW CREATE TABLE t", "EXPLAIN SELECT 1", "/* a=b */ TABLE t",
	},
	{Needs: LastUsed, Recalls: Diagnostics}: {"SELECT FOUND_ROWS()", "select row_count ()", "SHOW WARNINGS", "SHOW COUNT(*) ERRORS", "SELECT @@warning_count"},
	{Needs: Primary}: {
		"INSERT INTO t (a) VALUES ('a@b') RETURNING id", "DELETE FROM t RETURNING id", "SELECT a FROM t for/**/update SKIP LOCKED",
		"SELECT a FROM t FOR SHARE", "SELECT a FROM t LOCK IN SHARE MODE", "SELECT 1--1 FOR UPDATE", "SELECT 1 INTO OUTFILE 'f'",
		"WITH c AS (SELECT 1) UPDATE t SET a = 1", "EXPLAIN ANALYZE DELETE FROM t",
		"SELECT NEXT VALUE FOR s", "SELECT NEXTVAL(s)", "SELECT s.nextval",
		"SELECT IS_USED_LOCK('a')", "SHOW MASTER STATUS",
	},
	{Needs: Primary, Recalls: InsertID}:               {"SELECT @@SESSION.last_insert_id", "INSERT INTO t VALUES (last_insert_id())"},
	{Needs: Primary, Recalls: InsertID | Diagnostics}: {"SELECT LAST_INSERT_ID(), ROW_COUNT()"},
	{Needs: Primary, Recalls: Positions}:              {"SELECT @@last_gtid", "SELECT LASTVAL(s)", "SELECT PREVIOUS VALUE FOR s", "SELECT s.currval"},
	{Needs: Primary, Stateful: true}: {
		"", "SELEKT 1", "'SELECT'", "CALL p()", "SET foreign_key_checks = 0", "START TRANSACTION", "USE other", "LOCK TABLES t READ",
		"SELECT get_lock ('a', 0)", "SELECT @a := 1", "UPDATE t SET a = (@a := a)", "SELECT 1; SELECT 2", "DELETE FROM t; BEGIN",
		"SELECT charge(1)", "SELECT shop.concat(1)", "SELECT `charge`(1)", "WITH c AS (SELECT 1) UPDATE (t) SET a = 1",
		"SELECT 1 /*!50000 FOR UPDATE */", "SELECT 1 /*M! FOR UPDATE */", "SELECT 'a", "SELECT 1 /* a",
		`SELECT 'a\' FOR UPDATE -- '`, `SELECT 'a\' /*ms=slave*/ '`, "UNLOCK TABLES; DELETE FROM t",
	},
	{Needs: Replica, Hint: Primary}: {
		"/*ms=master*/SELECT 1", "SELECT 1 /* Lockstep = Primary */", "/*lockstep=replika*/ SELECT 1", "/*ms=master*/ /*ms=slave*/ SELECT 1",
	},
	{Needs: Replica, Hint: LastUsed}:                {"/*ms=last_used*/ SELECT 1"},
	{Needs: Primary, Hint: Replica, Stateful: true}: {"/*ms=slave*/ CALL report()", "SELECT /*lockstep=replica*/ price(1)"},
	{Needs: Primary, Unlocks: true}:                 {"SELECT RELEASE_LOCK('a')"},
	{Needs: Primary, Unlocks: true, Stateful: true}: {"UNLOCK TABLES", "DO RELEASE_LOCK('a')"},
}

func TestClassify(t *testing.T) {
	for want, queries := range examples {
		for _, q := range queries {
			require.Equal(t, want, Classify(q), q)
			require.Zero(t, testing.AllocsPerRun(10, func() { Classify(q) }), q)
		}
	}
}

func TestMayCommit(t *testing.T) {
	type when struct{ alone, inTransaction bool }
	for want, queries := range map[when][]string{
		{}:            {"SELECT 1", "SHOW WARNINGS", "ROLLBACK", "SET TRANSACTION READ ONLY", "USE other"},
		{alone: true}: {"INSERT INTO t VALUES (1)", "UPDATE t SET a = @a", "SELECT charge(1)", "DELETE FROM t;"},
		{true, true}:  {"COMMIT", "BEGIN", "CALL p()", "DROP TABLE t", "SET autocommit=1", "DELETE FROM t; COMMIT", "ROLLBACK; BEGIN"},
	} {
		for _, q := range queries {
			require.Equal(t, want, when{Classify(q).MayCommit(q, false), Classify(q).MayCommit(q, true)}, q)
		}
	}
}

func TestVerb(t *testing.T) {
	for _, q := range []string{
		"INSERT INTO t", " (insert\nINTO t", "/* a */ INSERT", "-- name: Create :exec\nINSERT INTO t", "# a\n--\n/* b */insert(", "-- a\r\nINSERT",
	} {
		require.Equal(t, "INSERT", Verb(q), q)
	}
	for _, q := range []string{"", "-- INSERT", "/*! INSERT */", "/* a", "#"} {
		require.Empty(t, Verb(q), q)
	}
}

func FuzzClassify(f *testing.F) {
	for _, queries := range examples {
		for _, q := range queries {
			f.Add(q)
		}
	}
	f.Add("@@SELECT")
	quote := strings.NewReplacer(`\`, `\\`, "'", "''")
	f.Fuzz(func(t *testing.T, q string) {
		info := Classify(q)
		if info.Needs != Primary {
			require.True(t, readVerbs[Verb(q)], "only a read leaves the primary")
			require.False(t, info.Stateful)
		}
		require.Equal(t, info, Classify("/* note */ "+q), "a comment changes nothing")
		require.Equal(t, Primary, Classify("/*lockstep=primary*/"+q).Hint)
		require.Equal(t, Primary, Classify(q+"\n; DELETE FROM t").Needs, "no text hides a write that follows it")
		require.Equal(t, Info{Needs: Replica}, Classify("SELECT '"+quote.Replace(q)+"'"), "data never affects routing")
	})
}

func BenchmarkClassify(b *testing.B) {
	for b.Loop() {
		Classify("SELECT id, code, price FROM products WHERE code = ? AND deleted_at IS NULL ORDER BY id LIMIT 1")
	}
}
