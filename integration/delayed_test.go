package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestOnlyADelayedReplicaHasTheLastCommit does what the runbook says of the refusal
// replica_ahead: nothing is lost, and the monitor goes on by itself.
func TestOnlyADelayedReplicaHasTheLastCommit(t *testing.T) {
	t.Parallel()
	for flavor, x := range map[string]struct {
		cluster func(t *testing.T) *testdb.Cluster
		away    string
		delay   string
		applies func(t *testing.T, s *testdb.Server)
	}{
		"MariaDB": {
			cluster: func(t *testing.T) *testdb.Cluster { t.Helper(); return prepared(t, 3) },
			away:    "STOP SLAVE IO_THREAD", delay: "CHANGE MASTER TO MASTER_DELAY=3600",
			applies: func(t *testing.T, s *testdb.Server) {
				t.Helper()
				s.MustExec(t, "STOP SLAVE")
				at := mustStatus(t, s)
				s.MustExec(t, fmt.Sprintf("CHANGE MASTER TO MASTER_DELAY=0, MASTER_USE_GTID=no, RELAY_LOG_FILE='%s', RELAY_LOG_POS=%s", at["Relay_Log_File"], at["Relay_Log_Pos"]), "START SLAVE SQL_THREAD")
				suite.Eventually(t, func(t testing.TB) bool {
					return s.MustQuery(t, "SELECT @@gtid_slave_pos") == at["Gtid_IO_Pos"]
				}, time.Minute, 10*time.Millisecond)
				s.MustExec(t, "STOP SLAVE", "CHANGE MASTER TO MASTER_USE_GTID=slave_pos", "START SLAVE")
			}},
		"MySQL": {
			cluster: func(t *testing.T) *testdb.Cluster { t.Helper(); return preparedMySQL(t, 3) },
			away:    "STOP REPLICA IO_THREAD", delay: "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=3600",
			applies: func(t *testing.T, s *testdb.Server) {
				t.Helper()
				s.MustExec(t, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0", "START REPLICA SQL_THREAD")
			}},
	} {
		t.Run(flavor, func(t *testing.T) {
			c := x.cluster(t)
			s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
			s3.MustExec(t, "STOP REPLICA", x.delay, "START REPLICA")
			s1.MustExec(t, "CREATE TABLE app.last (id INT PRIMARY KEY)")
			m := leader(t, configOf(c, slower))
			s2.MustExec(t, x.away)
			s1.MustExec(t, "INSERT INTO app.last VALUES (1)") // s3 alone has acknowledged it
			require.NoError(t, s1.Kill())
			until(suite.Safety(t), m, 20*time.Second, "the failover is refused", func(v monitor.View) bool {
				return contains(v.Operations.Pending, "s3 has received more from s1 than s2 has, and cannot be promoted itself: it is a delayed replica (3600 s)")
			})
			x.applies(t, s3)
			until(t, m, 30*time.Second, "it has been promoted", offers("s3"))
			require.Equal(suite.Safety(t), "1", s3.MustQuery(t, "SELECT COUNT(*) FROM app.last"))
		})
	}
}
