package integration

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor/routing"
	"github.com/lockstep-ha/lockstep/topology"
)

// waysToCommit insert one row into the table marks, each by another path through the router.
var waysToCommit = map[string]func(context.Context, *routing.Router) error{
	"Exec": func(ctx context.Context, r *routing.Router) error {
		return errorOf(r.Primary().ExecContext(ctx, addMark))
	},
	"prepared": func(ctx context.Context, r *routing.Router) error {
		return errorOf(r.Primary().ExecContext(ctx, addMark+" + ?", 0))
	},
	"Query":     firstRowOf(addMark),
	"RETURNING": firstRowOf(addMark + " RETURNING n"),
	"CALL":      firstRowOf("CALL mark()"),
	"later result": func(ctx context.Context, r *routing.Router) error {
		return r.Primary().QueryRowContext(ctx, "SELECT 1; "+addMark).Scan(new(int))
	},
	"Commit":          inRetry(addMark),
	"textual COMMIT":  inRetry(addMark, "COMMIT"),
	"implicit commit": inRetry(addMark, "BEGIN"),
	"BeginTx": onConn(func(ctx context.Context, c *sql.Conn) error {
		if _, err := c.ExecContext(ctx, "BEGIN; "+addMark); err != nil {
			return err
		}
		tx, err := c.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		return tx.Rollback()
	}),
	"Raw": onConn(func(ctx context.Context, c *sql.Conn) error {
		return c.Raw(func(raw any) error {
			execer, ok := raw.(driver.ExecerContext)
			if !ok {
				return errors.ErrUnsupported
			}
			return errorOf(execer.ExecContext(ctx, addMark, nil))
		})
	}),
}

const addMark = "INSERT INTO marks SET n = 1"

func errorOf[T any](_ T, err error) error { return err }

// firstRowOf ignores the error of Close, as most programs do.
func firstRowOf(query string) func(context.Context, *routing.Router) error {
	return func(ctx context.Context, r *routing.Router) error {
		rows, err := r.Primary().QueryContext(ctx, query)
		if err != nil {
			return err
		}
		defer rows.Close()
		rows.Next()
		return rows.Err()
	}
}

func inRetry(statements ...string) func(context.Context, *routing.Router) error {
	return func(ctx context.Context, r *routing.Router) error {
		return r.Retry(ctx, func(tx *sql.Tx) (err error) {
			for _, s := range statements {
				err = errors.Join(err, errorOf(tx.ExecContext(ctx, s)))
			}
			return err
		})
	}
}

func onConn(use func(context.Context, *sql.Conn) error) func(context.Context, *routing.Router) error {
	return func(ctx context.Context, r *routing.Router) error {
		c, err := r.Primary().Conn(ctx)
		if err != nil {
			return err
		}
		defer c.Close()
		return use(ctx, c)
	}
}

// commitSources are the sources that differ in what they know about the replicas.
func commitSources(t *testing.T, c *testdb.Cluster, m running) map[string]routing.Source {
	sources := map[string]routing.Source{"monitor": routing.FromMonitor(m.Monitor)}
	if c.Primary().MySQL() {
		return sources
	}
	cfg := routing.LocksConfig{User: testdb.MonitorUser, Password: testdb.MonitorPassword, TrustedUsers: []string{testdb.MonitorUser},
		Interval: fastInterval, Timeout: fastTimeout, WaitTimeoutFloor: time.Second}
	for _, s := range c.Servers {
		cfg.Servers = append(cfg.Servers, routing.LockServer{Name: s.Name(), Address: s.Addr()})
	}
	var err error
	sources["locks"], err = routing.FromLocks(cfg)
	require.NoError(t, err)
	return sources
}

