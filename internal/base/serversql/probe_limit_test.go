package serversql

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestLimitReads(t *testing.T) {
	t.Parallel()
	const limited = "/*M! SET STATEMENT max_statement_time=1.5 FOR */ SELECT /*+ MAX_EXECUTION_TIME(1500) */"
	for _, pattern := range []string{
		"LIMITED a FROM t",
		"SET SESSION a=1;LIMITED a FROM t;SHOW WARNINGS;LIMITED b FROM u;",
		"SELECT ID FROM information_schema.PROCESSLIST;SELECT BINLOG_GTID_POS(0,4);SHOW MASTER STATUS",
		"LIMITED ID FROM information_schema.PROCESSLIST WHERE USER IN (SELECT User FROM mysql.user)",
		"INSERT INTO t SELECT a FROM u;DELETE FROM t;SET GLOBAL read_only=1",
		`LIMITED a FROM t WHERE b IN ('";SELECT a FROM t', 'it''s\';SELECT a FROM t\\');LIMITED a FROM t`,
		"LIMITED a FROM `';SELECT a FROM t\\`;LIMITED a FROM t",
		`LIMITED a FROM t WHERE b='\`,
		WriteLock,
	} {
		batch := strings.ReplaceAll(pattern, "LIMITED", "SELECT")
		require.Equal(t, strings.ReplaceAll(pattern, "LIMITED", limited), LimitReads(batch, 1500*time.Millisecond, topology.FlavorUnknown))
		require.Equal(t, strings.ReplaceAll(pattern, "LIMITED", "SET STATEMENT max_statement_time=1 FOR SELECT"),
			LimitReads(batch, time.Second, topology.MariaDB))
		require.Equal(t, batch, LimitReads(batch, ProbeLimit(t.Context()), topology.MySQL))
	}
}
