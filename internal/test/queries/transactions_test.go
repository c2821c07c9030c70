package queries

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestOnlyLastingLeavesOutShortTransactions(t *testing.T) {
	for _, version := range []string{"10.5", "11.8", testdb.MySQL} {
		t.Run(version, func(t *testing.T) {
			s := testdb.New(t, testdb.Options{Version: version})
			s.MustExec(t, "CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)", "CREATE USER writer", "GRANT ALL ON d.* TO writer",
				"CREATE USER reader", "GRANT PROCESS, SELECT ON *.* TO reader")
			open := func(user string) *inspect.Conn {
				c, err := inspect.Open(t.Context(), inspect.Login{Address: s.Addr(), User: user})
				require.NoError(t, err)
				t.Cleanup(c.Close)
				return c
			}
			column := func(c *inspect.Conn, query string) []string {
				values, err := c.Column(t.Context(), query)
				require.NoError(t, err, query)
				return values
			}
			writer, reader := open("writer"), open("reader")
			require.NoError(t, writer.Exec(t.Context(), "BEGIN", "INSERT INTO d.t VALUES (1)"))
			id := column(writer, "SELECT CONNECTION_ID()")
			began := column(reader,
				"SELECT UNIX_TIMESTAMP(trx_started) FROM information_schema.INNODB_TRX WHERE trx_mysql_thread_id="+id[0])
			require.Len(t, began, 1)

			server := topology.Server{Flavor: topology.MariaDB}
			if s.MySQL() {
				server.Flavor = topology.MySQL
			}
			list, _, _ := strings.Cut(processlist.OnlyLasting(dialect.Of(server).BlockedSessions(nil)), ";")
			for _, zone := range []string{"SYSTEM", "+09:00", "-09:00"} {
				for age, want := range [][]string{nil, nil, id} {
					// The reader's clock stands still at that age.
					require.NoError(t, reader.Exec(t.Context(), fmt.Sprintf("SET time_zone='%s', timestamp=%s+%d", zone, began[0], age)))
					require.ElementsMatch(t, want, column(reader, list+" AND USER='writer'"), "after %d s, in the zone %s", age, zone)
				}
			}
		})
	}
}
