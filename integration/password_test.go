package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// newReplicationPassword: replicas get a changed password when they need it, whether their connections end
// before the monitors know it, or a failover comes first. Until they have it nobody can write.
func newReplicationPassword(t *testing.T, c *testdb.Cluster, change ...func(*monitor.Config)) {
	t.Helper()
	m := start(t, configOf(c, change...))
	until(t, m, 10*time.Second, "settles", settled)
	w := writing(t, c, m)

	second := changedPassword(t, c.Servers[0], "second")
	betweenWrites(t, c.Servers[0], func() { endReplicas(t, c.Servers[0]) }) // see loseAcknowledgements
	require.NoError(t, m.Reconfigure(configOf(c, append(change, second)...)))
	until(t, m, 20*time.Second, "s2 is refused", func(v monitor.View) bool { return !replicates("s2", "s1")(v) })
	for _, name := range []string{"s2", "s3"} {
		until(t, m, 20*time.Second, name+" logs in with the new password", replicates(name, "s1"))
	}
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	offersNoOther(t, until(t, m, 5*time.Second, "a primary is offered", settled), "s1")

	third := changedPassword(t, c.Servers[0], "third")
	inSync(t, c, "s1")
	// MySQL keeps a commit that no replica received, and then cannot rejoin.
	betweenWrites(t, c.Servers[0], func() { require.NoError(t, c.Servers[0].Kill()) })
	v := until(t, m, 20*time.Second, "another primary", otherThan("s1"))
	next := v.Primary.Name
	other := map[string]string{"s2": "s3", "s3": "s2"}[next]
	until(t, m, 20*time.Second, other+" is refused", hasFault("not_replicating", other))
	require.Regexp(t, "^If the replication password was changed", firstAction(t, m, "commits_wait", "replication_password"))
	require.NoError(t, m.Reconfigure(configOf(c, append(change, third)...)))
	until(t, m, 20*time.Second, other+" logs in with the new password", replicates(other, next))
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	require.NoError(t, c.Servers[0].Restart(t.Context()))
	until(t, m, 20*time.Second, "the old primary is rejoined", replicates("s1", next))
	w.Stop()
	inSync(t, c, next)
	nothingLost(t, w, c.Servers...)
}

func TestNewReplicationPassword(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	newReplicationPassword(t, prepared(t, 3))
}

func TestMySQLNewReplicationPassword(t *testing.T) {
	t.Parallel()
	newReplicationPassword(t, preparedMySQL(t, 3), slower)
}

// letInNoMore: the remedies for an account that is locked, or whose password has expired, let replicas and
// monitors in again.
func letInNoMore(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	primary := c.Servers[0]
	m := start(t, configOf(c, watchOnly, slower))
	until(t, m, 10*time.Second, "settles", settled)
	for _, x := range []struct{ shut, mend string }{{"ACCOUNT LOCK", "ACCOUNT UNLOCK"}, {"PASSWORD EXPIRE", "IDENTIFIED BY '%s' PASSWORD EXPIRE NEVER"}} {
		mend := func(user, password string) string {
			return "ALTER USER " + user + " " + strings.ReplaceAll(x.mend, "%s", password)
		}
		primary.MustExec(t, "ALTER USER "+testdb.ReplUser+" "+x.shut)
		endReplicas(t, primary)
		remedy := "SET SESSION sql_log_bin=0; " + mend("…", "the same password")
		v := until(t, m, 20*time.Second, "s2 is refused", hasRemedy("not_replicating", "s2", remedy))
		f, _ := faultOf(v, "not_replicating", "s2")
		primary.MustExec(t, "SET SESSION sql_log_bin=0", mend(testdb.ReplUser, testdb.ReplPassword))
		if strings.Contains(f.Remedy, "START SLAVE on s2") {
			c.Servers[1].MustExec(t, "START SLAVE")
		}
		until(t, m, 20*time.Second, "s2 is let in", replicates("s2", "s1"))
		primary.MustExec(t, "SET SESSION sql_log_bin=1", mend(testdb.ReplUser, testdb.ReplPassword))

		primary.MustExec(t, "ALTER USER "+testdb.MonitorUser+" "+x.shut)
		second := start(t, configOf(c, watchOnly, slower, named("second")))
		v = until(t, second, 20*time.Second, "the monitor is refused", hasFault("access_denied", "s1"))
		f, _ = faultOf(v, "access_denied", "s1")
		require.Contains(t, f.Remedy, mend("…", "the same password"))
		primary.MustExec(t, mend(testdb.MonitorUser, testdb.MonitorPassword))
		until(t, second, 20*time.Second, "the monitor is let in", offers("s1"))
		second.stop()
	}
}
