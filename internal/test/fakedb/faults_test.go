package fakedb_test

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

func TestFail(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	a := dial(t, s.Addr())
	s.Fail("GET_LOCK('y'", 1205)
	lines, err := a.query("SELECT GET_LOCK('x',0) AS x;SELECT GET_LOCK('y',0) AS y;SELECT GET_LOCK('z',0) AS z")
	var my *mysql.MySQLError
	require.ErrorAs(t, err, &my)
	require.Equal(t, uint16(1205), my.Number)
	require.Equal(t, []string{"x", "1"}, lines)
	require.Zero(t, s.Owner("y"))
	require.Zero(t, s.Owner("z"))
	require.Equal(t, "1", a.get("SELECT GET_LOCK('y',0)"))
}

func TestHang(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	a := dial(t, s.Addr())
	s.Hang("GET_LOCK('y'")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	rows, err := a.c.QueryContext(ctx, "SELECT GET_LOCK('x',0);SELECT GET_LOCK('y',0);SET GLOBAL read_only=1")
	require.NoError(t, err)
	defer func() { _ = rows.Close() }() // its connection will have been closed
	require.True(t, rows.Next(), "the first statement is answered")
	time.AfterFunc(50*time.Millisecond, cancel)
	require.False(t, rows.NextResultSet())
	require.ErrorIs(t, rows.Err(), context.Canceled)
	require.Eventually(t, func() bool { return s.Sessions() == 0 }, time.Minute, time.Millisecond, "the client has closed it")
	require.Equal(t, "1", dial(t, s.Addr()).get("SELECT @@global.read_only"), "the server has gone on")
}

func TestMaxConnections(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	a := dial(t, s.Addr())
	s.SetMaxConnections(1)
	db, err := sql.Open("mysql", "monitor@tcp("+s.Addr()+")/")
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	var my *mysql.MySQLError
	require.ErrorAs(t, db.PingContext(t.Context()), &my)
	require.Equal(t, "1040 Too many connections", fmt.Sprint(my.Number, " ", my.Message))
	a.close()
	require.Eventually(t, func() bool { return db.PingContext(t.Context()) == nil }, time.Minute, time.Millisecond)
}
