package checks

import (
	"context"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
)

// lockedServer gives up on WriteLock, answers its confirmation with an error code, and the listed queries with one session.
type lockedServer struct {
	executor.SideReader
	code   uint16
	listed map[string]bool
}

func (s lockedServer) Look(_ context.Context, _, sql string) ([]sqlrows.Table, error) {
	if sql == serversql.WriteLock {
		return nil, &mysql.MySQLError{Number: 1205}
	}
	if sql == serversql.ConfirmWriteLock {
		return nil, &mysql.MySQLError{Number: s.code}
	}
	table := sqlrows.Table{Columns: []string{"ID", "USER", "HOST"}}
	if s.listed[sql] {
		table.Rows = [][]*string{{new("7"), new("dump"), new("localhost")}}
	}
	return []sqlrows.Table{table}, nil
}

func TestOnlyAGrantedReadLockCounts(t *testing.T) {
	t.Parallel()
	const lockWait, sameName = 1205, 1551
	named := &readLock{[]topology.Session{{ID: 7, User: "dump", Host: "localhost"}}}
	for name, x := range map[string]struct {
		flavor topology.Flavor
		code   uint16
		listed string
		want   *readLock
	}{
		"held":           {topology.MariaDB, lockWait, mariadbLockSuspects, named},
		"holder unknown": {topology.MariaDB, lockWait, "", &readLock{}},
		"requested":      {topology.MariaDB, lockWait, mariadbLockRequests, nil},
		"another probe":  {topology.MariaDB, sameName, mariadbLockSuspects, nil},
		"held, MySQL":    {topology.MySQL, 0, mysqlLockHolders, named},
		"none, MySQL":    {topology.MySQL, 0, "", nil},
	} {
		side := lockedServer{code: x.code, listed: map[string]bool{x.listed: true}}
		require.Equal(t, x.want, findReadLock(t.Context(), side, "s1", x.flavor), name)
	}
}
