package workload

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestStatementsOfADumpBetweenTables(t *testing.T) {
	for statement, want := range map[string]Kind{
		"SELECT engine, table_type FROM INFORMATION_SCHEMA.TABLES WHERE table_schema = DATABASE()":    Dump,
		"select column_name, extra, generation_expression, data_type from information_schema.columns": Dump,
		"SELECT SQL_NO_CACHE * FROM t": Other,
		"SHOW CREATE TABLE `t`":        Other,
		"ROLLBACK TO SAVEPOINT sp":     Other,
	} {
		require.Equal(t, want, classify("", statement), statement)
	}
}

func TestSightings(t *testing.T) {
	var s Sightings
	require.Empty(t, s.Statement())
	first, second := topology.Session{ID: 7, User: "app", Host: "h:1"}, topology.Session{ID: 8, User: "app", Host: "h:2"}
	s = s.With([]topology.Session{first, second}, time.Second).With([]topology.Session{second}, time.Minute)
	require.Contains(t, s.Statement(), "(7,8)")

	row := func(id, host string) []*string { return []*string{&id, new("app"), &host} }
	open := []sqlrows.Table{{Columns: []string{"ID", "USER", "HOST"}, Rows: [][]*string{row("7", "h:1"), row("8", "h:9")}}}
	dumps := WithDumps(nil, append(s.Open(open), s.Open(open)...))
	require.Equal(t, []Client{{ID: 7, User: "app", Host: "h:1", Kind: Dump}}, dumps, "another client has connection 8 now")

	require.Contains(t, s.With(nil, time.Minute+dumpMemory).Statement(), "(8)")
}
