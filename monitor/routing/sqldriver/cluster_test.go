package sqldriver

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// monitored starts a primary with server_id 1, a replica and their monitor, and returns the first view that names the primary.
// The monitor is a process: if a test here imported package monitor, every application would download that package's libraries.
func monitored(t *testing.T) (primary, replica *fakedb.Server, v view.View) {
	t.Helper()
	primary = fakedb.New(t, fakedb.Options{ServerID: 1})
	replica = fakedb.New(t, fakedb.Options{
		ServerID: 2, ReadOnly: true, Replication: []fakedb.Replication{{Host: "127.0.0.1", Port: primary.Port(), ServerID: 1}},
	})
	daemon := binaries.Current(t).Start(t, fmt.Sprintf(`[cluster.main]
user = "lockstep"
password = ""
interval = "200ms"
timeout = "2s"
state_schema = ""
server = [{name = "db1", address = %q}, {name = "db2", address = %q}]`, primary.Addr(), replica.Addr()))
	require.Eventually(t, func() bool {
		body, err := daemon.Get(t.Context(), "/v1/clusters/main")
		return err == nil && json.Unmarshal(body, &v) == nil && v.Primary != nil
	}, time.Minute, 10*time.Millisecond)
	return primary, replica, v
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
