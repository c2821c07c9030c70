package sqldriver

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// monitored starts a primary with server_id 1, a replica and their monitor.
func monitored(t *testing.T) (primary, replica *fakedb.Server) {
	t.Helper()
	primary = fakedb.New(t, fakedb.Options{ServerID: 1})
	replica = fakedb.New(t, fakedb.Options{
		ServerID: 2, ReadOnly: true, Replication: []fakedb.Replication{{Host: "127.0.0.1", Port: primary.Port(), ServerID: 1}},
	})
	m, err := monitor.New(monitor.Config{
		User: "lockstep", Interval: 100 * time.Millisecond, Timeout: 2 * time.Second,
		Servers: []monitor.ServerConfig{{Name: "db1", Address: primary.Addr()}, {Name: "db2", Address: replica.Addr()}},
	})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); _ = m.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-ended })
	require.Eventually(t, func() bool { return m.View().Primary != nil }, time.Minute, 10*time.Millisecond)
	return primary, replica
}

func openDB(t *testing.T, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open("lockstep", dsn)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func serverID(ctx context.Context, t *testing.T, db *sql.DB) (id int) {
	t.Helper()
	require.NoError(t, db.QueryRowContext(ctx, "SELECT @@server_id").Scan(&id))
	return id
}

func awaitSessions(t *testing.T, s *fakedb.Server, n int) {
	t.Helper()
	require.Eventually(t, func() bool { return s.Sessions() == n }, time.Minute, time.Millisecond, "%d sessions", n)
}
