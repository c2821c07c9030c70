package routing

import (
	"database/sql"
	"database/sql/driver"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

const insert = "INSERT INTO t VALUES ()"

// kept returns a sql.Conn that has run a statement on s1.
func kept(t *testing.T, b *bed, statement string) *sql.Conn {
	t.Helper()
	c, err := b.DB(Any).Conn(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	_, err = c.ExecContext(t.Context(), statement)
	require.NoError(t, err)
	return c
}

func (b *bed) hold() {
	b.view.Drain = &view.DrainView{Server: b.view.Primary, Hold: true}
	b.show()
}

func (b *bed) endHold(primary string) {
	b.view.Drain = nil
	b.primary(primary)
}

func TestKeptConnWaitsForTheNewPrimary(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 3)
		c := kept(t, b, insert)
		b.hold()
		time.AfterFunc(5*time.Second, func() { b.endHold("s2") })
		_, err := c.ExecContext(t.Context(), insert)
		require.NoError(t, err)
		require.Equal(t, []int{1, 1}, []int{b.stubs["s1"].count(insert), b.stubs["s2"].count(insert)})
	})
}

func TestIdleConnAfterAChangeOfPrimary(t *testing.T) {
	t.Parallel()
	switchover := func(b *bed) { b.hold(); b.endHold("s2") }
	for name, c := range map[string]struct {
		first  string
		change func(*bed)
		next   string
		on     string // "" for an error
	}{
		"a switchover":             {insert, switchover, "SELECT who", "s2"},
		"a rollback":               {insert, func(b *bed) { b.hold(); b.endHold("s1") }, "SELECT LAST_INSERT_ID()", "s1"},
		"a failover":               {insert, func(b *bed) { b.primary("s2") }, "SELECT who", ""},
		"a rollback, a failover":   {insert, func(b *bed) { b.hold(); b.endHold("s1"); b.primary("s2") }, "SELECT who", ""},
		"a session with state":     {"SET foreign_key_checks=0", switchover, "SELECT who", ""},
		"a question about the row": {insert, switchover, "SELECT LAST_INSERT_ID()", ""},
	} {
		b := newBed(t, 3)
		conn := kept(t, b, c.first)
		c.change(b)
		var on string
		if err := conn.QueryRowContext(t.Context(), c.next).Scan(&on); c.on == "" {
			require.ErrorIs(t, err, ErrPrimaryChanged, name)
		}
		require.Equal(t, c.on, on, name)
	}
}

func TestMovedConnNeverInventsAnInsertID(t *testing.T) {
	t.Parallel()
	const child = "INSERT INTO child VALUES (LAST_INSERT_ID())"
	b := newBed(t, 2)
	c := kept(t, b, insert)
	b.hold()
	b.endHold("s2")
	require.NoError(t, c.PingContext(t.Context()))
	_, err := c.ExecContext(t.Context(), child)
	require.ErrorIs(t, err, ErrPrimaryChanged)
	for _, statement := range []string{insert, child} {
		_, err = c.ExecContext(t.Context(), statement)
		require.NoError(t, err)
	}
	require.Equal(t, 1, b.stubs["s2"].count(child))
}

func TestLoginToAFrozenPrimaryEndsWithTheFailover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2, func(o *Options) { o.HoldWrites, o.DialTimeout = time.Hour, time.Minute })
		b.connect = func(name string, _ *mysql.Config) (driver.Connector, error) {
			if name == "s1" {
				return silent{}, nil
			}
			return b.stubs[name], nil
		}
		began := time.Now()
		time.AfterFunc(time.Second, func() { b.primary("s2") })
		_, err := b.Primary().ExecContext(t.Context(), insert)
		require.NoError(t, err)
		require.Equal(t, time.Second, time.Since(began))
	})
}

func TestStatementOnAFrozenPrimaryEndsWithTheFailover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 2)
		socket, _ := net.Pipe()
		b.stubs["s1"].socket = socket
		b.stubs["s1"].failing(func(string) error {
			_, _ = socket.Read(make([]byte, 1)) // until the router closes it
			return mysql.ErrInvalidConn
		})
		ended := make(chan error, 1)
		go func() { _, err := b.Primary().ExecContext(t.Context(), insert); ended <- err }()
		synctest.Wait()
		b.server("s1", func(s *Server) { s.silent = true })
		b.show()
		synctest.Wait()
		require.Empty(t, ended, "it is still the primary, and may resume")
		b.primary("s2")
		synctest.Wait()
		require.Len(t, ended, 1)
		require.ErrorIs(t, <-ended, ErrOutcomeUnknown)
	})
}

// TestWriteMeetsTheEndOfAHold has writes that see a hold which ends before they have begun to wait.
func TestWriteMeetsTheEndOfAHold(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := newBed(t, 3)
		const writers = 8
		results := make(chan error, writers)
		for range 2000 {
			b.hold()
			for range writers {
				go func() {
					_, err := b.Primary().ExecContext(t.Context(), insert)
					results <- err
				}()
			}
			runtime.Gosched()
			b.endHold("s1")
			for range writers {
				require.NoError(t, <-results)
			}
		}
	})
}
