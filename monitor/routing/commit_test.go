package routing

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// semiSync is a bed whose s1 has lossless semi-sync. A statement that is a duration, such as "INSERT 1s", commits after that time.
type semiSync struct {
	*bed
	mu sync.Mutex
	// kills makes the commits end without an acknowledgement.
	kills bool
	// old makes the server count them as acknowledged, and off turns its semi-sync off.
	old, off bool
	// limit is that of the account's sessions, or zero.
	limit                 int
	checkErr              error
	yes, no, logged, asks int
}

func withSemiSync(t *testing.T, test func(*testing.T, *semiSync)) {
	inVirtualTime(t, func(t *testing.T) { test(t, newSemiSync(t)) })
}

func newSemiSync(t testing.TB) *semiSync {
	s := &semiSync{bed: newBed(t, 2), logged: 1}
	s.connect = func(string, *mysql.Config) (driver.Connector, error) { return s, nil }
	s.replicate()
	return s
}

func (s *semiSync) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// replicate publishes a view in which a replica has all that is logged.
func (s *semiSync) replicate() {
	s.set(func() {
		p, err := gtid.ParsePosition(fmt.Sprint("0-1-", s.logged))
		require.NoError(s.t, err)
		s.view.replication = commits.Replication{Lossless: true, Logged: p, LoggedAt: time.Now(), Received: []gtid.Position{p}}
	})
	s.show()
}

func (s *semiSync) sessions() int {
	server := s.stubs["s1"]
	server.mu.Lock()
	defer server.mu.Unlock()
	return server.sessions - server.ended
}

func (s *semiSync) Connect(ctx context.Context) (driver.Conn, error) {
	if s.limit > 0 && s.sessions() >= s.limit {
		return nil, &mysql.MySQLError{Number: sqlcode.UserLimitReached}
	}
	c, err := s.stubs["s1"].Connect(ctx)
	if err != nil {
		return nil, err
	}
	stub, _ := c.(*stubConn)
	return &semiSyncConn{stub, s}, nil
}

func (*semiSync) Driver() driver.Driver { return nil }

func (s *semiSync) write(ctx context.Context, takes time.Duration) error {
	_, err := s.Primary().ExecContext(ctx, fmt.Sprint("INSERT ", takes))
	return err
}

type semiSyncConn struct {
	*stubConn
	server *semiSync
}

func (c *semiSyncConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	_, text, _ := strings.Cut(query, " ")
	if text == "duplicate" {
		return nil, &mysql.MySQLError{Number: sqlcode.DupEntry}
	}
	if takes, err := time.ParseDuration(text); err == nil {
		if takes > 0 && pauseFor(ctx, nil, takes) != nil {
			c.dead = true
			return nil, ctx.Err()
		}
		c.server.set(func() {
			if c.server.logged++; c.server.kills && !c.server.old {
				c.server.no++
			} else {
				c.server.yes++
			}
		})
		return oneRow{}, nil
	}
	return c.stubConn.ExecContext(ctx, query, args)
}

func (c *semiSyncConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	s := c.server
	s.mu.Lock()
	defer s.mu.Unlock()
	const prefix = "Rpl_semi_sync_master_"
	switch {
	case strings.HasPrefix(query, "SHOW SESSION STATUS"):
		s.asks++
		return &tableRows{[]string{"Variable_name", "Value"}, [][]driver.Value{
			{"Uptime", 1_000_000}, {prefix + "status", "ON"}, {prefix + "clients", 1}, {prefix + "wait_sessions", 0},
			{prefix + "yes_tx", s.yes}, {prefix + "no_tx", s.no},
		}}, s.checkErr
	case strings.HasPrefix(query, "SELECT @@version"):
		version, enabled := map[bool]string{false: "11.8.9-MariaDB", true: "10.5.29-MariaDB"}[s.old], map[bool]int{false: 1, true: 0}[s.off]
		return &tableRows{
			[]string{"version", "enabled", "timeout", "wait_point", "wait_no_replica", "logged"},
			[][]driver.Value{{version, enabled, 1 << 40, "AFTER_SYNC", 1, fmt.Sprint("0-1-", s.logged)}},
		}, nil
	}
	return c.stubConn.QueryContext(ctx, query, args)
}

type tableRows struct {
	columns []string
	rows    [][]driver.Value
}

func (r *tableRows) Columns() []string { return r.columns }
func (*tableRows) Close() error        { return nil }
func (r *tableRows) Next(dest []driver.Value) error {
	if len(r.rows) == 0 {
		return io.EOF
	}
	copy(dest, r.rows[0])
	r.rows = r.rows[1:]
	return nil
}

