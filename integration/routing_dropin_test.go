package integration

import (
	"database/sql"
	"fmt"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// TestDriverOnAPlainServer needs neither a monitor nor a privilege.
func TestDriverOnAPlainServer(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{NoReplication: true})
	s := c.Servers[0]
	open := func(password, rest string) *sql.DB {
		db, err := sql.Open("lockstep", fmt.Sprintf("%s:%s@%s&lockstepHold=1h&timeout=1m", testdb.AppUser, password, rest))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, db.Close()) })
		return db
	}
	single := "tcp(" + s.Addr() + ")/app?lockstepSingle=true"

	db := open(testdb.AppPassword, single)
	routedExec(t, db, "CREATE TABLE plain (id INT PRIMARY KEY)", "INSERT INTO plain VALUES (1)")
	require.Equal(t, "1", s.MustQuery(t, "SELECT COUNT(*) FROM app.plain"))
	const sessions = "SELECT COUNT(*) FROM information_schema.processlist WHERE user = '" + testdb.AppUser + "'"
	serverSays(t, s, sessions, "1")
	db.SetMaxIdleConns(0)
	serverSays(t, s, sessions, "0")

	require.IsType(t, &mysql.MySQLError{}, open("wrong", single).PingContext(t.Context())) //nolint:testifylint // errors.As is weaker

	err := open("wrong", "tcp("+s.Addr()+","+c.Servers[1].Addr()+")/app?parseTime=true").PingContext(t.Context())
	var refusal *mysql.MySQLError
	require.ErrorAs(t, err, &refusal)
	require.EqualValues(t, sqlcode.AccessDenied, refusal.Number)
	require.EqualError(t, err, refusal.Error())
	require.ErrorIs(t, err, routing.ErrNoPrimary)
}
