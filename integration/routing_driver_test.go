package integration

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// routedSession is a *sql.DB, *sql.Conn or *sql.Tx.
type routedSession interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

func routedExec(t *testing.T, s routedSession, statements ...string) {
	t.Helper()
	for _, q := range statements {
		_, err := s.ExecContext(t.Context(), q)
		require.NoError(t, err, q)
	}
}

func routedInt(t *testing.T, s routedSession, query string, args ...any) (n int) {
	t.Helper()
	require.NoError(t, s.QueryRowContext(t.Context(), query, args...).Scan(&n), query)
	return n
}

func routedConn(t *testing.T, db *sql.DB) *sql.Conn {
	t.Helper()
	conn, err := db.Conn(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// serverSays waits until a query has the wanted result.
func serverSays(t *testing.T, s *testdb.Server, query, want string) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool { return s.MustQuery(t, query) == want }, time.Minute, 5*time.Millisecond, query)
}

// TestRoutingAsDriver checks what programs expect of any database/sql driver. The cases share one
// cluster, in which s1 is the primary; each has its own router.
func TestRoutingAsDriver(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	c.Primary().MustExec(t, "CREATE TABLE app.items (id INT AUTO_INCREMENT PRIMARY KEY, n INT)", "INSERT INTO app.items VALUES (1, 0)",
		"CREATE PROCEDURE app.report() SELECT @@server_id", "CREATE FUNCTION app.origin() RETURNS INT NO SQL RETURN @@server_id",
		"GRANT EXECUTE ON app.* TO "+testdb.AppUser)
	require.NoError(t, c.WaitSync(t.Context()))
	for name, test := range map[string]func(*testing.T, *testdb.Cluster, *routing.Router){
		"discarded session": routedDiscard, "session state": routedIsolation, "raw": routedRaw, "splitting": routedSplitting,
		"previous statement": routedPrevious, "migration": routedMigration, "prepares": routedPrepares,
		"prepare after USE": routedPrepareAfterUse, "snapshot conflict": routedConflict, "canceled read": routedCanceledRead,
	} {
		t.Run(name, func(t *testing.T) {
			test(t, c, router(t, frozen{viewOf(c, "s1", time.Hour)}, func(o *routing.Options) {
				o.DSN, o.NoLockCheck, o.Policy = o.DSN+"?multiStatements=true", true, routing.RoundRobin
			}))
		})
	}
}

func routedDiscard(t *testing.T, c *testdb.Cluster, r *routing.Router) {
	conn := routedConn(t, r.Primary())
	routedExec(t, conn, "DO GET_LOCK('job', 0)", "START TRANSACTION", "INSERT INTO items (n) VALUES (-1)")
	require.ErrorIs(t, conn.Raw(func(any) error { return driver.ErrBadConn }), driver.ErrBadConn)
	routedExec(t, r.Primary(), "INSERT INTO items (n) VALUES (-2)")
	require.Equal(suite.Safety(t), "-2", c.Primary().MustQuery(t, "SELECT IFNULL(SUM(n), 0) FROM app.items WHERE n < 0"))
	serverSays(t, c.Primary(), "SELECT IS_FREE_LOCK('job')", "1")
}

func routedIsolation(t *testing.T, c *testdb.Cluster, r *routing.Router) {
	connector := r.Connector(routing.Strong)
	twin := sql.OpenDB(connector)
	defer func() { require.NoError(t, twin.Close()) }()
	for _, db := range []*sql.DB{r.DB(routing.Strong), sql.OpenDB(connector)} {
		routedExec(t, db, "INSERT INTO items (n) VALUES (1)")
		require.Zero(t, routedInt(t, r.Primary(), "SELECT LAST_INSERT_ID()"))
		routedExec(t, db, "SET foreign_key_checks = 0", "DO GET_LOCK('import', 0)")
		require.Equal(t, 1, routedInt(t, r.Primary(), "SELECT @@foreign_key_checks"))
		require.Equal(t, 1, routedInt(t, twin, "SELECT @@foreign_key_checks"))
		require.Zero(t, routedInt(t, db, "SELECT @@foreign_key_checks"), "the handle keeps its own state")
		require.NoError(t, db.Close())
		require.Equal(t, 1, routedInt(t, r.Primary(), "SELECT @@foreign_key_checks"))
		serverSays(t, c.Primary(), "SELECT IS_FREE_LOCK('import')", "1")
	}
}

func routedRaw(t *testing.T, _ *testdb.Cluster, r *routing.Router) {
	require.NoError(t, routedConn(t, r.DB(routing.Any)).Raw(func(dc any) error {
		raw, ok := dc.(interface {
			Exec(string, []driver.Value) (driver.Result, error)
			Query(string, []driver.Value) (driver.Rows, error)
		})
		require.True(t, ok)
		res, err := raw.Exec("INSERT INTO items (n) VALUES (1); INSERT INTO items (n) VALUES (2), (3)", nil)
		require.NoError(t, err)
		all, ok := res.(mysql.Result)
		require.True(t, ok)
		require.Equal(t, []int64{1, 2}, all.AllRowsAffected())
		rows, err := raw.Query("SELECT 1 AS one", nil)
		require.NoError(t, err)
		require.Equal(t, []string{"one"}, rows.Columns())
		return rows.Close()
	}))
}

