package compat

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// In these tests one version stores what it has seen of a primary. The other starts when that server is gone, so it has only
// the rows. If the two may be mixed, the first version then returns as a secondary, and shows the other's report.

// TestRolloverDetachedServerAndReport has a primary that is safely past its millionth binary log, and a detached replica.
func TestRolloverDetachedServerAndReport(t *testing.T) {
	storedSince(t, "0.6.0", inheritRolloverAndDetached)
}

func inheritRolloverAndDetached(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := newCluster(t, p.released)
		s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
		if s1.MySQL() {
			t.Skip("the tested versions of MySQL are safe from a rollover")
		}
		// The names of the report's locks depend on the key. With salvage_dir, a failover records whether it was lossless.
		config = with(config, `cluster_id = "compat-cluster"`, `cluster_key = "compat-cluster-key"`,
			fmt.Sprintf("salvage_dir = %q", t.TempDir()))
		for _, s := range c.Replicas() {
			s.MustExec(t, "STOP REPLICA", "RESET MASTER", "SET GLOBAL gtid_slave_pos=''")
		}
		s1.MustExec(t, "RESET MASTER TO 1000000")
		for _, s := range c.Replicas() {
			s.MustExec(t, "START REPLICA")
		}
		s1.MustExec(t, "INSERT INTO app.writes (id) VALUES (-1)")
		require.NoError(t, c.WaitSync(t.Context()))
		s3.MustExec(t, "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only=0", "INSERT INTO app.writes (id) VALUES (-2)")

		first := order[0].Start(t, with(config, `monitor_name = "first"`))
		await(t, first, "it leads", leads)
		// Only commits that wait show the monitor that the rollover has done no harm.
		w := testdb.StartWriter(t.Context(), func() (string, bool) { return s1.Addr(), true },
			testdb.WriterOptions{Every: 100 * time.Millisecond})
		defer w.Stop()
		rollovers, detached := awaitRow(t, "rollovers", `"cleared"`, s2, s3), awaitRow(t, "detached", `"s3"`, s2, s3)
		w.Stop()
		first.Stop()

		// This lock holds up the failover, which waits for the applier.
		require.NoError(t, c.WaitSync(t.Context(), s2))
		obstacle, err := s2.Root().BeginTx(t.Context(), nil)
		require.NoError(t, err)
		defer func() { _ = obstacle.Rollback() }()
		_, err = obstacle.ExecContext(t.Context(), "SELECT id FROM app.writes WHERE id=-1 FOR UPDATE")
		require.NoError(t, err)
		s1.MustExec(t, "DELETE FROM app.writes WHERE id=-1")
		require.NoError(t, s1.Kill())

		second := order[1].Start(t, with(config, `monitor_name = "second"`))
		v := await(t, second, "the other version fails over", func(v monitor.View) bool {
			return v.Primary != nil || v.Operations.Running != nil
		})
		require.Nil(suite.Safety(t), v.Primary, "it takes the detached server for the primary")
		if p.isLatest() {
			first = order[0].Start(t, with(config, `monitor_name = "first"`))
			requireReport(t, second, first, sameOperation)
		}
		require.NoError(t, obstacle.Rollback())
		v = await(t, second, "the failover ends", func(v monitor.View) bool { return leads(v) && v.Operations.Running == nil })
		require.Equal(suite.Safety(t), "s2", v.Primary.Name)
		if p.isLatest() {
			requireReport(t, second, first, sameRefusal)
		}

		// The replica shows only that s1 has reached the number.
		require.Contains(t, awaitRow(t, "deposed s1", `"deposed":true`, s2), `"lossless":true`)
		require.JSONEq(t, rollovers, s2.MustQuery(t, selectRow, "rollovers"))
		require.JSONEq(t, detached, s2.MustQuery(t, selectRow, "detached"))
	})
}

// TestShutdownAndReport shuts a MySQL primary down, which confirms a commit that no replica has.
func TestShutdownAndReport(t *testing.T) { storedSince(t, "0.6.0", inheritShutdown) }

func inheritShutdown(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		const code = "unacknowledged_commits"
		c, config := newClusterOf(t, 3, testdb.MySQL, p.released)
		s1 := c.Primary()
		first := order[0].Start(t, with(config, `monitor_name = "first"`))
		await(t, first, "it leads", leads)
		output(t, order[0].Ctl(), "call", "pause", "--server", first.URL, "--timeout", "1m")
		for _, s := range c.Replicas() {
			s.MustExec(t, "STOP REPLICA IO_THREAD")
		}
		confirmed := make(chan error, 1)
		go func() { confirmed <- s1.Exec(t.Context(), "INSERT INTO app.writes (id) VALUES (1)") }()
		awaitValue(t, s1, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE state LIKE '%semi-sync ACK%' AND user='root'", "1")
		for range 2 { // the first answer may be to an earlier probe
			since := time.Now()
			await(t, first, "a probe has seen the commit", func(v monitor.View) bool {
				return v.TakenAt.Sub(since).Milliseconds() > v.Servers[0].ProbeAgeMS
			})
		}
		require.NoError(t, s1.Stop(t.Context()))
		require.NoError(t, <-confirmed, "the shutdown confirms the commit")
		for _, s := range c.Replicas() {
			s.MustExec(t, "START REPLICA IO_THREAD")
		}
		output(t, order[0].Ctl(), "call", "resume", "--server", first.URL, "--timeout", "1m")
		await(t, first, "it has seen the shutdown", func(v monitor.View) bool { return fault(v, code, "s1").Text != "" })
		row := awaitRow(t, "unacknowledged", `"s1"`, c.Replicas()...)
		awaitRow(t, "pause", `"paused":false`, c.Replicas()...) // only the shutdown may stand in the way of a failover
		first.Stop()

		second := order[1].Start(t, with(config, `monitor_name = "second"`))
		after := await(t, second, "the other version decides on a failover", func(v monitor.View) bool {
			return v.Primary != nil || len(v.Diagnoses) > 0 && v.Diagnoses[0].Code == code
		})
		require.Nil(suite.Safety(t), after.Primary, "it has given up a confirmed commit")
		if p.isLatest() {
			first = order[0].Start(t, with(config, `monitor_name = "first"`))
			requireReport(t, second, first, sameOutage)
		}
		for _, s := range c.Replicas() {
			require.JSONEq(t, row, s.MustQuery(t, selectRow, "unacknowledged"))
		}
	})
}

const selectRow = "SELECT value FROM lockstep.state WHERE name = ?"

// awaitRow waits until a row of the state table contains a text on all the servers, and returns its value.
func awaitRow(t *testing.T, name, text string, servers ...*testdb.Server) (value string) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool {
		for _, s := range servers {
			value = s.MustQuery(t, selectRow, name)
			require.Contains(t, value, text)
		}
		return true
	}, time.Minute, 50*time.Millisecond, "the row %s is stored", name)
	return value
}
