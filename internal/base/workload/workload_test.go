package workload

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClassify(t *testing.T) {
	for statement, want := range map[string]Kind{
		"update t set v=1":                                           Write,
		"/* app:7 */ -- why\n  DELETE FROM t":                        Write,
		"SET STATEMENT max_statement_time=9 FOR INSERT INTO t ()":    Write,
		"CREATE TABLE u AS SELECT * FROM t":                          Write,
		"CREATE TEMPORARY TABLE u AS SELECT * FROM t":                Other,
		"SELECT 'UPDATE', '/* gh-ost '":                              Other,
		"/* a */ SELECT '*/ DELETE '":                                Other,
		"SET STATEMENT max_statement_time=9 FOR SELECT 1 FOR UPDATE": Other,
		"ALTER TABLE t ADD c INT":                                    SchemaChange,
		"CREATE UNIQUE INDEX i ON t (c)":                             SchemaChange,
		"SELECT /*!40001 SQL_NO_CACHE */ `id` FROM `t`":              Dump,
		"INSERT LOW_PRIORITY IGNORE INTO `db`.`_t_new` (`id`)":       OnlineCopy,
		"\n\t\tinsert /* gh-ost `db`.`t` */ ignore into":             OnlineCopy,
	} {
		require.Equal(t, want, classify("Sending data", statement), statement)
	}
	require.Equal(t, Unconfirmed, classify("Waiting for semi-sync ACK from slave", "UPDATE t SET v=1"))
	require.Equal(t, Other, classify("waiting for handler commit", "UPDATE t SET v=1"))
}
