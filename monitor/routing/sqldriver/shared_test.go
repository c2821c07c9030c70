package sqldriver

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

// wrapper connects as sqldb-logger does.
type wrapper struct {
	inner driver.Driver
	dsn   string
}

func (w wrapper) Connect(context.Context) (driver.Conn, error) { return w.inner.Open(w.dsn) }
func (w wrapper) Driver() driver.Driver                        { return w.inner }

func TestEmptyDSNGivesTheDriver(t *testing.T) {
	db := openDB(t, "")
	require.Implements(t, (*driver.DriverContext)(nil), db.Driver())
	require.ErrorIs(t, db.PingContext(t.Context()), errEmptyDSN)
	_, err := db.Driver().Open("")
	require.ErrorIs(t, err, errEmptyDSN)
}

func TestOpenSharesOneMonitor(t *testing.T) {
	t.Parallel()
	primary, replica, _ := monitored(t)
	db := sql.OpenDB(wrapper{lockstepDriver{}, "lockstep@tcp(" + replica.Addr() + "," + primary.Addr() + ")/"})
	require.Equal(t, 1, serverID(t.Context(), t, db))
	before := replica.Sessions()
	const many = 20
	var conns []*sql.Conn
	for range many {
		conn, err := db.Conn(t.Context())
		require.NoError(t, err)
		require.NoError(t, conn.PingContext(t.Context()))
		conns = append(conns, conn)
	}
	require.Less(t, replica.Sessions(), before+many/2, "the monitors' own side connections come and go")
	for _, conn := range conns {
		require.NoError(t, conn.Close())
	}
	require.NoError(t, db.Close())
}

func TestOpenKeepsHandlesApart(t *testing.T) {
	server := fakedb.New(t, fakedb.Options{})
	var ids [2]int
	var conns [2]*sql.Conn
	for i := range conns {
		db := sql.OpenDB(wrapper{lockstepDriver{}, "app@tcp(" + server.Addr() + ")/?lockstepSingle=true"})
		defer func() { require.NoError(t, db.Close()) }()
		var err error
		conns[i], err = db.Conn(t.Context())
		require.NoError(t, err)
	}
	// The first handle loses its session, and the second one has an idle session that is young enough for it.
	require.NoError(t, conns[1].QueryRowContext(t.Context(), "SELECT CONNECTION_ID()").Scan(&ids[1]))
	require.NoError(t, conns[1].Close())
	for id := range uint32(ids[1]) {
		server.Kill(id)
	}
	awaitSessions(t, server, 1)
	require.NoError(t, conns[0].QueryRowContext(t.Context(), "SELECT CONNECTION_ID()").Scan(&ids[0]))
	require.NoError(t, conns[0].Close())
	require.NotEqual(t, ids[0], ids[1])
}

// TestSharedRouterEndsAfterItsLastUser also shows that no goroutine is left, since synctest waits for all.
func TestSharedRouterEndsAfterItsLastUser(t *testing.T) {
	dsn := "app@unix(" + t.TempDir() + "/none)/?lockstepSingle=true"
	synctest.Test(t, func(t *testing.T) {
		s := sharedRouters{byDSN: map[string]*sharedRouter{}}
		routersAfter := func(d time.Duration) int {
			time.Sleep(d)
			synctest.Wait()
			s.mu.Lock()
			defer s.mu.Unlock()
			return len(s.byDSN)
		}
		first, err := s.acquire(dsn)
		require.NoError(t, err)
		s.release(dsn, first)
		require.Equal(t, 1, routersAfter(linger/2))
		second, err := s.acquire(dsn)
		require.NoError(t, err)
		require.Same(t, first, second)
		_, err = s.open(dsn)
		require.Error(t, err, "a failed connection is no user")
		require.Equal(t, 1, routersAfter(2*linger))
		s.release(dsn, second)
		require.Zero(t, routersAfter(linger))
	})
}

func TestClosedConnectionIsNoUser(t *testing.T) {
	dsn := "app@tcp(" + fakedb.New(t, fakedb.Options{}).Addr() + ")/?lockstepSingle=true"
	s := sharedRouters{byDSN: map[string]*sharedRouter{}}
	conn, err := s.open(dsn)
	require.NoError(t, err)
	r := s.byDSN[dsn]
	require.Equal(t, 1, r.users)
	require.NoError(t, conn.Close())
	require.NoError(t, conn.Close())
	require.Zero(t, r.users)
}
