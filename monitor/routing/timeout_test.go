package routing

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"os"
	"sync/atomic"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

// slowOn makes a statement end on every server as the driver ends it at readTimeout, and counts how often it is sent.
func slowOn(b *bed, slow string, meanwhile func()) *atomic.Int32 {
	var sent atomic.Int32
	b.connect = func(name string, cfg *mysql.Config) (driver.Connector, error) {
		return &stub{name: name, check: primarySays, fail: func(query string) error {
			if query != slow {
				return nil
			}
			sent.Add(1)
			meanwhile()
			cfg.Logger.Print("packets.go:58 ", &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded})
			return mysql.ErrInvalidConn
		}}, nil
	}
	return &sent
}

func TestTimeoutIsReturned(t *testing.T) {
	t.Parallel()
	const read = "SELECT slow"
	query := func(level Level) func(context.Context, *bed) error {
		return func(ctx context.Context, b *bed) error {
			return b.DB(level).QueryRowContext(ctx, read).Scan(new(string))
		}
	}
	retry := func(ctx context.Context, b *bed) error {
		return b.Retry(ctx, func(tx *sql.Tx) error { _, err := tx.ExecContext(ctx, "W"); return err })
	}
	for name, c := range map[string]struct {
		slow    string
		run     func(context.Context, *bed) error
		unknown bool
	}{
		"a read on a replica":   {read, query(Any), false},
		"a read on the primary": {read, query(Strong), false},
		"a transaction":         {"W", retry, false},
		"a commit":              {"COMMIT", retry, true},
		"a write":               {"W", func(ctx context.Context, b *bed) error { _, _, err := b.Exec(ctx, "W"); return err }, true},
	} {
		b := newBed(t, 3, func(o *Options) { o.CircuitAfter = 1 })
		sent := slowOn(b, c.slow, func() {})
		err := c.run(t.Context(), b)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded, name)
		require.ErrorIs(t, err, mysql.ErrInvalidConn, name)
		require.NotErrorIs(t, err, ErrPrimaryChanged, name)
		if c.unknown {
			require.ErrorIs(t, err, ErrOutcomeUnknown, name)
		} else {
			require.NotErrorIs(t, err, ErrOutcomeUnknown, name)
		}
		require.EqualValues(t, 1, sent.Load(), name)
		require.Zero(t, b.stats.circuits.Load(), name)
	}
}

func TestTimeoutOnAReplacedPrimary(t *testing.T) {
	t.Parallel()
	b := newBed(t, 2)
	slowOn(b, "W", func() { b.primary("s2") })
	_, err := b.Primary().ExecContext(t.Context(), "W")
	require.ErrorIs(t, err, ErrPrimaryChanged)
	require.ErrorIs(t, err, ErrOutcomeUnknown)
}

func TestBeginThatTimesOutIsSentOnceMore(t *testing.T) {
	t.Parallel()
	b := newBed(t, 2)
	sent := slowOn(b, "BEGIN", func() {})
	_, err := b.Primary().BeginTx(t.Context(), nil)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	require.EqualValues(t, 2, sent.Load())
}

func TestKilledReadIsRepeatedOnce(t *testing.T) {
	t.Parallel()
	b := newBed(t, 4)
	var sent atomic.Int32
	for _, s := range b.stubs {
		s.failing(func(string) error { sent.Add(1); return mysql.ErrInvalidConn })
	}
	require.ErrorIs(t, b.DB(Any).QueryRowContext(t.Context(), "SELECT who").Scan(new(string)), mysql.ErrInvalidConn)
	require.EqualValues(t, 2, sent.Load())
}

func TestLostReadHasNoUnknownOutcome(t *testing.T) {
	t.Parallel()
	for statement, read := range map[string]func(context.Context, *sql.DB) error{
		"SELECT who": func(ctx context.Context, db *sql.DB) error {
			return db.QueryRowContext(ctx, "SELECT who").Scan(new(string))
		},
		nextRow: func(ctx context.Context, db *sql.DB) error {
			return db.QueryRowContext(ctx, "SELECT rows").Scan(new(string))
		},
		"COMMIT": func(ctx context.Context, db *sql.DB) error {
			tx, err := db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
			require.NoError(t, err)
			return tx.Commit()
		},
	} {
		b, tracker := newBed(t, 2), NewTracker(Token{})
		b.stubs["s1"].failing(once(statement, mysql.ErrInvalidConn))
		err := read(WithTracker(t.Context(), tracker), b.DB(Strong))
		require.ErrorIs(t, err, ErrPrimaryChanged, statement)
		require.NotErrorIs(t, err, ErrOutcomeUnknown, statement)
		require.False(t, tracker.Strong(), statement)
	}
}
