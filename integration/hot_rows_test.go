package integration

import (
	"context"
	"database/sql"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func needSpeedLimit(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	version, flavor := topology.ParseVersion(c.Primary().MustQuery(t, "SELECT VERSION()"))
	if flavor != topology.MariaDB || !acks.CountsKills(version) {
		t.Skip("the monitor sets no speed limit on " + version.Text)
	}
}

// updateHotRow has clients update one row of a server until the returned function is called, which counts their commits.
// The statement sleeps on read-only servers, so the replicas fall behind on any machine.
func updateHotRow(t *testing.T, s *testdb.Server) (stop func() int64) {
	t.Helper()
	s.MustExec(t, "CREATE TABLE app.hot (id INT PRIMARY KEY, n INT)", "INSERT INTO app.hot VALUES (1, 0)",
		"SET GLOBAL binlog_format=STATEMENT")
	db, err := sql.Open("mysql", s.DSN(testdb.AppUser))
	require.NoError(t, err)
	update := "UPDATE hot SET n = n + 1 + SLEEP(@@global.read_only / 20) /* " + strings.Repeat("x", 20<<10) + " */ WHERE id = 1"
	writing, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var commits atomic.Int64
	for range 3 {
		clients.Go(func() {
			for turn := time.NewTicker(75 * time.Millisecond); writing.Err() == nil; <-turn.C {
				if _, err := db.ExecContext(t.Context(), update); err != nil {
					return // the server has become read-only
				}
				commits.Add(1)
			}
		})
	}
	t.Cleanup(func() { clients.Wait(); require.NoError(t, db.Close()) })
	return func() int64 { cancel(); clients.Wait(); return commits.Load() }
}

func TestHotRowsAreSlowedUntilASwitchover(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	needSpeedLimit(t, c)
	own := []string{"0", "50000", "0"}
	c.Servers[1].MustExec(t, "SET GLOBAL read_binlog_speed_limit="+own[1])
	m := leader(t, configOf(c, at(500*time.Millisecond, 2*time.Second), policy(func(p *operation.Policy) {
		p.MaxCatchUp, p.SwitchoverTimeout = time.Second, 2*time.Minute
	})))
	stop := updateHotRow(t, c.Primary())
	until(t, m, time.Minute, "both replicas have a limit", func(v monitor.View) bool {
		return strings.Count(strings.Join(v.Notes, "\n"), "reads the binary log slowly") == 2
	})

	rec := endOf(t, m, accepted(t, m, to("s2")).ID, 3*time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	require.Equal(suite.Safety(t), strconv.FormatInt(stop(), 10), c.Servers[1].MustQuery(t, "SELECT n FROM app.hot"))
	for i, s := range c.Servers {
		require.Equal(t, own[i], s.MustQuery(t, "SELECT @@global.read_binlog_speed_limit"), s.Name())
	}
}

// The replicas need 12 s for the event, and show no reception meanwhile.
func TestLargeEventUnderASpeedLimit(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	needSpeedLimit(t, c)
	c.Primary().MustExec(t, "CREATE TABLE app.blobs (b LONGBLOB)")
	m := leader(t, configOf(c, slower))
	until(t, m, 10*time.Second, "a primary that is cut off would be replaced", revocable)
	w := writing(t, c, m)
	for _, s := range c.Servers[1:] {
		s.MustExec(t, "SET GLOBAL read_binlog_speed_limit=100")
	}
	require.NoError(t, w.WaitAcked(t.Context(), 5))

	done := make(chan error, 1)
	go func() {
		done <- c.Primary().Exec(t.Context(), "SET binlog_format=ROW", "INSERT INTO app.blobs VALUES (REPEAT('b', 1400*1024))")
	}()
	until(t, m, time.Minute, "the wait is explained", hasFault("primary_busy", "s1"))
	require.NoError(t, <-done)
	require.Empty(t, m.Operations())
}
