package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func relocate(server, below string) monitor.Command {
	return monitor.Command{Action: monitor.ActRelocate, Server: server, Below: below}
}

func TestRelocateUnderLoad(t *testing.T) {
	t.Parallel()
	for flavor, cluster := range map[string]func(testing.TB, int) *testdb.Cluster{"MariaDB": prepared, "MySQL": preparedMySQL} {
		t.Run(flavor, func(t *testing.T) {
			t.Parallel()
			c := cluster(t, 3)
			m := start(t, configOf(c, slower))
			until(t, m, 10*time.Second, "the monitor settles", settled)
			w := writing(t, c, m)
			dry := relocate("s3", "s2")
			dry.DryRun = true
			require.Contains(t, accepted(t, m, dry).Text, "relocation of s3 below s2")
			require.Empty(t, m.Operations())

			done(t, m, relocate("s3", "s2"))
			until(t, m, 5*time.Second, "s3 is below s2", replicates("s3", "s2"))
			refusedAs(t, m, relocate("s2", "s3"), "cycle")
			refusedAs(t, m, relocate("s1", "s3"), "is_primary")
			require.NoError(t, w.WaitAcked(t.Context(), 100))
			done(t, m, relocate("s3", "s1"))
			oneTopology(t, m, c, "s1")
			done(t, m, relocate("s2", "s3")) // only if s3 acknowledges again
			w.Stop()
			inSync(t, c, "s1")
			nothingLost(t, w, c.Servers...)
		})
	}
}

func TestRelocateKeepsRelayLogAndAcknowledgements(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	c.Primary().MustExec(t, "CREATE TABLE "+testdb.AppDatabase+".moved (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := start(t, configOf(c))
	until(t, m, 5*time.Second, "the monitor settles", settled)

	report := mustConnect(t, c.Servers[2], testdb.RootUser)
	_, err := report.conn.ExecContext(t.Context(), "LOCK TABLES "+testdb.AppDatabase+".moved READ")
	require.NoError(t, err)
	c.Primary().MustExec(t, "INSERT INTO "+testdb.AppDatabase+".moved VALUES (1)")
	suite.Eventually(t, func(t testing.TB) bool {
		received, err := c.Servers[2].Received(t.Context())
		return err == nil && received == c.Primary().MustQuery(t, "SELECT @@gtid_binlog_pos")
	}, time.Minute, poll)
	id := accepted(t, m, relocate("s3", "s2")).ID
	never(suite.Safety(t), m, 3*fastInterval, "s3 was moved with an unapplied relay log", replicates("s3", "s2"))
	_, err = m.Command(t.Context(), relocate("s2", "s3"))
	require.ErrorIs(t, err, monitor.ErrBusy)
	accepted(t, m, monitor.Command{Action: monitor.ActCancel})
	require.Equal(t, operation.Cancelled, endOf(t, m, id, 5*time.Second).Outcome)
	report.close()
	oneTopology(t, m, c, "s1")

	// The variable is on, but the running IO thread does not acknowledge.
	c.Servers[1].MustExec(t, "STOP SLAVE", "SET GLOBAL rpl_semi_sync_slave_enabled=0", "START SLAVE")
	require.NoError(t, c.Servers[1].WaitReplicating(t.Context()))
	c.Servers[1].MustExec(t, "SET GLOBAL rpl_semi_sync_slave_enabled=1")
	refusedAs(t, m, relocate("s3", "s2"), "no_acknowledger")
}

func unconfiguredReplicaIsReported(t *testing.T, c *testdb.Cluster) {
	m := start(t, configOf(c, func(cfg *monitor.Config) { cfg.Servers = cfg.Servers[:2] }))
	v := until(t, m, 5*time.Second, "s3 is reported", func(v monitor.View) bool {
		return strings.Contains(strings.Join(v.Notes, "\n"), "s1 has a replica that is not in the configuration, server_id 3")
	})
	require.NotContains(t, strings.Join(v.Notes, "\n"), "server_id 2")
}
