package routing

import (
	"database/sql"
	"database/sql/driver"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// open returns the number of sessions on each server.
func (b *bed) open() (sessions []int) {
	for _, server := range b.view.Servers {
		s := b.stubs[server.Name]
		s.mu.Lock()
		sessions = append(sessions, s.sessions-s.ended)
		s.mu.Unlock()
	}
	return sessions
}

// burst keeps n transactions open at once.
func burst(t *testing.T, db *sql.DB, n int, readOnly bool) {
	t.Helper()
	var open []*sql.Tx
	for range n {
		tx, err := db.BeginTx(t.Context(), &sql.TxOptions{ReadOnly: readOnly})
		require.NoError(t, err)
		open = append(open, tx)
	}
	for _, tx := range open {
		require.NoError(t, tx.Commit())
	}
}

func TestMaxIdleConnsBoundsSessions(t *testing.T) {
	b := newBed(t, 3, func(o *Options) { o.Policy = RoundRobin })
	db := b.DB(Any)
	db.SetMaxIdleConns(2)
	for _, readOnly := range []bool{false, true, false} {
		burst(t, db, 20, readOnly)
		require.Equal(t, 2, slices.Max(b.open()))
	}
	db.SetMaxIdleConns(0)
	require.Equal(t, []int{0, 0, 0}, b.open())
}

func TestMaxOpenConnsBoundsSessionsAcrossAPromotion(t *testing.T) {
	b := newBed(t, 2)
	db := b.DB(Any)
	db.SetMaxOpenConns(3)
	for _, primary := range []string{"s1", "s2", "s1"} {
		b.primary(primary)
		burst(t, db, 3, false)
		burst(t, db, 3, true)
		require.Equal(t, []int{3, 3}, b.open(), primary)
	}
}

func TestTimeLimitsEndSessions(t *testing.T) {
	for name, limit := range map[string]func(*sql.DB, time.Duration){
		"lifetime": (*sql.DB).SetConnMaxLifetime, "idle time": (*sql.DB).SetConnMaxIdleTime,
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				b := newBed(t, 2)
				db := b.DB(Any)
				limit(db, time.Minute)
				burst(t, db, 3, false)
				burst(t, db, 3, true)
				require.Equal(t, []int{3, 3}, b.open())
				time.Sleep(2*time.Minute + time.Second)
				synctest.Wait()
				require.Equal(t, []int{0, 0}, b.open())
			})
		})
	}
}

// TestSessionIsNotHandedDown: a session that passed to ever younger conns would never reach its lifetime.
func TestSessionIsNotHandedDown(t *testing.T) {
	b := newBed(t, 1)
	k := b.Connector(Strong)
	use := func() *conn {
		dc, err := k.Connect(t.Context())
		require.NoError(t, err)
		c, ok := dc.(*conn)
		require.True(t, ok)
		require.NoError(t, c.Ping(t.Context()))
		require.True(t, c.IsValid())
		return c
	}
	older, younger := use(), use()
	require.NoError(t, older.Close())
	require.Equal(t, 1, b.stubs["s1"].ended)
	require.NoError(t, younger.Close())
	require.Equal(t, []int{0}, b.open())
}

func TestSessionEndsWithItsConnWhileTheRouterUsesIt(t *testing.T) {
	b := newBed(t, 2)
	db := b.DB(Any)
	burst(t, db, 1, true)
	reads := &b.state.Load().nodes[1].reads
	borrowed, err := reads.borrow(t.Context(), nil)
	require.NoError(t, err)
	db.SetMaxIdleConns(0)
	reads.give(borrowed)
	require.Equal(t, []int{0, 0}, b.open())
}

// TestSteadyLoadOpensNoSessions has more conns than MaxIdle, so they must share their sessions.
func TestSteadyLoadOpensNoSessions(t *testing.T) {
	b := newBed(t, 4, func(o *Options) { o.Policy, o.MaxIdle = RoundRobin, 4 })
	db := b.DB(Any)
	logins := func(rounds int) (n int) {
		for range rounds {
			burst(t, db, 10, true)
			burst(t, db, 4, false)
		}
		for _, s := range b.stubs {
			n += s.sessions
		}
		return n
	}
	warm := logins(10)
	require.Equal(t, warm, logins(100))
}

func TestRefusedLoginIsTheServersError(t *testing.T) {
	b := newBed(t, 2, func(o *Options) { o.HoldWrites = time.Hour })
	refusal := &mysql.MySQLError{Number: sqlcode.AccessDenied, Message: "Access denied"}
	b.stubs["s1"].dialErr, b.stubs["s2"].dialErr = refusal, refusal
	for _, k := range []driver.Connector{b.Connector(Strong), b.Connector(Any)} {
		_, err := k.Connect(t.Context())
		require.Same(t, refusal, err)
	}
}