func TestKilledCommit(t *testing.T) {
	const later = 2 * time.Second
	for name, x := range map[string]struct {
		then      func(*semiSync)
		confirmed bool
		after     time.Duration
	}{
		"no replica receives it":     {then: func(*semiSync) {}, after: replicaWait},
		"a replica receives it":      {then: (*semiSync).replicate, confirmed: true, after: later},
		"a later commit is accepted": {then: func(s *semiSync) { s.set(func() { s.yes++ }) }, confirmed: true, after: later},
		"the sessions are lost":      {then: func(s *semiSync) { s.set(func() { s.checkErr = driver.ErrBadConn }) }, after: later},
		"semi-sync is turned off":    {then: func(s *semiSync) { s.set(func() { s.off = true }) }, after: later},
		"the router is closed":       {then: func(s *semiSync) { _ = s.Close() }, after: later},
		"a failover":                 {then: func(s *semiSync) { s.view.Primary = "s2"; s.replicate() }, after: later},
		"a switchover":               {then: func(s *semiSync) { s.hold(); s.endHold("s2") }, confirmed: true, after: later},
	} {
		t.Run(name, func(t *testing.T) {
			withSemiSync(t, func(t *testing.T, s *semiSync) {
				s.kills = true
				arrives, tracker := time.Now().Add(time.Second), NewTracker(Token{})
				defer time.AfterFunc(time.Second+later, func() { x.then(s) }).Stop()
				err := s.write(WithTracker(t.Context(), tracker), time.Second)
				require.InDelta(t, x.after, time.Since(arrives), float64(maxCheckPause))
				s.set(func() { require.Equal(t, 2, s.logged, "it is sent once") })
				require.Equal(t, !x.confirmed, tracker.Strong())
				if x.confirmed {
					require.NoError(t, err)
					return
				}
				require.ErrorIs(t, err, ErrOutcomeUnknown)
				require.NotErrorIs(t, err, driver.ErrBadConn)
			})
		})
	}
}

func TestQuickCommitThatJoinsAKilledGroup(t *testing.T) {
	for name, patience := range map[string]time.Duration{"the leader waits": time.Hour, "the leader has given up": time.Second} {
		t.Run(name, func(t *testing.T) {
			withSemiSync(t, func(t *testing.T, s *semiSync) {
				s.kills = true
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				leader := make(chan error)
				go func() { leader <- s.write(ctx, time.Minute) }()
				time.Sleep(2 * time.Second)
				require.ErrorIs(t, s.write(t.Context(), time.Millisecond), ErrOutcomeUnknown)
				require.ErrorIs(t, <-leader, ErrOutcomeUnknown)

				s.set(func() { s.kills = false })
				require.NoError(t, s.write(t.Context(), time.Millisecond))
				s.asks = 0
				require.NoError(t, s.write(t.Context(), time.Millisecond))
				require.Zero(t, s.asks, "the stall is over")
			})
		})
	}
}

func TestWritesGoOnWhenAPairTurnsAsynchronous(t *testing.T) {
	withSemiSync(t, func(t *testing.T, s *semiSync) {
		s.kills, s.off = true, true
		began := time.Now()
		require.ErrorIs(t, s.write(t.Context(), time.Second), ErrOutcomeUnknown)
		require.NoError(t, s.write(t.Context(), time.Millisecond))
		require.Less(t, time.Since(began), time.Second+commits.SlowReply)
	})
}

func TestDuplicateKeyDoesNotVouchForAKilledCommit(t *testing.T) {
	withSemiSync(t, func(t *testing.T, s *semiSync) {
		repeat := func() error {
			_, err := s.Primary().ExecContext(t.Context(), "INSERT duplicate")
			return err
		}
		require.EqualValues(t, sqlcode.DupEntry, codeOf(repeat()))
		require.Zero(t, s.asks)

		s.kills = true
		require.ErrorIs(t, s.write(t.Context(), time.Second), ErrOutcomeUnknown)
		err := repeat()
		require.ErrorIs(t, err, ErrOutcomeUnknown)
		require.Zero(t, codeOf(err))
		s.replicate()
		require.EqualValues(t, sqlcode.DupEntry, codeOf(repeat()))
	})
}

func TestStallThatOnlyTheViewShows(t *testing.T) {
	for name, old := range map[string]bool{"the server counts kills": false, "it counts them as acknowledged": true} {
		t.Run(name, func(t *testing.T) {
			withSemiSync(t, func(t *testing.T, s *semiSync) {
				s.kills, s.old, s.view.replication.Stalled = true, old, true
				s.show()
				require.ErrorIs(t, s.write(t.Context(), time.Millisecond), ErrOutcomeUnknown)

				s.set(func() { s.kills = false })
				s.replicate()
				defer time.AfterFunc(2*time.Second, s.replicate).Stop() // the next probe
				require.NoError(t, s.write(t.Context(), time.Second))
				s.asks = 0
				require.NoError(t, s.write(t.Context(), time.Millisecond))
				require.Zero(t, s.asks, "the stall is over")
			})
		})
	}
}

