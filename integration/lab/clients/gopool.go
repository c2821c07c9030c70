package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const (
	workers = 4
	// transactionTime is the pause between a transaction's INSERT and its COMMIT.
	transactionTime = 50 * time.Millisecond
	// thinkTime is the pause after each query of a request.
	thinkTime = 100 * time.Millisecond
	readQuery = "SELECT seq FROM requests LIMIT 1"
)

// style is how a Go client uses its pool.
type style struct {
	// unchecked turns off the driver's check of a connection before each use.
	unchecked bool
	// rest is a worker's mean pause between requests.
	rest time.Duration
	// reads is how many queries precede a request's INSERT on the same connection, each followed by thinkTime.
	reads int
	// reconnects gives each request a connection of its own, as PHP does.
	reconnects bool
	// nested keeps a transaction open around each request, on another connection, as a session handler does.
	nested bool
}

func goKinds() []Kind {
	const rest = 200 * time.Millisecond
	return []Kind{
		{Name: "Go", run: style{rest: rest}.run},
		{Name: "Go busy", run: style{rest: rest / 10}.run},
		{Name: "Go unchecked", Unchecked: workers, run: style{rest: rest, unchecked: true}.run},
		{Name: "Pages", run: style{rest: rest, reads: 3, reconnects: true}.run},
		{Name: "Pooled pages", Unchecked: workers, run: style{rest: rest, reads: 3}.run},
	}
}

// TwoConnections is a client whose open transaction waits for a second connection, which a switchover holds. The switchover has to
// give up on it, so each worker may lose one request.
func TwoConnections() Kind {
	return Kind{Name: "Two connections", Unchecked: workers, run: style{rest: thinkTime, reconnects: true, nested: true}.run}
}

// run uses database/sql.
func (s style) run(ctx context.Context, c *client) error {
	config := mysql.NewConfig()
	config.User, config.Passwd, config.DBName = testdb.AppUser, testdb.AppPassword, testdb.AppDatabase
	config.Net, config.Addr, config.CheckConnLiveness, config.Logger = "tcp", c.address, !s.unchecked, &mysql.NopLogger{}
	if c.ca != "" {
		pem, err := os.ReadFile(c.ca)
		if err != nil {
			return err
		}
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
		config.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return err
	}
	db := sql.OpenDB(connector)
	if s.reconnects {
		db.SetMaxIdleConns(0)
	}
	var next atomic.Int32
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for sleep(ctx, s.rest/2+rand.N(s.rest)) {
				r := request{start: time.Now(), seq: int(next.Add(1))}
				err := s.request(ctx, c, db, r.seq)
				if r.end = time.Now(); err != nil {
					r.failure = err.Error()
				}
				if ctx.Err() == nil {
					c.record(r)
				}
			}
		})
	}
	running.Wait()
	return db.Close()
}

// executor is a pool, a connection or a transaction.
type executor interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

func (s style) statements(ctx context.Context, c *client, on executor, seq int) error {
	for range s.reads {
		if _, err := on.ExecContext(ctx, readQuery); err != nil {
			return err
		}
		sleep(ctx, thinkTime)
	}
	_, err := on.ExecContext(ctx, "INSERT INTO requests VALUES (?, ?)", c.label(), seq)
	return err
}

func (s style) request(ctx context.Context, c *client, db *sql.DB, seq int) error {
	switch {
	case s.nested:
		return s.inSession(ctx, c, db, seq)
	case c.transactions:
		return s.transaction(ctx, c, db, seq)
	case s.reads == 0:
		return s.statements(ctx, c, db, seq)
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return s.statements(ctx, c, conn, seq)
}

// inSession reads on a second connection, and then writes in the transaction of the first.
func (s style) inSession(ctx context.Context, c *client, db *sql.DB, seq int) error {
	session, err := db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("BEGIN: %w", err)
	}
	defer func() { _ = session.Rollback() }() // the first error counts
	for _, on := range []executor{session, db} {
		if _, err := on.ExecContext(ctx, readQuery); err != nil {
			return err
		}
		sleep(ctx, thinkTime)
	}
	return s.writeAndCommit(ctx, c, session, seq)
}

func (s style) transaction(ctx context.Context, c *client, db *sql.DB, seq int) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("BEGIN: %w", err)
	}
	return s.writeAndCommit(ctx, c, tx, seq)
}

func (s style) writeAndCommit(ctx context.Context, c *client, tx *sql.Tx, seq int) error {
	if err := s.statements(ctx, c, tx, seq); err != nil {
		_ = tx.Rollback() // the first error counts
		return err
	}
	sleep(ctx, transactionTime)
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("%s%w", commitFailed, err)
	}
	return nil
}
