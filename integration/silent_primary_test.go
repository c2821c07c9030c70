package integration

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestSilentPrimaryIsRevoked(t *testing.T) {
	t.Parallel()
	revokeSilentPrimary(t, "")
}

func TestMySQLSilentPrimaryIsRevoked(t *testing.T) {
	t.Parallel()
	revokeSilentPrimary(t, testdb.MySQL)
}

// The statement ignores its errors, so a failover would not show that it has no effect.
func TestKillIOThreadEndsOnlyThatThread(t *testing.T) {
	t.Parallel()
	replica := prepared(t, 2).Servers[1]
	session := mustConnect(t, replica, testdb.MonitorUser)
	for range 2 { // the second time there is no such thread
		_, err := session.conn.ExecContext(t.Context(), serversql.KillIOThread)
		require.NoError(t, err)
		require.Eventually(t, func() bool {
			channel, err := replica.ReplicaStatus(t.Context())
			return err == nil && channel["Slave_IO_Running"] == "No" && channel["Slave_SQL_Running"] == "Yes" &&
				channel["Last_IO_Errno"] == "0"
		}, time.Minute, 20*time.Millisecond)
	}
}

// revocable is false until the monitor has counted the primary's acknowledging replicas.
func revocable(v monitor.View) bool {
	return v.Readiness.Successor != "" && !strings.Contains(strings.Join(v.Readiness.Advice, ""), "silent_primary_delay would not apply")
}

// revokeSilentPrimary checks that the revocation alone fences the old primary: it resumes after the monitor has
// stopped and both other servers have restarted.
func revokeSilentPrimary(t *testing.T, version string) {
	t.Helper()
	c := preparedWith(t, 3, testdb.Options{Version: version})
	ctx, old := t.Context(), c.Primary()
	old.MustExec(t, "CREATE TABLE app.late (id INT PRIMARY KEY)")
	m := leader(t, configOf(c, slower, func(cfg *monitor.Config) {
		cfg.WaitTimeoutFloor = time.Hour // the locks outlast the test, so no other failover is possible
	}))
	w := writing(t, c, m)
	client := mustConnect(t, old, testdb.AppUser)
	until(t, m, 10*time.Second, "the delay applies", revocable)

	require.NoError(t, old.Freeze())
	v := until(t, m, 30*time.Second, "a replica is promoted", otherThan("s1"))
	require.NoError(t, w.WaitAcked(ctx, 50))
	require.Contains(t, m.Operations()[0].Reason, "acknowledgements are revoked")
	m.stop()
	w.Stop()

	successor, replica := c.Servers[1], c.Servers[2]
	if v.Primary.Name == "s3" {
		successor, replica = replica, successor
	}
	for _, s := range []*testdb.Server{replica, successor} {
		require.NoError(t, s.Kill())
		require.NoError(t, s.Restart(ctx))
	}
	channel, err := successor.ReplicaStatus(ctx)
	require.NoError(t, err)
	require.Empty(suite.Safety(t), channel)
	channel, err = replica.ReplicaStatus(ctx)
	require.NoError(t, err)
	require.Equal(suite.Safety(t), successor.Addr(), channel["Master_Host"]+":"+channel["Master_Port"])

	require.NoError(t, old.Thaw())
	require.Equal(t, "0", old.MustQuery(t, "SELECT @@read_only"))
	write, cancel := context.WithTimeout(ctx, 2*time.Second) // replicas reconnect every second
	defer cancel()
	_, err = client.conn.ExecContext(write, "INSERT INTO app.late VALUES (1)")
	require.ErrorIs(suite.Safety(t), err, context.DeadlineExceeded, "the old primary must not confirm a write")
	nothingLost(t, w, successor)
}

func TestStoppedSQLThreadAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	failOverBesideStoppedSQLThread(t, prepared(t, 3))
}

func TestMySQLStoppedSQLThreadAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	failOverBesideStoppedSQLThread(t, preparedMySQL(t, 3))
}

// failOverBesideStoppedSQLThread stops the SQL thread of s3, as mariadb-dump --dump-slave does. Maintenance keeps
// s3 from being repointed, so that only the steps before the promotion can disconnect it.
func failOverBesideStoppedSQLThread(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	old := c.Primary()
	old.MustExec(t, "CREATE TABLE app.late (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	c.Servers[2].MustExec(t, "STOP REPLICA SQL_THREAD")
	m := leader(t, configOf(c, noRevocation, slower, func(cfg *monitor.Config) {
		cfg.Servers[2].Maintenance, cfg.Policy.NoAcknowledger = true, operation.NoAcknowledgerAsync
	}))
	client := mustConnect(t, old, testdb.AppUser)

	require.NoError(t, old.Freeze())
	until(t, m, 30*time.Second, "s2 is the primary", offers("s2"))
	m.stop()
	require.NoError(t, old.Thaw())
	write, cancel := context.WithTimeout(t.Context(), 3*time.Second) // replicas reconnect every second
	defer cancel()
	_, err := client.conn.ExecContext(write, "INSERT INTO app.late VALUES (1)")
	require.ErrorIs(suite.Safety(t), err, context.DeadlineExceeded, "the old primary must not confirm a write")
	require.NoError(t, old.Kill())
}
