package integration

import (
	"bytes"
	"context"
	"database/sql"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// byHandSource shows a router what a test gives it.
type byHandSource chan routing.View

func (s byHandSource) Watch(ctx context.Context, publish func(routing.View)) {
	for {
		select {
		case <-ctx.Done():
			return
		case v := <-s:
			publish(v)
		}
	}
}

// shown is shownOver for the first n servers of a prepared pair.
func shown(t *testing.T, n int, change ...func(*routing.Options)) ([]*testdb.Server, *routing.Router, func(primary string, silent ...string)) {
	t.Helper()
	servers := prepared(t, 2).Servers[:n]
	r, show := shownOver(t, servers, change...)
	return servers, r, show
}

// shownOver returns a router without a monitor, and a function that tells it which server is the primary
// and which ones do not answer.
func shownOver(t *testing.T, servers []*testdb.Server, change ...func(*routing.Options)) (*routing.Router, func(primary string, silent ...string)) {
	t.Helper()
	src := make(byHandSource)
	show := func(primary string, silent ...string) {
		v := routing.View{Primary: primary, Until: routing.Now() + time.Hour, Reason: "by hand"}
		for _, s := range servers {
			v.Servers = append(v.Servers, routing.Server{Name: s.Name(), Address: s.Addr(), Readable: s.Name() != primary && !slices.Contains(silent, s.Name())})
		}
		src <- v
	}
	r := router(t, src, append(change, func(o *routing.Options) { o.NoLockCheck = true })...)
	show("s1")
	primaryIs(t, r, "s1")
	return r, show
}

// TestNothingIsDoneTwice switches over while a procedure that commits in parts is carried out,
// and several statements in one. The router sends again only what was certainly not begun.
func TestNothingIsDoneTwice(t *testing.T) {
	t.Parallel()
	c, m, r := routed(t, holding(2*time.Minute))
	c.Primary().MustExec(t, "CREATE TABLE app.ledger (id INT AUTO_INCREMENT PRIMARY KEY, what VARCHAR(20))",
		"CREATE PROCEDURE app.pay() SQL SECURITY INVOKER BEGIN INSERT INTO app.ledger (what) VALUES ('call'); DO GET_LOCK('gate', 600), RELEASE_LOCK('gate'); "+
			"INSERT INTO app.ledger (what) VALUES ('credit'); END",
		"GRANT EXECUTE ON app.* TO "+testdb.AppUser)
	require.NoError(t, c.WaitSync(t.Context()))
	several := router(t, routing.FromMonitor(m.Monitor), holding(2*time.Minute), func(o *routing.Options) { o.DSN += "?multiStatements=true" })
	primaryIs(t, several, "s1")
	gate := mustConnect(t, c.Primary(), testdb.RootUser)
	gate.run("DO GET_LOCK('gate', 0)")
	outcomes := make(chan error, 2)
	for query, from := range map[string]*routing.Router{
		"CALL app.pay()": r,
		"INSERT INTO ledger (what) VALUES ('several'); DO GET_LOCK('gate', 600), RELEASE_LOCK('gate'); " +
			"INSERT INTO ledger (what) VALUES ('credit')": several,
	} {
		go func() {
			_, err := from.Primary().ExecContext(t.Context(), query)
			outcomes <- err
		}()
	}
	suite.Eventually(t, func(t testing.TB) bool {
		return c.Primary().MustQuery(t, "SELECT COUNT(*) FROM app.ledger") == "2"
	}, time.Minute, time.Millisecond)
	switchTo(t, m, "s2")
	gate.close()
	for range cap(outcomes) {
		require.ErrorIs(suite.Safety(t), <-outcomes, routing.ErrOutcomeUnknown)
	}
	for _, what := range []string{"call", "several"} {
		require.Equal(suite.Safety(t), "1", c.Servers[1].MustQuery(t, "SELECT COUNT(*) FROM app.ledger WHERE what='"+what+"'"), what)
	}
}

// breaking calls f in the middle of what is read.
type breaking struct {
	*bytes.Reader
	f    func()
	once sync.Once
}

func (b *breaking) Read(p []byte) (int, error) {
	if int64(b.Len()) < b.Size()/2 {
		b.once.Do(b.f)
	}
	return b.Reader.Read(p)
}

// lines gives one line at a time, as a program does that makes them on the way.
type lines struct{ io.Reader }

func (l lines) Read(p []byte) (int, error) { return l.Reader.Read(p[:4]) }

// TestLoadDataThatBreaksOff: the reader is used up, and what stands before it in the same query is
// done, so that the query must not be sent again.
func TestLoadDataThatBreaksOff(t *testing.T) {
	t.Parallel()
	for name, query := range map[string]string{
		"alone":   "LOAD DATA LOCAL INFILE 'Reader::lines' INTO TABLE csv FIELDS TERMINATED BY ','",
		"comment": "-- nightly import\nLOAD DATA LOCAL INFILE 'Reader::lines' INTO TABLE csv FIELDS TERMINATED BY ','",
		"several": "INSERT INTO ledger VALUES (1); LOAD DATA LOCAL INFILE 'Reader::lines' INTO TABLE csv FIELDS TERMINATED BY ','",
	} {
		servers, r, _ := shown(t, 1, holding(2*time.Minute), func(o *routing.Options) { o.DSN += "?multiStatements=true" })
		s := servers[0]
		s.MustExec(t, "CREATE TABLE app.csv (a VARCHAR(5), b INT)", "CREATE TABLE app.ledger (id INT)")
		mysql.RegisterReaderHandler("lines", func() io.Reader {
			return lines{&breaking{Reader: bytes.NewReader(bytes.Repeat([]byte("x,1\n"), 2_000)), f: func() {
				id := s.MustQuery(t, "SELECT id FROM information_schema.processlist WHERE info LIKE '%LOAD DATA%' AND info NOT LIKE '%processlist%'")
				s.MustExec(t, "KILL "+id)
				serverSays(t, s, "SELECT COUNT(*) FROM information_schema.processlist WHERE id="+id, "0")
				time.Sleep(50 * time.Millisecond)
			}}}
		})
		_, err := r.Primary().ExecContext(t.Context(), query)
		mysql.DeregisterReaderHandler("lines")
		require.ErrorIs(suite.Safety(t), err, routing.ErrOutcomeUnknown, name)
		require.Zero(suite.Safety(t), r.Stats().Resent, name)
	}
}

// TestProcedureThatBreaksOffInItsRows: the caller has the first result when the connection is lost,
// or its time is over, and the rest may be done. It looks with the same tracker whether it is.
func TestProcedureThatBreaksOffInItsRows(t *testing.T) {
	t.Parallel()
	servers, r, _ := shown(t, 2)
	s := servers[0]
	s.MustExec(t, "CREATE TABLE app.ledger (id INT AUTO_INCREMENT PRIMARY KEY)",
		"CREATE PROCEDURE app.pay() SQL SECURITY INVOKER BEGIN SELECT 1; INSERT INTO app.ledger VALUES (); DO SLEEP(600); SELECT 2; END",
		"GRANT EXECUTE ON app.* TO "+testdb.AppUser)
	for _, late := range []bool{false, true} {
		tracker := routing.NewTracker(routing.Token{})
		ctx, cancel := context.WithCancel(routing.WithTracker(t.Context(), tracker))
		before := s.MustQuery(t, "SELECT COUNT(*) FROM app.ledger")
		rows, err := r.Primary().QueryContext(ctx, "CALL app.pay()")
		require.NoError(t, err)
		suite.Eventually(t, func(t testing.TB) bool {
			return s.MustQuery(t, "SELECT COUNT(*) FROM app.ledger") != before
		}, time.Minute, time.Millisecond)
		if late {
			cancel()
		} else {
			awaitStatements(t, s, "DO SLEEP", 1)
			s.MustExec(t, "KILL "+s.MustQuery(t, "SELECT id FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%' OR info LIKE 'CALL%'"))
		}
		err = last(rows)
		require.Error(t, err)
		if !late { // else database/sql gives the error of the context
			require.ErrorIs(suite.Safety(t), err, routing.ErrOutcomeUnknown)
		}
		require.True(t, tracker.Strong(), "late: %v", late)
		cancel()
	}
}

// last reads all results, and returns the error with which they end.
func last(rows *sql.Rows) error {
	defer func() { _ = rows.Close() }()
	for more := true; more; more = rows.NextResultSet() {
		for rows.Next() {
			continue
		}
	}
	return rows.Err()
}

// TestHungReplicaHoldsNobody: a replica hangs, and is left out. Reads on it end, also where they wait
// there for a token and have used up the pool.
func TestHungReplicaHoldsNobody(t *testing.T) {
	t.Parallel()
	servers, r, show := shown(t, 2, holding(time.Minute), func(o *routing.Options) { o.DialTimeout = fastTimeout })
	db := r.DB(routing.Any)
	db.SetMaxOpenConns(4)
	var warm sync.WaitGroup
	for range 4 {
		warm.Go(func() { _ = db.QueryRow("SELECT SLEEP(0.3)").Scan(new(int)) })
	}
	warm.Wait()
	token, err := routing.MariaDBToken("0-1-1000000")
	require.NoError(t, err)
	require.NoError(t, servers[1].Freeze())
	ended := make(chan struct{}, 4)
	for i := range 4 {
		go func() {
			defer func() { ended <- struct{}{} }()
			ctx := context.Background()
			if i%2 == 0 {
				ctx = routing.WithLevel(ctx, routing.Session(token).Within(200*time.Millisecond))
			}
			_ = db.QueryRowContext(ctx, "SELECT @@server_id").Scan(new(int))
		}()
	}
	require.Eventually(t, func() bool { return db.Stats().InUse+len(ended) >= 4 }, time.Minute, time.Millisecond)
	show("s1", "s2")
	for range 4 {
		select {
		case <-ended:
		case <-time.After(time.Minute):
			require.Fail(t, "a read is still held")
		}
	}
	require.NoError(t, db.QueryRow("SELECT @@server_id").Scan(new(int)))
	require.NoError(t, servers[1].Thaw())
}

// manualDeadline is a context whose deadline passes when it is canceled.
type manualDeadline struct{ context.Context }

func (d manualDeadline) Err() error {
	if d.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// TestDeadlineOfAWriteThatIsDone: the caller's time is over while the statement waits for a row,
// and the server carries it out all the same.
func TestDeadlineOfAWriteThatIsDone(t *testing.T) {
	t.Parallel()
	servers, r, _ := shown(t, 1)
	s := servers[0]
	s.MustExec(t, "CREATE TABLE app.account (id INT PRIMARY KEY, money INT)", "INSERT INTO app.account VALUES (1, 100)")
	holds := mustConnect(t, s, testdb.RootUser)
	holds.run("BEGIN", "SELECT * FROM app.account WHERE id=1 FOR UPDATE")
	ctx, expire := context.WithCancel(t.Context())
	defer expire()
	ended := make(chan error, 1)
	go func() {
		_, err := r.Primary().ExecContext(manualDeadline{ctx}, "UPDATE account SET money=money-10 WHERE id=1")
		ended <- err
	}()
	awaitStatements(t, s, "UPDATE account", 1)
	expire()
	err := <-ended
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorIs(suite.Safety(t), err, routing.ErrOutcomeUnknown)
	holds.run("COMMIT")
}

// TestDeadlineOfATransactionOnAHungPrimary: nothing takes the server's place, and neither the commit nor
// the rollback that database/sql makes by itself keeps the only connection of the pool.
func TestDeadlineOfATransactionOnAHungPrimary(t *testing.T) {
	t.Parallel()
	for _, commit := range []bool{true, false} {
		servers, r, _ := shown(t, 1, holding(time.Minute), func(o *routing.Options) { o.DialTimeout = fastTimeout })
		servers[0].MustExec(t, "CREATE TABLE app.orders (id INT PRIMARY KEY)")
		r.Primary().SetMaxOpenConns(1)
		tracker := routing.NewTracker(routing.Token{})
		ctx, cancel := context.WithCancel(routing.WithTracker(t.Context(), tracker))
		defer cancel()
		tx, err := r.Primary().BeginTx(ctx, nil)
		require.NoError(t, err)
		_, err = tx.Exec("INSERT INTO orders VALUES (1)")
		require.NoError(t, err)
		ended := make(chan error, 1)
		if commit {
			mustConnect(t, servers[0], testdb.RootUser).run("FLUSH TABLES WITH READ LOCK")
			go func() { ended <- tx.Commit() }()
			suite.Eventually(t, func(t testing.TB) bool {
				return servers[0].MustQuery(t, "SELECT COUNT(*) FROM information_schema.processlist WHERE info='COMMIT'") == "1"
			}, time.Minute, time.Millisecond)
		}
		require.NoError(t, servers[0].Freeze())
		cancel()
		if commit {
			select {
			case err = <-ended:
			case <-time.After(time.Minute):
				require.Fail(t, "the commit still waits")
			}
			require.ErrorIs(t, err, context.Canceled)
			require.ErrorIs(suite.Safety(t), err, routing.ErrOutcomeUnknown)
			require.True(t, tracker.Strong())
		}
		require.Eventually(t, func() bool { return r.Primary().Stats().InUse == 0 }, time.Minute, time.Millisecond)
		require.NoError(t, servers[0].Thaw())
	}
}

// TestHungPrimaryHoldsNobody: the server hangs with transactions and statements on it, and is
// replaced. All of them end, also where they have used up the pool.
//
// Unprepared: both servers are writable, so that the test can name another primary without a failover.
func TestHungPrimaryHoldsNobody(t *testing.T) {
	t.Parallel()
	servers := testdb.NewCluster(t, 2, testdb.ClusterOptions{NoReplication: true}).Servers
	r, show := shownOver(t, servers, holding(time.Minute), func(o *routing.Options) { o.DialTimeout = fastTimeout })
	for _, s := range servers {
		s.MustExec(t, "CREATE TABLE app.orders (id INT PRIMARY KEY)")
	}
	r.Primary().SetMaxOpenConns(4)
	ended := make(chan error, 4)
	begun, frozen := make(chan struct{}), make(chan struct{})
	first := true
	go func() {
		ended <- r.Retry(context.Background(), func(tx *sql.Tx) error {
			if _, err := tx.Exec("INSERT INTO orders VALUES (1)"); err != nil {
				return err
			}
			if first {
				first = false
				close(begun)
				<-frozen
			}
			_, err := tx.Exec("INSERT INTO orders VALUES (2)")
			return err
		})
	}()
	<-begun
	for range 3 {
		go func() {
			_, err := r.Primary().ExecContext(context.Background(), "DO SLEEP(600)")
			ended <- err
		}()
	}
	suite.Eventually(t, func(t testing.TB) bool {
		return servers[0].MustQuery(t, "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%'") == "3"
	}, time.Minute, time.Millisecond)
	require.NoError(t, servers[0].Freeze())
	defer func() { require.NoError(t, servers[0].Thaw()) }()
	show("s2", "s1")
	primaryIs(t, r, "s2")
	close(frozen)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := r.Primary().ExecContext(ctx, "INSERT INTO orders VALUES (3)")
	require.NoError(t, err)
	for range cap(ended) {
		select {
		case err := <-ended:
			t.Log("ended with:", err)
		case <-ctx.Done():
			t.Fatal("something still waits for the server that hangs")
		}
	}
	require.Equal(suite.Safety(t), "3", servers[1].MustQuery(t, "SELECT COUNT(*) FROM app.orders"), "the transaction was done again")
}

// TestOneStatementOfManyGoroutines keeps no more of them on the server than a *sql.DB does.
func TestOneStatementOfManyGoroutines(t *testing.T) {
	t.Parallel()
	servers, r, _ := shown(t, 1)
	servers[0].MustExec(t, "SET GLOBAL max_prepared_stmt_count=100")
	st, err := r.Primary().PrepareContext(t.Context(), "SELECT seq, ? FROM seq_1_to_30")
	require.NoError(t, err)
	defer func() { _ = st.Close() }()
	var wg sync.WaitGroup
	problems := make(chan error, 32)
	read := func() error {
		rows, err := st.QueryContext(t.Context(), 1)
		if err != nil {
			return err
		}
		defer func() { _ = rows.Close() }()
		for rows.Next() {
		}
		return rows.Err()
	}
	for range cap(problems) {
		wg.Go(func() {
			for range 400 {
				if err := read(); err != nil {
					problems <- err
					return
				}
			}
		})
	}
	wg.Wait()
	close(problems)
	for err := range problems {
		require.NoError(t, err)
	}
}

// TestStalenessAfterTheMonitorHasStarted: it knows that a replica lacks something, and not since
// when. So nobody who wants no old data is sent there.
func TestStalenessAfterTheMonitorHasStarted(t *testing.T) {
	t.Parallel()
	c, m, _ := routed(t)
	release := blockApply(t, c, c.Servers[1])
	defer release()
	c.Primary().MustExec(t, "INSERT INTO app.orders VALUES (1, 1, 1)")
	time.Sleep(2 * time.Second)
	m.stop()
	next := start(t, configOf(c))
	r := router(t, routing.FromMonitor(next.Monitor))
	until(t, next, 10*time.Second, "there is a primary", func(v monitor.View) bool { return v.Primary != nil })
	primaryIs(t, r, "s1")
	db := r.DB(routing.Eventual(time.Second))
	for range 100 {
		require.NoError(suite.Safety(t), db.QueryRowContext(t.Context(), "SELECT id FROM orders WHERE id=1").Scan(new(int)))
		time.Sleep(5 * time.Millisecond)
	}
}

func readsOutliveTheMonitor(t *testing.T, m running, r *routing.Router) {
	db := r.DB(routing.Any)
	require.NotZero(t, serverID(t, db))
	m.stop()
	require.Eventually(t, func() bool { return m.View().Tick == 0 }, time.Minute, time.Millisecond)
	for range 20 {
		require.NotZero(t, serverID(t, db))
		time.Sleep(5 * time.Millisecond)
	}
}
