package integration

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// TestWhatWaitsOnMySQL shows why a repair treats MySQL as it treats MariaDB, or need not.
//
// Unprepared: no monitor runs.
func TestWhatWaitsOnMySQL(t *testing.T) {
	t.Parallel()
	r := newMySQLRig(t)
	primary, replica := r.c.Servers[0], r.c.Servers[1]
	const sessions, awaitsAck = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE ", "STATE LIKE '%semi-sync ACK%'"
	shows := func(s *testdb.Server, where string) suite.Condition {
		return func(t testing.TB) bool { return s.MustQuery(t, sessions+where) != "0" }
	}
	await := func(c suite.Condition) { t.Helper(); suite.Eventually(t, c, time.Minute, 10*time.Millisecond) }

	// As on MariaDB, an applier that waits for an acknowledgement stops only when the primary side is turned off.
	replica.MustExec(t, "SET GLOBAL rpl_semi_sync_source_timeout=3600000", "SET GLOBAL rpl_semi_sync_source_enabled=1")
	require.Zero(t, r.Write(0))
	await(shows(replica, awaitsAck))
	r.Begin(1, "stop", "STOP REPLICA")
	r.Settle(time.Second)
	r.Doing(1, "stop", "Query")
	replica.MustExec(t, r.Dialect().SemiSyncPrimaryOff())
	r.Doing(1, "stop", "Sleep")

	// Unlike on MariaDB, a leader that is killed before its wait still waits for its group. So a failover may kill clients.
	primary.MustExec(t, "SET GLOBAL binlog_group_commit_sync_delay=1000000")
	r.Begin(0, "leader", "INSERT INTO app.t VALUES (1000)")
	await(shows(primary, "INFO LIKE 'INSERT%' AND @@global.gtid_owned<>''"))
	r.End(0, "leader")
	r.Begin(0, "member", "INSERT INTO app.t VALUES (1001)")
	await(shows(primary, awaitsAck))
	r.Settle(time.Second)
	r.State(0, "applied 1+0 owned 2+0")

	// Unlike on MariaDB 11.4, a connection attempt does not hold up a STOP. So the timeout need not be lowered.
	require.NoError(t, primary.Freeze())
	defer r.Crash(0)
	replica.MustExec(t, "SET GLOBAL replica_net_timeout=3600", "START REPLICA")
	await(shows(replica, "STATE LIKE 'Connecting to%'"))
	r.Settle(time.Second)
	stop, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, replica.Exec(stop, "STOP REPLICA IO_THREAD"))
}