// MariaDB reports success to a whole commit group if its leader is killed.
func TestRoutingKilledCommits(t *testing.T) {
	t.Parallel()
	c := prepared(t, 2)
	primary, replica := c.Primary(), c.Servers[1]
	version, _ := topology.ParseVersion(primary.MustQuery(t, "SELECT @@version"))
	if primary.MySQL() || !acks.CountsKills(version) {
		t.Skip("the server does not end a wait at a KILL, or does not count that")
	}
	primary.MustExec(t, "CREATE TABLE app.marks (n INT)", "GRANT EXECUTE ON app.* TO "+testdb.AppUser,
		"CREATE PROCEDURE app.mark() BEGIN "+addMark+"; SELECT 1; END")
	m := leader(t, configOf(c, watchOnly))
	routers := map[string]*routing.Router{}
	for name, source := range commitSources(t, c, m) {
		routers[name] = router(t, source, holding(time.Second), func(o *routing.Options) { o.DSN += "?multiStatements=true" })
		primaryIs(t, routers[name], "s1")
	}
	commits := len(routers) * len(waysToCommit)
	commitAll := func(meanwhile func()) map[string]error {
		var mu sync.Mutex
		var wg sync.WaitGroup
		results := map[string]error{}
		begin := func(way string) {
			for source, r := range routers {
				wg.Go(func() {
					err := waysToCommit[way](t.Context(), r)
					mu.Lock()
					defer mu.Unlock()
					results[source+", "+way] = err
				})
			}
		}
		// A procedure must not lead the group: the KILL would also fail its next statement, so that no success is reported.
		for way := range waysToCommit {
			if way != "CALL" {
				begin(way)
			}
		}
		waiting := fmt.Sprintf("SELECT COUNT(*) >= %d FROM information_schema.PROCESSLIST "+
			"WHERE user = '%s' AND command <> 'Sleep' AND time_ms > 50", commits-len(routers), testdb.AppUser)
		suite.Eventually(t, func(t testing.TB) bool { return primary.MustQuery(t, waiting) == "1" }, time.Minute, 10*time.Millisecond)
		begin("CALL")
		meanwhile()
		wg.Wait()
		return results
	}
	killLeader := func() {
		const leader = "SELECT COALESCE(MAX(id), 0) FROM information_schema.PROCESSLIST WHERE state LIKE '%semi-sync ACK%'"
		suite.Eventually(t, func(t testing.TB) bool { return primary.MustQuery(t, leader) != "0" }, time.Minute, 10*time.Millisecond)
		time.Sleep(time.Second) // beyond the window, also if the router takes this busy server for a distant one
		primary.MustExec(t, "KILL QUERY "+primary.MustQuery(t, leader))
	}
	primary.MustExec(t, fmt.Sprint("SET GLOBAL binlog_commit_wait_usec=60000000, binlog_commit_wait_count=", commits))

	replica.MustExec(t, "STOP SLAVE IO_THREAD")
	for name, err := range commitAll(killLeader) {
		require.ErrorIs(suite.Safety(t), err, routing.ErrOutcomeUnknown, name)
	}
	require.Equal(suite.Safety(t), fmt.Sprint(commits), primary.MustQuery(t, "SELECT COUNT(*) FROM app.marks"), "each is committed once")

	replica.MustExec(t, "START SLAVE IO_THREAD")
	require.NoError(t, c.WaitSync(t.Context()))
	replica.MustExec(t, "STOP SLAVE IO_THREAD")
	for name, err := range commitAll(func() {
		killLeader()
		replica.MustExec(t, "START SLAVE IO_THREAD")
	}) {
		require.NoError(t, err, name)
	}
}

func TestRoutingSlowCommits(t *testing.T)        { t.Parallel(); slowCommits(t, prepared(t, 2)) }
func TestRoutingSlowCommitsOnMySQL(t *testing.T) { t.Parallel(); slowCommits(t, preparedMySQL(t, 2)) }

// slowCommits requires that the check harms no application on a healthy cluster.
func slowCommits(t *testing.T, c *testdb.Cluster) {
	c.Primary().MustExec(t, "CREATE TABLE app.marks (n TINYINT)",
		"CREATE USER single IDENTIFIED BY 'single' WITH MAX_USER_CONNECTIONS 1", "GRANT INSERT ON app.* TO single")
	source := routing.FromMonitor(leader(t, configOf(c)).Monitor)
	const slow = "INSERT IGNORE INTO marks SET n = 1000 + SLEEP(0.2)"

	r := router(t, source, holding(time.Minute))
	conn := routedConn(t, r.Primary())
	for query, want := range map[string]string{"ROW_COUNT()": "1", "@@warning_count > 0": "1"} {
		routedExec(t, conn, slow)
		var got string
		require.NoError(t, conn.QueryRowContext(t.Context(), "SELECT "+query).Scan(&got))
		require.Equal(t, want, got, query)
	}

	r = router(t, source, holding(time.Minute), func(o *routing.Options) { o.DSN = "single:single@/app" })
	conn = routedConn(t, r.Primary())
	routedExec(t, conn, slow)
	rows, err := conn.QueryContext(t.Context(), slow)
	require.NoError(t, err)
	require.NoError(t, errors.Join(rows.Err(), rows.Close())) //nolint:sqlclosecheck // the next statement needs the session
	var name, asked string
	require.NoError(t, conn.QueryRowContext(t.Context(), "SHOW SESSION STATUS LIKE 'Com_show_status'").Scan(&name, &asked))
	require.Contains(t, []string{"3", "4"}, asked, "both commits were checked on their own session")
}
