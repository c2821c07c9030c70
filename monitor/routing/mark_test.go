package routing

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"slices"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

const (
	takeLock = "SELECT GET_LOCK('migration', 0)"
	longHold = 10 * time.Second
	promptly = recallTime + 2*sweepEvery
)

// marksAfter waits, and counts the sessions on s1 for which a switchover would then wait.
func (b *bed) marksAfter(d time.Duration) int {
	time.Sleep(d)
	return int(b.stubs["s1"].marks.Load())
}

func execOn(t *testing.T, c *sql.Conn, statement string) error {
	t.Helper()
	_, err := c.ExecContext(t.Context(), statement)
	return err
}

func TestIdleSessionsDoNotDelayASwitchover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		used := kept(t, b, insert)
		unused, err := b.DB(Strong).Conn(t.Context())
		require.NoError(t, err)
		defer func() { _ = unused.Close() }()
		call, err := unused.PrepareContext(t.Context(), "CALL p()")
		require.NoError(t, err)
		defer func() { _ = call.Close() }()
		pooled, err := b.DB(Strong).PrepareContext(t.Context(), insert)
		require.NoError(t, err)
		defer func() { _ = pooled.Close() }()
		b.view.Drain = &view.DrainView{Server: "s1"}
		b.show()
		require.Equal(t, 3, b.marksAfter(time.Minute), "the announcement alone changes nothing")

		b.hold()
		require.Zero(t, b.marksAfter(time.Millisecond))
		time.AfterFunc(longHold, func() { b.endHold("s2") })
		require.NoError(t, execOn(t, unused, insert))
		require.NoError(t, execOn(t, used, insert))
		_, err = pooled.ExecContext(t.Context())
		require.NoError(t, err)
		require.Equal(t, 3, b.stubs["s2"].count(insert))
	})
}

func TestOpenWorkLastsThroughAHold(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		tx, err := kept(t, b, insert).BeginTx(t.Context(), nil)
		require.NoError(t, err)
		defer func() { _ = tx.Rollback() }()
		byStatement := kept(t, b, "BEGIN")
		rows, err := kept(t, b, insert).QueryContext(t.Context(), "SELECT rows")
		require.NoError(t, err)
		defer func() { _ = rows.Close() }()
		b.hold()
		require.Equal(t, 3, b.marksAfter(longHold))

		_, err = tx.ExecContext(t.Context(), insert)
		require.NoError(t, err)
		require.NoError(t, tx.Commit())
		require.NoError(t, execOn(t, byStatement, "COMMIT"))
		require.True(t, rows.Next())
		require.False(t, rows.Next())
		require.NoError(t, rows.Err())
		require.Zero(t, b.marksAfter(promptly))
	})
}

func TestCommitIsAnsweredAfterThePrimaryHasMoved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		tx, err := b.Primary().BeginTx(t.Context(), nil)
		require.NoError(t, err)
		b.hold()
		b.stubs["s1"].failing(func(string) error { b.primary(""); b.endHold("s2"); return nil })
		require.NoError(t, tx.Commit())
	})
}

func TestInsertIDCanBeReadAsAHoldBegins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		c := kept(t, b, insert)
		b.hold()
		time.Sleep(recallTime / 2)
		require.NoError(t, execOn(t, c, "SELECT LAST_INSERT_ID()"))
		require.Zero(t, b.marksAfter(promptly))
	})
}

func TestSessionWithStateSitsOutAHold(t *testing.T) {
	killed := func(b *bed) {
		b.stubs["s1"].failing(func(string) error { return mysql.ErrInvalidConn })
		b.endHold("s1")
	}
	for name, c := range map[string]struct {
		end  func(*bed)
		want error
	}{
		"undone":         {func(b *bed) { b.endHold("s1") }, nil},
		"completed":      {func(b *bed) { b.endHold("s2") }, ErrPrimaryChanged},
		"killed, undone": {killed, ErrPrimaryChanged},
		"without an end": {func(*bed) {}, ErrNoPrimary},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				b := newBed(t, 2)
				conn := kept(t, b, takeLock)
				b.hold()
				require.Equal(t, 1, b.marksAfter(view.DrainTime-time.Millisecond))
				b.show()
				require.NoError(t, execOn(t, conn, insert))
				require.Zero(t, b.marksAfter(sweepEvery))

				time.AfterFunc(longHold, func() { c.end(b) })
				err := execOn(t, conn, "DELETE FROM t")
				require.ErrorIs(t, err, c.want)
				require.NotErrorIs(t, err, ErrOutcomeUnknown)
				require.Equal(t, err == nil, b.stubs["s1"].count("DELETE FROM t") == 1)
				require.Equal(t, err == nil, b.marksAfter(0) == 1, "the next switchover waits for it again")
			})
		})
	}
}

