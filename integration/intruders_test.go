package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
)

// sessionOf logs in over the socket, without a password.
func sessionOf(t *testing.T, s *testdb.Server, user string) (conn *sqlx.Conn, id uint64) {
	t.Helper()
	cfg := mysql.NewConfig()
	cfg.User, cfg.Net, cfg.Addr, cfg.Logger = user, "unix", s.Socket(), &mysql.NopLogger{}
	db, err := sqlx.Open("mysql", cfg.FormatDSN())
	require.NoError(t, err)
	conn, err = db.Connx(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = conn.Close(), db.Close() })
	require.NoError(t, conn.GetContext(t.Context(), &id, "SELECT CONNECTION_ID()"))
	return conn, id
}

// intruders lets one kind of session after another take the lock of a single server before a monitor starts.
// Each has a waiter behind it, whose end shows that the monitor has inspected the server.
func intruders(t *testing.T, version string) {
	t.Helper()
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: testdb.Options{Version: version, Operate: true}})
	s, privilege := c.Primary(), "SLAVE MONITOR"
	if s.Socket() == "" {
		t.Skip("the server has no socket")
	}
	if s.MySQL() {
		privilege = "REPLICATION CLIENT"
	}
	s.MustExec(t, "CREATE USER guest, maxscale, member, dropped, revoked", "GRANT SELECT, INSERT ON *.* TO guest", "CREATE ROLE watcher",
		"GRANT "+privilege+" ON *.* TO maxscale, watcher, dropped, revoked", "GRANT watcher TO member")
	names, err := locks.NewNames("", "", locks.Agreement{})
	require.NoError(t, err)
	for _, x := range []struct {
		user, before, after string
		marker, killed      bool
	}{
		{user: "guest", killed: true},
		{user: "maxscale"},
		{user: "member"},
		{user: "dropped", after: "DROP USER dropped"},
		{user: "revoked", after: "REVOKE " + privilege + " ON *.* FROM revoked", marker: true},
		{user: testdb.MonitorUser, before: "CREATE USER ''@localhost", killed: true},
		{user: testdb.MonitorUser, marker: true},
	} {
		if x.before != "" {
			s.MustExec(t, x.before)
		}
		noLocks(t, time.Minute, s)
		conn, id := sessionOf(t, s, x.user)
		_, err := conn.ExecContext(t.Context(), fmt.Sprintf("DO GET_LOCK('%s',0), IF(%t,GET_LOCK('%s',0),0)", names.Server, x.marker, names.Marker))
		require.NoError(t, err)
		if x.after != "" {
			s.MustExec(t, x.after)
		}
		exists := func(t testing.TB, id uint64, condition string) bool {
			return s.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE ID=? AND "+condition, id) == "1"
		}
		waiter, waiterID := sessionOf(t, s, "guest")
		go func() { _, _ = waiter.ExecContext(t.Context(), "DO GET_LOCK('"+names.Server+"', 600)") }()
		suite.Eventually(t, func(t testing.TB) bool { return exists(t, waiterID, "STATE='User lock'") }, time.Minute, poll)

		m := start(t, configOf(c, operating, slower))
		suite.Eventually(t, func(t testing.TB) bool {
			return !exists(t, waiterID, "TRUE")
		}, time.Minute, poll, "the waiter behind %s", x.user)
		if x.killed {
			until(t, m, 10*time.Second, "s1 is offered despite "+x.user, func(v monitor.View) bool { return offers("s1")(v) && v.Monitor.Primary })
			until(t, m, 10*time.Second, "the note", func(v monitor.View) bool { return contains(fmt.Sprint(v.Notes), "was killed") })
		} else {
			v := until(t, m, 10*time.Second, "the fault", hasFault("forged_server_lock", "s1"))
			kill := fmt.Sprintf("KILL %d on s1", id)
			require.NotNil(t, v.Outage)
			require.Contains(t, v.Outage.Remedy, kill)
			require.Contains(t, v.Readiness.Blockers[0].Remedy, kill, "%v", v.Readiness.Blockers)
			require.NotContains(t, fmt.Sprint(v.Reason, v.Readiness.Blockers), "other monitors")
			require.Len(t, v.Monitors, 1)
			never(suite.Safety(t), m, 500*time.Millisecond, x.user+" lost its lock", func(v monitor.View) bool { return v.Monitor.Primary })
			s.MustExec(t, fmt.Sprintf("KILL %d", id))
		}
		m.stop()
	}
}

func TestIntruders(t *testing.T) {
	t.Parallel()
	intruders(t, "")
}

func TestMySQLIntruders(t *testing.T) {
	t.Parallel()
	intruders(t, testdb.MySQL)
}
