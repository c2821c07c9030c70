package backend

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

func TestShareable(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]bool{
		"SELECT 1;SHOW BINARY LOGS":          true,
		shortLockWait + ";SELECT 1":          true,
		serversql.WriteLock:                  true,
		"SELECT 1;FLUSH BINARY LOGS":         false,
		"SET SESSION sql_log_bin=0;SELECT 1": false,
		"SELECT GET_LOCK('a',0)":             false,
	} {
		require.Equal(t, want, shareable(sql), sql)
	}
}

func TestSideConnection(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	f, _ := fleetOf(t, s)
	connection := func() uint64 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		tables, err := f.Look(ctx, "s1", "SELECT CONNECTION_ID() AS id")
		require.NoError(t, err)
		id, _, err := tables[0].Row(0).Uint("id")
		require.NoError(t, err)
		return id
	}
	first := connection()
	_, err := f.Look(t.Context(), "s1", "SELECT @@no_such_variable")
	require.Error(t, err)
	require.Equal(t, first, connection(), "a refused query does not end the connection")

	hanging, err := f.prober("s1").borrow(t.Context(), allowance.Check, true)
	require.NoError(t, err)
	require.NotEqual(t, first, connection(), "a query that hangs holds up no other")
	hanging.end(nil)
	require.Equal(t, first, connection())

	require.True(t, s.Kill(uint32(first)))
	second := connection()
	require.Equal(t, second, connection(), "a killed connection is replaced without an error")

	f.SetPassword("s1", "new")
	require.Nil(t, f.prober("s1").side.idle, "the next query tests the new password")
	f.SetPassword("s1", "")

	s.SetVariable("max_connections", "0")
	reserved := connection()
	require.NotEqual(t, reserved, connection(), "the administrators' connection of a full server is not kept")
}
