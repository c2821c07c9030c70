package integration

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// The primary loses its last transaction from the binary log, as in a power failure with sync_binlog=0.
func TestPrimaryThatStartsWritableReusesAGTID(t *testing.T) {
	t.Parallel()
	c := operated(t, 2, nil)
	p, replica := c.Primary(), c.Servers[1]
	if p.MySQL() {
		t.Skip("only MariaDB is checked for this")
	}
	p.MustExec(t, "SET GLOBAL sync_binlog=0", "CREATE TABLE app.t (id INT PRIMARY KEY)")
	file, end := binlogEnd(t, p)
	p.MustExec(t, "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	lost := p.MustQuery(t, "SELECT @@gtid_binlog_pos")
	replica.MustExec(t, "STOP SLAVE IO_THREAD")
	m := leader(t, configOf(c, byHand))
	ticksLater(t, m, 2, func(monitor.View) {})

	require.NoError(t, p.Kill())
	require.NoError(t, os.Truncate(file, end))
	require.NoError(t, p.Restart(t.Context(), "--sync-binlog=0", "--read-only=0"))
	p.MustExec(t, "INSERT INTO app.t VALUES (2)")
	require.Equal(t, lost, p.MustQuery(t, "SELECT @@gtid_binlog_pos"))
	until(suite.Safety(t), m, 30*time.Second, "the difference is reported", hasFault("reused_gtids", "s2"))
}

// No monitor sees the restarts, so only the binary logs show which replica has the transaction that the primary lost.
func TestSwitchoverComparesTheFirstWriteAfterARestart(t *testing.T) {
	t.Parallel()
	c := operated(t, 3, nil) // Unprepared: a prepared primary keeps its binary log
	p, differs, same := c.Primary(), c.Servers[1], c.Servers[2]
	if p.MySQL() {
		t.Skip("only MariaDB is checked for this")
	}
	options := []string{"--sync-binlog=0", "--read-only=0"}
	writeLater := func(statements ...string) {
		time.Sleep(time.Second) // timestamps have whole seconds
		p.MustExec(t, statements...)
		for _, s := range c.Servers[1:] {
			s.MustExec(t, "STOP SLAVE", "START SLAVE")
		}
		require.NoError(t, c.WaitSync(t.Context()))
	}
	switchover := func(to string) monitor.Command {
		return monitor.Command{Action: monitor.ActSwitchover, Server: to, DryRun: true}
	}

	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, p.Stop(t.Context()))
	require.NoError(t, p.Restart(t.Context(), options...))
	writeLater("BEGIN", "INSERT INTO app.t VALUES (1)", "DO SLEEP(1)", "INSERT INTO app.t VALUES (2)", "DO SLEEP(1)", "COMMIT")
	m := leader(t, configOf(c, byHand))
	accepted(t, m, switchover("s2"))
	m.stop()

	file, end := binlogEnd(t, p)
	same.MustExec(t, "STOP SLAVE")
	p.MustExec(t, "INSERT INTO app.t VALUES (3)")
	lost := p.MustQuery(t, "SELECT @@gtid_binlog_pos")
	require.NoError(t, differs.WaitGTID(t.Context(), lost))
	differs.MustExec(t, "STOP SLAVE")
	require.NoError(t, p.Kill())
	require.NoError(t, os.Truncate(file, end))
	require.NoError(t, p.Restart(t.Context(), options...))
	writeLater("INSERT INTO app.t VALUES (4)", "FLUSH BINARY LOGS", "INSERT INTO app.t VALUES (5)")
	require.Equal(suite.Safety(t), "0", differs.MustQuery(t, "SELECT COUNT(*) FROM app.t WHERE id = 4"))

	m = leader(t, configOf(c, byHand))
	require.Eventually(suite.Safety(t), func() bool { // a slow answer is no evidence
		_, err := m.Command(t.Context(), switchover("s2"))
		return err != nil && contains(err.Error(), "reused its GTIDs")
	}, time.Minute, 100*time.Millisecond)
	require.True(t, refusedAs(t, m, switchover("s2"), "unfit", "reused its GTIDs").Force)
	require.Equal(suite.Safety(t), "s3", accepted(t, m, switchover("")).Plan.To)
	forced := switchover("s2")
	forced.Force = true
	accepted(t, m, forced)
	m.stop()

	require.NoError(t, differs.Stop(t.Context()))
	require.NoError(t, differs.Restart(t.Context(), "--secure-timestamp=YES")) // its timestamps may be from its own clock
	writeLater("INSERT INTO app.t VALUES (6)")
	accepted(t, leader(t, configOf(c, byHand)), switchover("s2"))
}

// binlogEnd returns the path and the length of the binary log file that a server writes.
func binlogEnd(t *testing.T, p *testdb.Server) (string, int64) {
	t.Helper()
	var log struct {
		File     string `db:"File"`
		Position int64  `db:"Position"`
	}
	require.NoError(t, p.Root().Unsafe().GetContext(t.Context(), &log, "SHOW MASTER STATUS"))
	file := filepath.Join(filepath.Dir(p.MustQuery(t, "SELECT @@log_bin_basename")), log.File)
	if _, err := os.Stat(file); err != nil {
		t.Skip("the server's files are in a container")
	}
	return file, log.Position
}
