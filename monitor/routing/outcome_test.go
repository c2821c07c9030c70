package routing

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

// TestUnknownOutcomeKeepsReadsOnThePrimary: "look whether it was done" must not look where it
// may be lacking.
func TestUnknownOutcomeKeepsReadsOnThePrimary(t *testing.T) {
	t.Parallel()
	for statement, write := range map[string]func(ctx context.Context, b *bed) error{
		"W": func(ctx context.Context, b *bed) error { _, err := b.Primary().ExecContext(ctx, "W"); return err },
		"COMMIT": func(ctx context.Context, b *bed) error {
			_, err := b.Write(ctx, func(tx *sql.Tx) error { _, err := tx.Exec("W"); return err })
			return err
		},
	} {
		b := newBed(t, 2)
		ctx := WithTracker(t.Context(), NewTracker(Token{}))
		b.stubs["s1"].failing(once(statement, mysql.ErrInvalidConn)) // carried out, its answer lost
		require.ErrorIs(t, write(ctx, b), ErrOutcomeUnknown, statement)
		require.Equal(t, "s1", b.where(ctx, Any), statement)
	}
}

func TestProtocolErrorOfACommitIsUnknown(t *testing.T) {
	t.Parallel()
	for _, e := range []error{mysql.ErrMalformPkt, mysql.ErrPktSync, mysql.ErrPktSyncMul} {
		b := newBed(t, 2)
		b.stubs["s1"].failing(once("COMMIT", e))
		err := b.Retry(t.Context(), func(tx *sql.Tx) error { _, err := tx.Exec("W"); return err })
		require.ErrorIs(t, err, ErrOutcomeUnknown, "%v", e)
	}
}

// TestTrackerOfStatementsInATransaction that was begun without the request's context.
func TestTrackerOfStatementsInATransaction(t *testing.T) {
	t.Parallel()
	b := newBed(t, 2)
	tracker := NewTracker(Token{})
	tx, err := b.Primary().Begin()
	require.NoError(t, err)
	_, err = tx.ExecContext(WithTracker(t.Context(), tracker), "W")
	require.NoError(t, err)
	require.True(t, tracker.Token().IsEmpty() && !tracker.Strong(), "it is not committed")
	require.NoError(t, tx.Commit())
	require.False(t, tracker.Token().IsEmpty() && !tracker.Strong())
}

// silent accepts no connection and refuses none.
type silent struct{}

func (silent) Connect(ctx context.Context) (driver.Conn, error) { <-ctx.Done(); return nil, ctx.Err() }
func (silent) Driver() driver.Driver                            { return nil }

// TestReplicaOutOfReachIsLeftOut though requests end before DialTimeout.
func TestReplicaOutOfReachIsLeftOut(t *testing.T) { inVirtualTime(t, testReplicaOutOfReachIsLeftOut) }

func testReplicaOutOfReachIsLeftOut(t *testing.T) {
	b := newBed(t, 3)
	b.connect = func(name string, _ *mysql.Config) (driver.Connector, error) {
		if name == "s2" {
			return silent{}, nil
		}
		return b.stubs[name], nil
	}
	b.server("s2", func(s *Server) { s.Address = "s2:3307" })
	b.show()
	db, failed := b.DB(Any), 0
	for range 60 {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		var who string
		if err := db.QueryRowContext(ctx, "SELECT who").Scan(&who); err != nil {
			require.Equal(t, context.DeadlineExceeded, err, "unwrapped, as from the plain driver")
			failed++
		}
		cancel()
	}
	require.LessOrEqual(t, failed, 2*DefaultCircuitAfter)
}

// TestCacheAfterAReadThatHangs reads the key anew for the next caller.
func TestCacheAfterAReadThatHangs(t *testing.T) { inVirtualTime(t, testCacheAfterAReadThatHangs) }

