// Helpers that inspect or disturb a server.

package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func versionOf(t testing.TB, s *testdb.Server) topology.Version {
	v, _ := topology.ParseVersion(s.MustQuery(t, "SELECT VERSION()"))
	return v
}

func mustStatus(t testing.TB, s *testdb.Server) map[string]string {
	t.Helper()
	status, err := s.ReplicaStatus(t.Context())
	require.NoError(t, err)
	return status
}

// alone reports whether a server replicates from nobody.
func alone(t testing.TB, s *testdb.Server) bool {
	t.Helper()
	status, err := s.ReplicaStatus(t.Context())
	require.NoError(t, err)
	return len(status) == 0
}

// holder returns who holds a lock on a server, "" for nobody.
func holder(t testing.TB, s *testdb.Server, name string) string {
	t.Helper()
	return s.MustQuery(t, "SELECT IS_USED_LOCK(?)", name)
}

// keptRow returns what is kept for all monitors under a name, as a server has it.
func keptRow(t testing.TB, s *testdb.Server, name string) string {
	t.Helper()
	if s.MustQuery(t, "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA='lockstep' AND TABLE_NAME='state'") == "0" {
		return ""
	}
	return s.MustQuery(t, "SELECT MAX(value) FROM lockstep.state WHERE cluster='test' AND name=?", name)
}

// sealed checks that every server but the primary has super_read_only, and no
// transaction of its own but what it wrote as the primary before.
func sealed(t testing.TB, m running, c *testdb.Cluster, primary string) {
	t.Helper()
	for i, s := range c.Servers {
		want := "1 1"
		if serverName(i) == primary {
			want = "0 0"
		}
		untilServers(suite.Safety(t), m, 5*time.Second, serverName(i)+" is as read-only as it should be", func(t testing.TB) bool {
			return s.MustQuery(t, "SELECT CONCAT(@@read_only,' ',@@super_read_only)") == want
		})
	}
	// A replica can have executed what its primary has yet to commit, when it hears that
	// the replica has it.
	for i, s := range c.Servers {
		set := s.MustQuery(t, "SELECT @@global.gtid_executed")
		untilServers(suite.Safety(t), m, 5*time.Second, serverName(i)+" has no errant transactions", func(t testing.TB) bool {
			return byName(t, c, primary).MustQuery(t, "SELECT GTID_SUBTRACT(?, @@global.gtid_executed)", set) == ""
		})
	}
}

// Both are taken by backups, for hours: with readLock nobody else can write, with hotLock of
// MySQL nobody can stop the SQL thread.
const (
	readLock = "FLUSH TABLES WITH READ LOCK"
	hotLock  = "LOCK INSTANCE FOR BACKUP"
)

const later = " ON SCHEDULE EVERY 1 DAY STARTS '2020-01-01 00:00:00' DO "

// blockApply keeps the SQL thread of a replica from going on, by a lock on a row
// that the primary then changes. It returns what lets it go on.
func blockApply(t testing.TB, c *testdb.Cluster, replica *testdb.Server) (release func()) {
	t.Helper()
	c.Primary().MustExec(t, "CREATE TABLE IF NOT EXISTS app.blocked (id INT PRIMARY KEY, n INT)", "REPLACE INTO app.blocked VALUES (1, 0)")
	require.NoError(t, c.WaitSync(t.Context(), replica))
	holds := mustConnect(t, replica, testdb.RootUser)
	holds.run("BEGIN", "SELECT * FROM app.blocked WHERE id=1 FOR UPDATE")
	c.Primary().MustExec(t, "UPDATE app.blocked SET n=n+1 WHERE id=1")
	return holds.close
}

// errantOn gives a replica a transaction of its own.
func errantOn(t testing.TB, s *testdb.Server) {
	t.Helper()
	s.MustExec(t, "SET GLOBAL read_only=0", "CREATE TABLE app.errant (id INT PRIMARY KEY)", "INSERT INTO app.errant VALUES (1)",
		"SET GLOBAL read_only=1")
}

// endReplicas ends the connections of all replicas of a server.
func endReplicas(t testing.TB, s *testdb.Server) {
	t.Helper()
	var ids []uint64
	require.NoError(t, s.Root().Select(&ids, "SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"))
	require.NotEmpty(t, ids)
	for _, id := range ids {
		s.MustExec(t, fmt.Sprintf("KILL %d", id))
	}
	for _, id := range ids {
		require.Eventually(t, func() bool {
			n, err := s.QueryString(t.Context(), "SELECT COUNT(*) FROM information_schema.processlist WHERE id = ?", id)
			return err == nil && n == "0"
		}, time.Minute, 10*time.Millisecond)
	}
}

// changedPassword gives the account of replicas another password on the primary, and returns what
// tells that to a monitor.
func changedPassword(t testing.TB, primary *testdb.Server, password string) func(*monitor.Config) {
	t.Helper()
	primary.MustExec(t, "ALTER USER "+testdb.ReplUser+" IDENTIFIED BY '"+strings.ReplaceAll(password, "'", "''")+"'")
	return func(c *monitor.Config) { c.Policy.ReplicationPassword = password }
}
