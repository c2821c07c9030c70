package backend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestLoggedStatementsAreShortened(t *testing.T) {
	t.Parallel()
	s := testdb.New(t, testdb.Options{})
	s.MustExec(t, s.ResetLogs(), "CREATE TABLE app.t /*"+strings.Repeat("x", 1<<20)+"*/ (v INT PRIMARY KEY)")
	connector, err := mysql.MySQLDriver{}.OpenConnector(s.DSN("root"))
	require.NoError(t, err)
	c, err := newClient(t.Context(), connector)
	require.NoError(t, err)
	defer c.quit()
	lastInfo := func(sql string) int {
		tables, err := c.query(sql)
		require.NoError(t, err)
		return len(tables[0].Row(len(tables[0].Rows) - 1).String("Info"))
	}
	require.Equal(t, maxLoggedStatement, lastInfo("SHOW BINLOG EVENTS"))
	for _, kind := range []string{"Gtid_list", "Previous_gtids"} {
		const list = "SELECT 1 Log_name, 1 Pos, '%s' Event_type, 1 Server_id, 1 End_log_pos, REPEAT('1',9000) Info"
		require.Equal(t, 9000, lastInfo(fmt.Sprintf(list, kind)))
	}
}
