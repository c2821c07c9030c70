package queries

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestServersIdentifyTransactionsThatWrite(t *testing.T) {
	suite.Extended(t)
	for _, version := range []string{"10.5", "11.8", testdb.MySQL} {
		t.Run(version, func(t *testing.T) {
			s := testdb.New(t, testdb.Options{Version: version})
			s.MustExec(t, "CREATE DATABASE d", "CREATE TABLE d.t (id INT)", "CREATE USER writer", "GRANT ALL ON d.* TO writer",
				"CREATE USER reader", "GRANT PROCESS ON *.* TO reader")
			open := func(user string) *inspect.Conn {
				c, err := inspect.Open(t.Context(), inspect.Login{Address: s.Addr(), User: user})
				require.NoError(t, err)
				t.Cleanup(c.Close)
				return c
			}
			writer, reader := open("writer"), open("reader")
			const withoutLocks = 3
			queries := strings.Split(workload.UnfinishedQuery(&topology.Server{}, []string{"root"}), ";")[:withoutLocks]
			var last []workload.Unfinished
			awaitedAfter := func(statements ...string) bool {
				require.NoError(t, writer.Exec(t.Context(), statements...))
				time.Sleep(2 * workload.CacheRest)
				var tables []sqlrows.Table
				for _, query := range queries {
					table, err := reader.Query(t.Context(), query)
					require.NoError(t, err, query)
					tables = append(tables, *table)
				}
				found := workload.UnfinishedIn(tables)
				require.Len(t, found, 1, statements)
				found[0].Running = 0 // however slow this machine is
				awaited := workload.StillAwaited(last, found, 0)
				last = found
				return len(awaited) > 0
			}
			const insert = "INSERT INTO d.t VALUES (1)"
			require.False(t, awaitedAfter("BEGIN", "SELECT * FROM d.t"))
			require.True(t, awaitedAfter(insert))
			require.True(t, awaitedAfter("SAVEPOINT p", insert, "ROLLBACK TO p"))
			require.False(t, awaitedAfter("COMMIT", "BEGIN", insert))
		})
	}
}
