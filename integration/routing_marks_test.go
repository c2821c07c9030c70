package integration

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// defaultLog has what slog.Default has been given since the first call.
var defaultLog = sync.OnceValue(func() *sharedLog {
	l := &sharedLog{}
	slog.SetDefault(slog.New(slog.NewTextHandler(l, nil)))
	return l
})

type sharedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *sharedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *sharedLog) about(word string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(strings.Split(l.text.String(), "\n"), func(line string) bool { return !strings.Contains(line, word) })
}

func TestReadsFollowMarks(t *testing.T) {
	t.Parallel()
	readsFollowMarks(t, prepared(t, 3), "SLAVE MONITOR", true)
}

func TestMySQLReadsFollowMarks(t *testing.T) {
	t.Parallel()
	readsFollowMarks(t, preparedMySQL(t, 3), "REPLICATION CLIENT", false)
}

// readsFollowMarks uses a driver, which knows the servers only by their addresses, and a router with names of its own.
func readsFollowMarks(t *testing.T, c *testdb.Cluster, statusPrivilege string, fromLocks bool) {
	t.Helper()
	log, user := defaultLog(), fmt.Sprint("reader", time.Now().UnixNano())
	c.Primary().MustExec(t, "CREATE USER "+user+" IDENTIFIED BY 'secret'", "GRANT SELECT ON app.* TO "+user,
		"GRANT PROCESS, "+statusPrivilege+" ON *.* TO "+user)
	_, m, _ := routedOver(t, c, configOf(c, func(cfg *monitor.Config) { cfg.Servers[2].Maintenance = true }))
	open := func(parameters string) *sql.DB {
		db, err := sql.Open("lockstep", fmt.Sprintf("%s:secret@tcp(%s,%s,%s)/app?lockstepUser=%s%s",
			user, c.Servers[0].Addr(), c.Servers[1].Addr(), c.Servers[2].Addr(), testdb.MonitorUser, parameters))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, db.Close()) })
		return db
	}
	require.Equal(t, 1, serverID(t, open("")))
	require.Empty(t, log.about(user), "a DSN that reads from the primary lacks nothing")

	handles := []*sql.DB{open("&lockstepRead=any")}
	if fromLocks {
		cfg := routing.LocksConfig{User: user, Password: "secret", TrustedUsers: []string{testdb.MonitorUser},
			Interval: fastInterval, Timeout: fastTimeout, WaitTimeoutFloor: time.Second}
		for i, s := range c.Servers {
			cfg.Servers = append(cfg.Servers, routing.LockServer{Name: fmt.Sprint("host", i), Address: s.Addr()})
		}
		source, err := routing.FromLocks(cfg)
		require.NoError(t, err)
		handles = append(handles, router(t, source, holding(time.Minute)).DB(routing.Any))
	}
	readFrom := func(why string, want ...int) {
		t.Helper()
		for _, db := range handles {
			require.Eventually(t, func() bool { return slices.Equal(want, answering(t.Context(), db)) }, time.Minute, poll, why)
		}
	}
	for end := time.Now().Add(time.Minute); len(log.about(user)) < len(handles) && time.Now().Before(end); {
		for _, db := range handles {
			require.Equal(suite.Safety(t), 1, serverID(t, db), "the grant is missing")
		}
	}
	logged := log.about(user)
	require.Len(t, logged, len(handles))
	require.NotContains(t, logged[0], "secret")
	_, grant, _ := strings.Cut(strings.TrimSuffix(logged[0], `"`), "run on the primary: ")
	c.Primary().MustExec(t, grant)
	readFrom("s3 is in maintenance in the monitor's file", 2)

	c.Primary().MustExec(t, "REVOKE SELECT ON lockstep.* FROM "+user)
	readFrom("the grant is revoked", 1)
	c.Primary().MustExec(t, grant)
	readFrom("the grant is back", 2)
	require.Len(t, log.about(user), len(handles))

	held, err := handles[0].BeginTx(t.Context(), &sql.TxOptions{ReadOnly: true})
	require.NoError(t, err)
	defer func() { _ = held.Rollback() }()
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "off"})
	accepted(t, m, monitor.Command{Action: monitor.ActDrain, Server: "s2", Value: "on"})
	readFrom("s2 is drained", 3)
	require.NoError(t, held.QueryRowContext(t.Context(), "SELECT 1").Scan(new(int)), "a drain lets a transaction finish")
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s2", Value: "on"})
	serverSays(t, c.Servers[1], "SELECT COUNT(*) FROM information_schema.processlist WHERE db='app' AND user='"+user+"'", "0")

	// No monitor announces a flashback, and only one copy has its row.
	m.stop()
	readFrom("no monitor runs", 3)
	c.Primary().MustExec(t, "SET sql_log_bin=0", `INSERT INTO lockstep.state
		SELECT cluster, 'rebuild s3', '{"phase":"replacing"}', 1, monitor, at FROM lockstep.state WHERE name='server s2'`)
	readFrom("s3 is being repaired, and there is no primary", 0)
}

// answering returns the server_id of each server that answers some reads, and zero for a read that fails.
func answering(ctx context.Context, db *sql.DB) []int {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // a read waits for a primary
	defer cancel()
	ids := map[int]bool{}
	for range 8 {
		var id int
		_ = db.QueryRowContext(ctx, "SELECT @@server_id").Scan(&id)
		ids[id] = true
	}
	return slices.Sorted(maps.Keys(ids))
}
