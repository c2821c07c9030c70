package integration

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const (
	// workAge is how long background work has run before the verdict is asked. The monitor looks for some every 10 s.
	workAge = 12 * time.Second
	// slowStatement is how long a replica takes for a slow statement. Locks and connections are held until the run ends.
	slowStatement = 25 * time.Second
)

// failure is how the primary fails.
type failure string

const (
	killedPrimary  failure = "killed"
	frozenPrimary  failure = "frozen"
	stoppedPrimary failure = "stopped"
)

// work is something that goes on in the background, on one replica or on the cluster.
type work struct {
	name string
	// aged work is given workAge before the verdict.
	aged  bool
	start func(x *crashTrial, replica *testdb.Server)
}

// drawnWork is what a seed adds to its cluster.
type drawnWork struct {
	work
	replica int
	// restart restarts the daemon just before it is asked.
	restart bool
	failure failure
}

func (w drawnWork) String() string {
	text := fmt.Sprintf("%s (%s), %s", w.name, serverName(w.replica), w.failure)
	if w.restart {
		text += ", daemon restarted"
	}
	return text
}

var works = []work{
	{"no work", false, func(*crashTrial, *testdb.Server) {}},
	{"load", false, func(x *crashTrial, _ *testdb.Server) {
		x.writers = append(x.writers, x.write("app.bulk", 3, 30*time.Millisecond))
	}},
	{"lag", true, func(x *crashTrial, s *testdb.Server) {
		x.slowly("INSERT INTO probe (id) SELECT", fmt.Sprint("@@server_id=", s.ServerID()))
	}},
	{"long DDL on all replicas", true, func(x *crashTrial, _ *testdb.Server) { x.slowly("CREATE TABLE big SELECT", "@@server_id<>1") }},
	{"dump", true, (*crashTrial).dump},
	{"dump that blocks a DDL", true, func(x *crashTrial, s *testdb.Server) {
		x.dump(s)
		x.cluster.Primary().MustExec(x.t, "USE app", "ALTER TABLE batch ADD COLUMN added INT")
	}},
	{"global read lock", true, func(x *crashTrial, s *testdb.Server) { x.hold(s, "FLUSH TABLES WITH READ LOCK") }},
	{"backup lock", true, func(x *crashTrial, s *testdb.Server) { x.lockForBackup(s, "BLOCK_COMMIT") }},
	{"backup of the primary", true, func(x *crashTrial, _ *testdb.Server) { x.lockForBackup(x.cluster.Primary(), "BLOCK_DDL") }},
	{"full server", true, (*crashTrial).fill},
}

// drawWork uses a random stream of its own, so that a new kind of work does not change the clusters.
func drawWork(seed uint64, servers int) drawnWork {
	r := rand.New(rand.NewPCG(seed, 1))
	return drawnWork{
		work: works[r.IntN(len(works))], replica: 1 + r.IntN(servers-1), restart: r.IntN(5) == 0,
		failure: []failure{killedPrimary, killedPrimary, frozenPrimary, stoppedPrimary}[r.IntN(4)],
	}
}

// slowly replicates a statement that sleeps on the servers that meet a condition.
func (x *crashTrial) slowly(statement, where string) {
	x.cluster.Primary().MustExec(x.t, "USE app", "SET binlog_format=STATEMENT",
		fmt.Sprintf("%s SLEEP(IF(%s, %.0f, 0)) AS id", statement, where, slowStatement.Seconds()), "SET binlog_format=DEFAULT")
}

// hold runs statements in a session of the account backup, which stays open until the work ends.
func (x *crashTrial) hold(s *testdb.Server, statements ...string) *client {
	session := mustConnect(x.t, s, backupAccount.User)
	session.exec(statements...)
	x.endWork = append(x.endWork, session.close)
	return session
}

// dump reads a table as mariadb-dump --single-transaction does, and does not finish.
func (x *crashTrial) dump(s *testdb.Server) {
	session := x.hold(s, "START TRANSACTION WITH CONSISTENT SNAPSHOT", "SELECT * FROM app.batch")
	x.background(func(ctx context.Context) {
		_, _ = session.conn.ExecContext(ctx, "SELECT /*!40001 SQL_NO_CACHE */ SLEEP(600)")
	})
}

func (x *crashTrial) lockForBackup(s *testdb.Server, stage string) {
	if x.drawn.mysql {
		x.hold(s, "LOCK INSTANCE FOR BACKUP")
	} else {
		x.hold(s, "BACKUP STAGE START", "BACKUP STAGE "+stage)
	}
}

// fill has clients take every connection of a server, and take it again when one becomes free.
func (x *crashTrial) fill(s *testdb.Server) {
	s.MustExec(x.t, "SET GLOBAL max_connections=15")
	db, err := sql.Open("mysql", s.DSN(testdb.AppUser))
	require.NoError(x.t, err)
	x.background(func(ctx context.Context) {
		defer db.Close()
		var held []*sql.Conn
		for ctx.Err() == nil {
			if conn, err := db.Conn(ctx); err == nil {
				held = append(held, conn)
			} else {
				time.Sleep(200 * time.Millisecond)
			}
		}
		for _, conn := range held {
			_ = conn.Close()
		}
	})
}

// background runs a function until the work ends.
func (x *crashTrial) background(run func(context.Context)) {
	ctx, cancel := context.WithCancel(x.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { run(ctx) })
	x.endWork = append(x.endWork, func() { cancel(); wg.Wait() })
}

// stopWork ends the background work, the newest part first.
func (x *crashTrial) stopWork() {
	for i := len(x.endWork) - 1; i >= 0; i-- {
		x.endWork[i]()
	}
	x.endWork = nil
}