func routedSplitting(t *testing.T, _ *testdb.Cluster, r *routing.Router) {
	db := r.DB(routing.Any)
	const insert = "INSERT INTO items (n) VALUES (@@server_id) RETURNING n"
	for query, primary := range map[string]bool{
		insert: true,
		"SELECT @@server_id FROM items WHERE id = 1 FOR UPDATE": true,
		"SELECT @@server_id * GET_LOCK('split', 0)":             true,
		"CALL report()":   true,
		"SELECT origin()": true,
		"/*lockstep=primary*/ SELECT @@server_id": true,
		"SELECT @@server_id AS 'FOR UPDATE'":      false,
		"/*ms=slave*/ CALL report()":              false,
		"SELECT /*lockstep=replica*/ origin()":    false,
	} {
		t.Run(query, func(t *testing.T) {
			id := routedInt(t, db, query)
			require.Equal(t, primary, id == 1)
			st, err := db.Prepare(query)
			require.NoError(t, err)
			defer func() { require.NoError(t, st.Close()) }()
			require.NoError(t, st.QueryRow().Scan(&id))
			require.Equal(t, primary, id == 1, "prepared")
		})
	}
	require.Zero(t, routedInt(t, r.DB(routing.Any), "SELECT GET_LOCK('split', 0)"), "the lock excludes other handles")
	tracker := routing.NewTracker(routing.Token{})
	require.NoError(t, db.QueryRowContext(routing.WithTracker(t.Context(), tracker), insert).Scan(new(int)))
	require.False(t, tracker.Token().IsEmpty(), "a write through Query is tracked")
	_, err := db.Exec("/*ms=slave*/ " + insert)
	require.Error(suite.Safety(t), err, "a wrong hint cannot write to a replica")
}

func routedPrevious(t *testing.T, _ *testdb.Cluster, r *routing.Router) {
	db := r.DB(routing.Any)
	db.SetMaxOpenConns(1)
	res, err := db.Exec("INSERT INTO items (n) VALUES (?)", 1)
	require.NoError(t, err)
	id, err := res.LastInsertId()
	require.NoError(t, err)
	require.Equal(t, 1, routedInt(t, db, "SELECT ROW_COUNT()"))
	routedExec(t, r.Primary(), "INSERT INTO items (n) VALUES (1)")
	replica := routedInt(t, db, "SELECT SQL_CALC_FOUND_ROWS @@server_id FROM seq_1_to_30 LIMIT 1")
	require.NotEqual(t, 1, replica)
	require.Equal(t, 30, routedInt(t, db, "SELECT FOUND_ROWS()"))
	require.Equal(t, replica, routedInt(t, db, "/*ms=last_used*/ SELECT @@server_id"))
	require.EqualValues(t, id, routedInt(t, db, "SELECT LAST_INSERT_ID()"))
}

// routedMigration does what golang-migrate does: it reads, locks and writes on one Conn, then closes the handle.
func routedMigration(t *testing.T, _ *testdb.Cluster, r *routing.Router) {
	r.Primary().SetMaxOpenConns(7)
	for _, db := range []*sql.DB{r.DB(routing.Any), r.Primary()} {
		conn := routedConn(t, db)
		require.Equal(t, 1, routedInt(t, conn, "SELECT DATABASE() = 'app'"))
		require.Equal(t, 1, routedInt(t, conn, "SELECT GET_LOCK(?, 60)", "migration"))
		routedExec(t, conn, "INSERT INTO items (n) VALUES (1)")
		require.Equal(t, 1, routedInt(t, conn, "SELECT @@server_id"), "it stays on the primary")
		require.Equal(t, 1, routedInt(t, conn, "SELECT RELEASE_LOCK(?)", "migration"))
		require.NoError(t, conn.Close())
		require.NoError(t, db.Close())
		for _, s := range r.Stats().Servers {
			require.Zero(t, s.InUse+s.Idle, "connections left on %s", s.Name)
		}
	}
	_, _, err := r.Exec(t.Context(), "INSERT INTO items (n) VALUES (1)")
	require.NoError(t, err)
	require.Equal(t, 7, r.Primary().Stats().MaxOpenConnections)
}

