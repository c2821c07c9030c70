package integration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

func labelled(server int, label string) func(monitor.View) bool {
	return func(v monitor.View) bool { return slices.Contains(v.Servers[server].State, label) }
}

// commitsOn waits until a server has committed a row.
func commitsOn(t *testing.T, s *testdb.Server, id int) {
	t.Helper()
	done := make(chan error, 1)
	go func() {
		_, err := s.Root().ExecContext(t.Context(), fmt.Sprintf("INSERT INTO app.t VALUES (%d,0)", id))
		done <- err
	}()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(time.Minute):
		require.Fail(t, "the commit hangs")
	}
}

func TestBackupOnTheAcknowledger(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		keeper := leader(t, configOf(c, slower, func(cfg *monitor.Config) { cfg.Policy.KeepConnections = []string{testdb.RootUser} }))
		backup := mustConnect(t, c.Servers[1], testdb.RootUser)
		backup.exec(readLock)
		c.Primary().MustExec(t, "UPDATE app.t SET v=2")
		kept := -1
		v := until(t, keeper, time.Minute, "the backup is shown, and blocks a failover", func(v monitor.View) bool {
			kept = slices.IndexFunc(v.Readiness.Blockers, func(b readiness.Blocker) bool { return b.Code == "lock_kept" })
			return kept >= 0 && labelled(1, topology.LabelBackup)(v)
		})
		require.Contains(t, v.Readiness.Blockers[kept].Remedy, "KILL ")
		keeper.stop()

		m := leader(t, configOf(c, slower))
		v = until(t, m, time.Minute, "it is ready to promote s3", func(v monitor.View) bool {
			return v.Readiness.Ready && labelled(1, topology.LabelBackup)(v) && v.Readiness.Successor == "s3"
		})
		require.NoError(t, c.Servers[0].Kill())
		until(t, m, time.Minute, "s3 is the primary", offers("s3"))
		commitsOn(t, c.Servers[2], 2)
		rec := endOf(t, m, m.Operations()[len(m.Operations())-1].ID, time.Minute)
		require.NotNil(t, rec.WritesResumedAt)
		t.Logf("forecast %d ms, outage %v", v.Readiness.CrashOutageMS, rec.WritesResumedAt.Sub(*rec.WritesStoppedAt))
		require.Equal(suite.Safety(t), "1", c.Servers[2].MustQuery(t, "SELECT COUNT(*) FROM app.t WHERE v=2"))
		require.Equal(t, c.Primary().MySQL(), backup.conn.PingContext(t.Context()) == nil, "MySQL repoints a locked replica")
	})
}

func TestLongStatementIsShown(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		m := leader(t, configOf(c, slower))
		c.Primary().MustExec(t, "SET SESSION binlog_format=STATEMENT", "UPDATE app.t SET v=2+SLEEP(IF(@@global.read_only,600,0))")
		go func() {
			_, _ = c.Primary().Root().ExecContext(t.Context(), "/* batch */ UPDATE app.t SET v=SLEEP(600)")
		}()
		go func() {
			_, _ = c.Servers[2].Root().ExecContext(t.Context(), "SELECT /*!40001 SQL_NO_CACHE */ SLEEP(600)")
		}()
		until(t, m, time.Minute, "all are labelled", func(v monitor.View) bool {
			return labelled(0, topology.LabelLongStatement)(v) && labelled(1, topology.LabelLongStatement)(v) && labelled(2, topology.LabelBackup)(v)
		})
		until(t, m, time.Minute, "it is the first blocker", func(v monitor.View) bool {
			return len(v.Readiness.Blockers) > 0 && v.Readiness.Blockers[0].Code == "long_statement"
		})
	})
}

// The replicas receive two commits while they are frozen, and lose their connections before they can acknowledge them.
func TestMySQLLostAcknowledgements(t *testing.T) {
	t.Parallel()
	c := preparedMySQL(t, 3)
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT)")
	require.NoError(t, c.WaitSync(t.Context()))
	p, done := c.Primary(), make(chan error, 2)
	for _, r := range c.Servers[1:] {
		require.NoError(t, r.Freeze())
	}
	for id := range 2 {
		go func() {
			_, err := p.Root().ExecContext(t.Context(), fmt.Sprintf("INSERT INTO app.t VALUES (%d,0)", id+2))
			done <- err
		}()
		time.Sleep(500 * time.Millisecond) // so that they are two groups
	}
	var dumps []int
	require.NoError(t, p.Root().SelectContext(t.Context(), &dumps, "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"))
	for _, id := range dumps {
		p.MustExec(t, fmt.Sprintf("KILL %d", id))
	}
	time.Sleep(500 * time.Millisecond)
	for _, r := range c.Servers[1:] {
		require.NoError(t, r.Thaw())
	}
	m := leader(t, configOf(c, slower))
	suite.Eventually(t, func(testing.TB) bool { return len(done) == 2 }, time.Minute, 50*time.Millisecond) // no client commits meanwhile
	require.NoError(t, <-done)
	require.NoError(t, <-done)
	commitsOn(t, p, 4)
	require.NoError(t, c.WaitSync(t.Context()))
	until(t, m, time.Minute, "s1 is ready", func(v monitor.View) bool { return offers("s1")(v) && v.Readiness.Ready && len(v.Faults) == 0 })
	require.Empty(t, m.Operations())
}

func TestRestartWithoutReplication(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		for _, r := range c.Servers[1:] {
			require.NoError(t, r.Restart(t.Context(), "--skip-slave-start", "--read-only"))
		}
		m := leader(t, configOf(c, slower))
		until(t, m, time.Minute, "both replicate", func(v monitor.View) bool { return replicates("s2", "s1")(v) && replicates("s3", "s1")(v) })
		commitsOn(t, c.Primary(), 2)
	})
}