func TestStallOutlastsTheViewsPrimary(t *testing.T) {
	withSemiSync(t, func(t *testing.T, s *semiSync) {
		s.kills, s.old, s.view.replication.Stalled = true, true, true
		s.show()
		defer time.AfterFunc(time.Second, func() { s.view.Primary, s.view.replication = "", commits.Replication{}; s.show() }).Stop()
		require.ErrorIs(t, s.write(t.Context(), time.Minute), ErrOutcomeUnknown)
	})
}

func TestSemiSyncThatTheViewShowsLate(t *testing.T) {
	withSemiSync(t, func(t *testing.T, s *semiSync) {
		s.kills, s.view.replication.Lossless = true, false
		s.show()
		defer time.AfterFunc(time.Second, s.replicate).Stop()
		require.ErrorIs(t, s.write(t.Context(), time.Minute), ErrOutcomeUnknown)
	})
}

func TestQuickCommitsAreNotChecked(t *testing.T) {
	withSemiSync(t, func(t *testing.T, s *semiSync) {
		s.no = 7
		ctx, cancel := context.WithCancel(t.Context())
		var long sync.WaitGroup
		long.Go(func() { _ = s.write(ctx, time.Hour) })
		for range 1000 {
			require.NoError(t, s.write(t.Context(), commits.SlowReply/3))
		}
		cancel()
		long.Wait()
		time.Sleep(time.Minute)
		require.Zero(t, s.asks)
		require.Equal(t, 2, s.stubs["s1"].sessions)
	})
}

func TestOnlyLosslessSemiSyncIsChecked(t *testing.T) {
	withSemiSync(t, func(t *testing.T, s *semiSync) {
		s.kills, s.view.replication.Lossless = true, false
		s.show()
		require.NoError(t, s.write(t.Context(), time.Second))
		require.Zero(t, s.asks)
	})
}

func TestSlowCommitOfAHealthyCluster(t *testing.T) {
	const probeAfter = 2 * time.Second
	for name, x := range map[string]struct {
		prepare func(*semiSync)
		takes   time.Duration
	}{
		"as usual":              {prepare: func(*semiSync) {}},
		"no further connection": {prepare: func(s *semiSync) { s.limit = 1 }},
		"an old count":          {prepare: func(s *semiSync) { s.no = 7 }, takes: probeAfter},
		"the query is refused":  {prepare: func(s *semiSync) { s.checkErr = &mysql.MySQLError{Number: 1021} }, takes: probeAfter},
	} {
		t.Run(name, func(t *testing.T) {
			withSemiSync(t, func(t *testing.T, s *semiSync) {
				x.prepare(s)
				s.Primary().SetMaxOpenConns(1)
				arrives := time.Now().Add(time.Second)
				ctx, cancel := context.WithDeadline(t.Context(), arrives.Add(time.Nanosecond)) // ends during the check
				defer cancel()
				defer time.AfterFunc(time.Second+probeAfter, s.replicate).Stop()
				require.NoError(t, s.write(ctx, time.Second))
				require.InDelta(t, x.takes, time.Since(arrives), float64(maxCheckPause))
				time.Sleep(2 * spareLife)
				require.Equal(t, 1, s.sessions(), "the spare session has ended")
			})
		})
	}
}

func TestSpareSessionYieldsToTheApplication(t *testing.T) {
	withSemiSync(t, func(t *testing.T, s *semiSync) {
		s.limit = 2
		first, err := s.Primary().Conn(t.Context())
		require.NoError(t, err)
		defer func() { _ = first.Close() }()
		require.NoError(t, execOn(t, first, "INSERT 1s"))
		require.Equal(t, 2, s.sessions())
		require.NoError(t, s.write(t.Context(), 0))
		require.NoError(t, execOn(t, first, "SHOW WARNINGS"))

		require.NoError(t, execOn(t, first, "INSERT 1s"))
		require.ErrorContains(t, execOn(t, first, "SHOW WARNINGS"), "no further connection", "the answer would be about the check")
	})
}

// BenchmarkQuickCommit shows what lossless semi-sync adds in the router, with a driver that answers at once.
func BenchmarkQuickCommit(b *testing.B) {
	for _, lossless := range []bool{false, true} {
		s := newSemiSync(b)
		s.view.replication.Lossless = lossless
		s.show()
		b.Run(fmt.Sprint("lossless=", lossless), func(b *testing.B) { benchmarkInsert(b, s.Primary()) })
	}
}

func benchmarkInsert(b *testing.B, db *sql.DB) {
	b.ReportAllocs()
	for b.Loop() {
		if _, err := db.ExecContext(b.Context(), "INSERT 0"); err != nil {
			b.Fatal(err)
		}
	}
}