func testCacheAfterAReadThatHangs(t *testing.T) {
	b := newBed(t, 3)
	c, err := NewCache[string](b.Router, 10)
	require.NoError(t, err)
	hangs := make(chan struct{})
	defer close(hangs)
	var calls atomic.Int32
	load := func(ctx context.Context, _ *sql.DB) (string, error) {
		if calls.Add(1) == 1 {
			select {
			case <-hangs:
			case <-ctx.Done():
			}
		}
		return "x", nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, err = c.Get(ctx, "k", time.Hour, load)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	got, err := c.Get(t.Context(), "k", time.Hour, load)
	require.NoError(t, err)
	require.Equal(t, "x", got)
}

// TestConnThatHasWaitedInVain waits again.
func TestConnThatHasWaitedInVain(t *testing.T) { inVirtualTime(t, testConnThatHasWaitedInVain) }

func testConnThatHasWaitedInVain(t *testing.T) {
	b := newBed(t, 2, func(o *Options) { o.HoldWrites = 200 * time.Millisecond })
	conn, err := b.Primary().Conn(t.Context())
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	b.view.Primary = ""
	b.show()
	_, err = conn.ExecContext(t.Context(), "W")
	require.ErrorIs(t, err, ErrNoPrimary)
	time.AfterFunc(20*time.Millisecond, func() { b.primary("s2") })
	_, err = conn.ExecContext(t.Context(), "W")
	require.NoError(t, err)
}

// TestHedgeTakesAnotherServer for the second read.
func TestHedgeTakesAnotherServer(t *testing.T) { inVirtualTime(t, testHedgeTakesAnotherServer) }

func testHedgeTakesAnotherServer(t *testing.T) {
	b := newBed(t, 3, func(o *Options) { o.Policy = Random })
	for range 20 {
		var who [2]string
		var calls atomic.Int32
		_, err := Hedge(t.Context(), b.Router, Any, time.Millisecond, func(ctx context.Context, db *sql.DB) (int, error) {
			i := calls.Add(1) - 1
			if err := db.QueryRowContext(ctx, "SELECT who").Scan(&who[i]); err != nil || i == 1 {
				return 0, err
			}
			<-ctx.Done()
			return 0, ctx.Err()
		})
		require.NoError(t, err)
		require.NotEqual(t, who[0], who[1])
	}
}

// TestClosedHandleIsForgotten.
func TestClosedHandleIsForgotten(t *testing.T) {
	t.Parallel()
	b := newBed(t, 3)
	before := len(b.handles)
	for range 5 {
		require.NoError(t, b.DB(Any).Close())
	}
	require.Len(t, b.handles, before)
}

// TestWriteWaitsOnce: database/sql tries again where it sees driver.ErrBadConn.
func TestWriteWaitsOnce(t *testing.T) { inVirtualTime(t, testWriteWaitsOnce) }

func testWriteWaitsOnce(t *testing.T) {
	b := newBed(t, 2, func(o *Options) { o.HoldWrites = 300 * time.Millisecond })
	b.stubs["s2"].mu.Lock()
	b.stubs["s2"].dialErr = driver.ErrBadConn
	b.stubs["s2"].mu.Unlock()
	b.primary("s2")
	_, err := b.Primary().ExecContext(t.Context(), "W")
	require.ErrorIs(t, err, ErrNoPrimary)
	require.NotErrorIs(t, err, driver.ErrBadConn)
}

// TestHistoryThatBeginsAnew: what a replica was known to have says nothing after reset-replication.
func TestHistoryThatBeginsAnew(t *testing.T) {
	b := newBed(t, 2)
	b.position("s2", "0-1-201")
	b.show()
	b.position("s2", "0-1-5")
	b.show()
	b.stubs["s2"].wait = -1 // it lacks what it is asked for
	_, token, err := b.Exec(t.Context(), "W")
	require.NoError(t, err)
	require.Equal(t, "s1", b.where(t.Context(), Session(token)))
}

// TestDeadlineInATransaction: the driver closes the connection when the caller's time is over, which
// says nothing about the primary.
func TestDeadlineInATransaction(t *testing.T) {
	t.Parallel()
	b := newBed(t, 2)
	ctx, cancel := context.WithCancel(t.Context())
	b.stubs["s1"].failing(func(q string) error {
		if q != "W" {
			return nil
		}
		cancel()
		return driver.ErrBadConn
	})
	tx, err := b.Primary().Begin()
	require.NoError(t, err)
	defer func() { _ = tx.Rollback() }()
	_, err = tx.ExecContext(ctx, "W")
	require.ErrorIs(t, err, context.Canceled)
	require.NotErrorIs(t, err, ErrPrimaryChanged)
	require.Zero(t, b.Stats().WriteErrors)
}