func TestBusySessionStopsBetweenStatements(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		conn := kept(t, b, takeLock)
		b.stubs["s1"].failing(func(query string) error {
			if query == insert {
				time.Sleep(3*view.DrainTime + time.Millisecond)
			}
			return nil
		})
		b.hold()
		require.NoError(t, execOn(t, conn, insert))
		require.Equal(t, 1, b.marksAfter(0))
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := conn.ExecContext(ctx, insert)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Zero(t, b.marksAfter(0))

		b.endHold("s1")
		require.ErrorContains(t, execOn(t, conn, "SELECT ROW_COUNT()"), "nothing was sent", "it would describe the router's statement")
	})
}

func TestUnmarkedSessionIsNotPooled(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 1)
		conn := kept(t, b, insert)
		b.hold()
		time.Sleep(promptly)
		b.endHold("s1")
		require.NoError(t, conn.Close())
		require.Zero(t, b.state.Load().last.writes.idleCount())
	})
}

func TestNewSessionSeesAHoldBeforeTheViewDoes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		b.stubs["s1"].check = slices.Concat(primarySays, []driver.Value{int64(1), int64(presence.Hold)})
		time.AfterFunc(time.Second, func() { b.primary("s2") })
		kept(t, b, insert)
		require.Equal(t, 1, b.stubs["s2"].count(insert))
		require.Zero(t, b.marksAfter(0))
	})
}

func TestLocksAreReadLessOftenInALongNotice(t *testing.T) {
	t.Parallel()
	var m lockMemory
	pause := func(hold bool, now time.Duration) time.Duration {
		m.followDrain(View{Primary: "s1", Drain: &view.DrainView{Server: "s1", Hold: hold}}, now)
		return m.again
	}
	require.Equal(t, follower.DrainPoll, pause(false, time.Minute))
	require.Equal(t, follower.NoticePoll, pause(false, 2*time.Minute))
	require.Equal(t, follower.DrainPoll, pause(true, 3*time.Minute))
	require.Equal(t, follower.DrainPoll, pause(false, 4*time.Minute))
}

func TestTransactionThatHasHadItsWaitDoesNotProlongAHold(t *testing.T) {
	for _, next := range []string{"s1", "s2"} {
		inVirtualTime(t, func(t *testing.T) {
			b := newBed(t, 2)
			tx, err := b.Primary().BeginTx(t.Context(), nil)
			require.NoError(t, err)
			defer func() { _ = tx.Rollback() }()
			time.Sleep(presence.MaxHold)
			b.hold()
			require.Equal(t, 1, b.marksAfter(promptly))
			require.Zero(t, b.marksAfter(view.DrainTime))
			time.AfterFunc(time.Second, func() { b.endHold(next) })
			if _, err = tx.ExecContext(t.Context(), insert); next == "s2" {
				require.ErrorContains(t, err, "nothing was sent")
				return
			}
			require.NoError(t, err)
			require.NoError(t, tx.Commit())
		})
	}
}

func TestUnmarkedSessionUnlocksButDoesNotCommit(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		holder := kept(t, b, takeLock)
		tx, err := b.Primary().BeginTx(t.Context(), nil)
		require.NoError(t, err)
		time.Sleep(presence.MaxHold)
		b.hold()
		require.Zero(t, b.marksAfter(2*view.DrainTime))
		time.AfterFunc(time.Second, func() { b.endHold("s2") })
		require.NoError(t, execOn(t, holder, "UNLOCK TABLES"))
		require.NoError(t, execOn(t, holder, "SELECT RELEASE_LOCK('migration')"))
		require.ErrorContains(t, tx.Commit(), "was not committed")
	})
}