func routedPrepares(t *testing.T, c *testdb.Cluster, r *routing.Router) {
	onReplicas := func(status string) (sum int) {
		for _, s := range c.Servers[1:] {
			n, err := strconv.Atoi(s.MustQuery(t, "SELECT variable_value FROM information_schema.global_status WHERE variable_name='"+status+"'"))
			require.NoError(t, err)
			sum += n
		}
		return sum
	}
	before := onReplicas("COM_STMT_PREPARE")
	st, err := r.DB(routing.Any).Prepare("SELECT ?")
	require.NoError(t, err)
	defer func() { require.NoError(t, st.Close()) }()
	const workers = 16
	var group errgroup.Group
	group.SetLimit(workers)
	for i := range 4000 {
		group.Go(func() error { return st.QueryRow(i).Scan(new(int)) })
	}
	require.NoError(t, group.Wait())
	prepares := onReplicas("COM_STMT_PREPARE") - before
	t.Log("prepares:", prepares)
	require.LessOrEqual(t, prepares, 2*workers, "one for each connection to a replica")
}

func routedPrepareAfterUse(t *testing.T, _ *testdb.Cluster, r *routing.Router) {
	const query = "SELECT DATABASE() = ?"
	conn := routedConn(t, r.Primary())
	st, err := conn.PrepareContext(t.Context(), query)
	require.NoError(t, err)
	defer func() { require.NoError(t, st.Close()) }()
	routedExec(t, conn, "USE information_schema")
	require.Equal(t, 1, routedInt(t, conn, query, "information_schema"))
	const closed = "SELECT variable_value FROM session_status WHERE variable_name = 'COM_STMT_CLOSE'"
	require.Equal(t, 1, routedInt(t, conn, closed), "the second statement was closed on the server")
}

func routedConflict(t *testing.T, c *testdb.Cluster, r *routing.Router) {
	if routedInt(t, r.Primary(), "SELECT COUNT(*) FROM information_schema.session_variables WHERE variable_name LIKE '%snapshot_isolation'") == 0 {
		t.Skip("the server has no innodb_snapshot_isolation")
	}
	routedExec(t, r.Primary(), "SET innodb_snapshot_isolation = ON")
	attempts := 0
	require.NoError(t, r.Retry(t.Context(), func(tx *sql.Tx) error {
		n := routedInt(t, tx, "SELECT n FROM items WHERE id = 1")
		if attempts++; attempts == 1 {
			c.Primary().MustExec(t, "UPDATE app.items SET n = 10 WHERE id = 1")
		}
		_, err := tx.Exec("UPDATE items SET n = ? WHERE id = 1", n+1)
		return err
	}))
	require.Equal(suite.Safety(t), 11, routedInt(t, r.Primary(), "SELECT n FROM items WHERE id = 1"))
}

func routedCanceledRead(t *testing.T, c *testdb.Cluster, r *routing.Router) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	conn, ended := routedConn(t, r.Primary()), make(chan error, 1)
	go func() { ended <- conn.QueryRowContext(ctx, "SELECT SLEEP(600)").Scan(new(int)) }()
	awaitStatements(t, c.Primary(), "SELECT SLEEP", 1)
	cancel()
	require.Equal(t, context.Canceled, <-ended, "a read has no unknown outcome")
	require.ErrorIs(t, conn.PingContext(t.Context()), driver.ErrBadConn, "the primary has not changed")
}

// awaitStatements waits until a server runs n statements that start with prefix.
func awaitStatements(t *testing.T, s *testdb.Server, prefix string, n int) {
	t.Helper()
	serverSays(t, s, "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE '"+prefix+"%'", strconv.Itoa(n))
}

// TestRoutingCustomDialer connects through the application's dialer and can still cut that connection.
func TestRoutingCustomDialer(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{NoReplication: true})
	s, dialed := c.Servers[0], make(chan string, 10)
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		dialed <- address
		return new(net.Dialer).DialContext(ctx, "tcp", s.Addr())
	}
	mysql.RegisterDialContext("tunnel", dial)
	defer mysql.DeregisterDialContext("tunnel")
	cfg, err := mysql.ParseDSN(appDSN)
	require.NoError(t, err)
	cfg.DialFunc = func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) }
	tunnel := strings.Replace(appDSN, "@/", "@tunnel(any)/", 1)
	for i, test := range []struct {
		dsn, address string
		config       *mysql.Config
	}{{tunnel, s.Addr(), nil}, {tunnel, "project:region:instance", nil}, {"", s.Addr(), cfg}} {
		r := router(t, frozen{viewOf(c, "s1", time.Hour)}, func(o *routing.Options) {
			o.DSN, o.Config, o.NoLockCheck = test.dsn, test.config, true
			o.Servers = map[string]routing.ServerOptions{"s1": {Address: test.address}}
		})
		sleep, ended := "DO "+strconv.Itoa(i)+", SLEEP(120)", make(chan error, 1)
		go func() {
			_, err := r.Primary().Exec(sleep)
			ended <- err
		}()
		awaitStatements(t, s, sleep, 1)
		require.Len(t, dialed, 1)
		require.Equal(t, test.address, <-dialed)
		require.NoError(t, r.Close())
		require.ErrorIs(suite.Safety(t), <-ended, routing.ErrOutcomeUnknown)
	}
}
