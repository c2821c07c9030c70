package integration

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestMySQLFormerPrimaryWithOlderData: the data of a former primary is replaced by that of a backup from
// before the failover, and with it its server_uuid. By auto-position it would replicate, and skip
// what it had written since the backup, as that bears its server_id.
func TestMySQLFormerPrimaryWithOlderData(t *testing.T) {
	t.Parallel()
	c := mysqlCluster(t, 3)
	s1 := c.Servers[0]
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	backup, wrote := s1.MustQuery(t, "SELECT @@global.gtid_executed"), s1.MustQuery(t, "SELECT @@server_uuid")
	s1.MustExec(t, "INSERT INTO app.t VALUES (2)")
	require.NoError(t, c.WaitSync(t.Context()))
	dir := s1.MustQuery(t, "SELECT @@datadir")
	first := leader(t, configOf(c, operating, slower))
	require.NoError(t, s1.Kill())
	next := until(t, first, 30*time.Second, "another primary is offered", otherThan("s1")).Primary.Name
	accepted(t, first, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "on"})
	require.NoError(t, os.Remove(filepath.Join(dir, "auto.cnf")))
	require.NoError(t, s1.Restart(t.Context()))
	s1.MustExec(t, "SET GLOBAL super_read_only=0", "SET SESSION sql_log_bin=0", "DELETE FROM app.t WHERE id=2", "DROP DATABASE IF EXISTS lockstep",
		s1.ResetLogs(), "SET GLOBAL gtid_purged='"+backup+"'", "SET GLOBAL super_read_only=1")
	first.stop() // another monitor knows it from the other servers

	m := leader(t, configOf(c, operating, slower, named("second")))
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "off"})
	v := until(t, m, 20*time.Second, "it is said why it is not joined", func(v monitor.View) bool {
		return hasFault("not_joined", "s1")(v) || replicates("s1", next)(v)
	})
	require.Contains(suite.Safety(t), faultText(v, "not_joined"), "s1 has written "+wrote+":")

	// A person who joins it by hand is told what is missing.
	n := byName(t, c, next)
	s1.MustExec(t, s1.ChangeSource(n.Host(), n.Port()), "START REPLICA")
	n.MustExec(t, "INSERT INTO app.t VALUES (3)")
	until(t, m, 20*time.Second, "what it has skipped is named", hasFault("lacks_own", "s1"))
}
