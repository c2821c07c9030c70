package life

import (
	"crypto/sha256"
	"database/sql"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

//go:embed testdata/shop.sql
var shop string

func writerTable(i int) string { return fmt.Sprintf("app.request%d", i) }

// createShop creates the schema. Each row of a writer is a purchase by one of that writer's own 40 customers.
func (l *life) createShop(s *testdb.Server) {
	s.MustExec(l.t, strings.Split(shop, "\n\n")...)
	replicationStatus := "SLAVE MONITOR"
	if s.MySQL() {
		replicationStatus = "REPLICATION CLIENT"
	}
	s.MustExec(l.t, "GRANT PROCESS, "+replicationStatus+" ON *.* TO app") // for the driver
	for i := range 2 {
		s.MustExec(l.t, testdb.WriterTable(writerTable(i)), fmt.Sprintf(
			"CREATE DEFINER = app TRIGGER %[1]s AFTER INSERT ON %[1]s FOR EACH ROW CALL app.buy(%d + NEW.id %% 40, 'web')",
			writerTable(i), 40*i))
	}
}

// startWriters starts a writer on each daemon's write port, for the rest of the life.
func (l *life) startWriters() {
	for i, d := range l.daemons {
		port := func() (string, bool) {
			time.Sleep(50 * time.Millisecond) // a stopped daemon refuses at once
			return d.writes, true
		}
		options := testdb.WriterOptions{Table: writerTable(i), Every: 100 * time.Millisecond, Dial: l.dialGated}
		l.writers = append(l.writers, testdb.StartWriter(l.t.Context(), port, options))
	}
}

// startImport fills a new table on the primary as fast as it can.
func (l *life) startImport() *testdb.Writer {
	address, table := l.primary.Addr(), fmt.Sprintf("app.import%d", len(l.writers))
	l.primary.MustExec(l.t, testdb.WriterTable(table))
	w := testdb.StartWriter(l.t.Context(), func() (string, bool) { return address, true },
		testdb.WriterOptions{Table: table, Clients: 12, Every: time.Millisecond})
	l.writers = append(l.writers, w)
	require.NoError(l.t, w.WaitAcked(l.t.Context(), 200))
	time.Sleep(time.Duration(l.random.IntN(100)) * time.Millisecond) // to any point of a group commit
	return w
}

func (l *life) awaitWrites() {
	l.t.Helper()
	for i, d := range l.daemons {
		if d.answers() {
			require.NoError(l.t, l.writers[i].WaitAcked(l.t.Context(), 3), "the write port of %s", d.name)
		}
	}
}

func (l *life) confirmed() (rows int) {
	for _, w := range l.writers {
		rows += w.Snapshot().Acked
	}
	return rows
}

// connect opens one connection of the application.
func (l *life) connect(address string) *sqlx.DB {
	return l.connectAs(testdb.AppUser, testdb.AppPassword, address)
}

func (l *life) connectAs(user, password, address string) *sqlx.DB {
	c := mysql.NewConfig()
	c.User, c.Passwd, c.DBName = user, password, testdb.AppDatabase
	c.Net, c.Addr, c.ReadTimeout, c.Logger = "tcp", address, commandLimit, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(c)
	require.NoError(l.t, err)
	db := sqlx.NewDb(sql.OpenDB(connector), "mysql")
	db.SetMaxOpenConns(1)
	return db
}

// analyst is the shop's account in keep_connections.
const analyst = "analyst"

// blockAppliers makes replication on some replicas wait for an analyst's row lock.
func (l *life) blockAppliers(replicas ...*testdb.Server) (release func()) {
	var sessions []*sqlx.DB
	for _, s := range replicas {
		db := l.connectAs(analyst, "analyst-secret", s.Addr())
		sessions = append(sessions, db)
		for _, statement := range []string{"BEGIN", "SELECT * FROM product WHERE id = 1 LOCK IN SHARE MODE"} {
			_, err := db.ExecContext(l.t.Context(), statement)
			require.NoError(l.t, err)
		}
	}
	l.primary.MustExec(l.t, "UPDATE app.product SET description = CONCAT(description, '!') WHERE id = 1")
	return func() {
		for _, db := range sessions {
			require.NoError(l.t, db.Close())
		}
	}
}

// requireIntact checks that the application works, and that all servers have the same data, with every confirmed row.
func (l *life) requireIntact() {
	l.t.Helper()
	const jobRuns = "SELECT runs FROM app.job"
	runs := l.primary.MustQuery(l.t, jobRuns)
	l.awaitWrites()
	suite.Eventually(l.t, func(t testing.TB) bool { return l.primary.MustQuery(t, jobRuns) != runs }, patience, poll, "the event runs")
	for _, d := range l.daemons {
		l.requireReads(d)
	}

	var tables []string
	require.NoError(l.t, l.primary.Root().SelectContext(l.t.Context(), &tables,
		"SELECT CONCAT('app.', TABLE_NAME) FROM information_schema.TABLES WHERE TABLE_SCHEMA='app' AND TABLE_TYPE='BASE TABLE'"))
	l.awaitReplicas()
	// The writers and the event wait during the comparison.
	l.observer.withheld.Store(true)
	defer l.observer.withheld.Store(false)
	locker := l.connect(l.primary.Addr())
	defer locker.Close()
	_, err := locker.ExecContext(l.t.Context(), "LOCK TABLES "+strings.Join(tables, " READ, ")+" READ")
	require.NoError(l.t, err)
	l.awaitReplicas()

	safety := suite.Safety(l.t)
	want := l.digests(l.primary, tables)
	for _, s := range l.replicas() {
		require.Equal(safety, want, l.digests(s, tables), "%s differs from the primary", s.Name())
		require.Contains(safety, []string{"1", "ON"}, s.MustQuery(l.t, "SELECT @@read_only"), s.Name())
		require.NotEqual(l.t, "ENABLED", s.MustQuery(l.t, "SELECT STATUS FROM information_schema.EVENTS"), "the event on %s", s.Name())
	}
	for _, w := range l.writers {
		lost, twice, _, err := w.Check(l.t.Context(), l.primary)
		require.NoError(safety, err)
		require.Empty(safety, lost, "confirmed rows are lost")
		require.Empty(safety, twice, "rows were written twice")
	}
	require.Equal(safety, "0", l.primary.MustQuery(l.t,
		"SELECT (SELECT COUNT(*) FROM app.request0) + (SELECT COUNT(*) FROM app.request1) - COUNT(*) FROM app.order"),
		"each request has one order")
}

// requireReads checks the shop's books through a read port.
func (l *life) requireReads(d *daemon) {
	db := l.connect(d.reads)
	defer db.Close()
	suite.Eventually(l.t, func(t testing.TB) bool {
		var balance string
		require.NoError(t, db.GetContext(t.Context(), &balance, "SELECT SUM(net) + (SELECT SUM(balance) FROM customer) FROM revenue"))
		require.Equal(suite.Safety(t), "0.00", balance)
		return true
	}, patience, poll, "a read through %s", d.name)
}

func (l *life) awaitReplicas() {
	l.t.Helper()
	position, err := l.primary.GTID(l.t.Context())
	require.NoError(l.t, err)
	for _, s := range l.replicas() {
		require.NoError(l.t, s.WaitGTID(l.t.Context(), position))
	}
}

const storedPrograms = `SELECT GROUP_CONCAT(name ORDER BY name) FROM (
	SELECT CAST(TRIGGER_NAME AS BINARY) AS name FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA='app' UNION ALL
	SELECT CAST(ROUTINE_NAME AS BINARY) FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA='app' UNION ALL
	SELECT CAST(EVENT_NAME AS BINARY) FROM information_schema.EVENTS) programs`

// digests summarizes each table. CHECKSUM TABLE can differ for equal JSON and generated columns.
func (l *life) digests(s *testdb.Server, tables []string) map[string]string {
	digests := map[string]string{"stored programs": s.MustQuery(l.t, storedPrograms)}
	for _, table := range tables {
		rows := l.rows(s, table)
		digests[table] = fmt.Sprintf("%d rows, %.8x", len(rows), sha256.Sum256([]byte(strings.Join(rows, "\n"))))
	}
	return digests
}

func (l *life) rows(s *testdb.Server, table string) (all []string) {
	rows, err := s.Root().QueryxContext(l.t.Context(), "SELECT * FROM "+table)
	require.NoError(l.t, err)
	defer rows.Close()
	for rows.Next() {
		row, err := rows.SliceScan()
		require.NoError(l.t, err)
		all = append(all, fmt.Sprintf("%q", row))
	}
	require.NoError(l.t, rows.Err())
	slices.Sort(all)
	return all
}
