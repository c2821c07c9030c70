package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// oldPasswords lists the replicas that the verdict names for having an old password.
func oldPasswords(v monitor.View) (names []string) {
	for _, b := range v.Readiness.Blockers {
		if b.Code == "old_replication_password" {
			names = append(names, b.Server)
		}
	}
	return names
}

// changePasswords follows the runbook for both accounts, with two monitors and a writing client.
func changePasswords(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	changes := []func(*monitor.Config){slower}
	config := func(name string) monitor.Config { return configOf(c, append(slices.Clone(changes), named(name))...) }
	first := leader(t, config("a"))
	second := start(t, config("b"))
	until(t, second, 10*time.Second, "the secondary follows", offers("s1"))
	w := writing(t, c, second)
	ready := func(v monitor.View) bool { return v.Readiness.State == readiness.Ready && noFaults(v) }
	bothOld := func(v monitor.View) bool { return slices.Equal(oldPasswords(v), []string{"s2", "s3"}) }
	until(t, first, 10*time.Second, "ready", ready)
	time.Sleep(4 * time.Second) // servers count the age of a thread and of a password in whole seconds

	newPassword := changedPassword(t, c.Primary(), "it's new")
	for _, s := range c.Replicas() { // on MariaDB 11.8, only an idle applier shows how old the IO thread is
		s.MustExec(t, "STOP REPLICA SQL_THREAD", "START REPLICA SQL_THREAD")
	}
	late := start(t, configOf(c, slower, named("late")))
	until(t, late, 10*time.Second, "a monitor that has just started names the replicas", bothOld)
	late.stop()
	c.Primary().MustExec(t, "ALTER USER "+testdb.MonitorUser+" IDENTIFIED BY 'newer'")
	gtid, err := c.Primary().GTID(t.Context())
	require.NoError(t, err)
	for _, s := range c.Replicas() {
		require.NoError(t, s.WaitGTID(t.Context(), gtid))
	}
	changes = append(changes, newPassword, func(cfg *monitor.Config) { cfg.Password = "newer" })

	publisher := holder(t, c.Primary(), locks.DefaultPrimaryLock)
	require.NoError(t, second.Reconfigure(config("b")))
	until(t, second, 10*time.Second, "the secondary names the replicas", bothOld)
	require.NoError(t, first.Reconfigure(config("a")))
	for _, m := range []running{second, first} {
		until(t, m, 20*time.Second, "ready again", func(v monitor.View) bool {
			offersNoOther(t, v, "s1") // for gaps, see TestPasswordChangeLeavesNoGap in the simulation
			require.LessOrEqual(t, len(first.View().Operations.Joining), 1)
			return ready(v) && offers("s1")(v) && settled(first.View()) && len(first.View().Operations.Joining) == 0
		})
	}
	require.Equal(t, publisher, holder(t, c.Primary(), locks.DefaultPrimaryLock), "the reload has cost the connection")

	// Without auto_rejoin's help, the replicas reconnect.
	changes = append(changes, noRejoin)
	require.NoError(t, first.Reconfigure(config("a")))
	until(t, first, 10*time.Second, "auto_rejoin is off", func(v monitor.View) bool { return !v.Operations.AutoRejoin })
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD")
		suite.Eventually(t, func(t testing.TB) bool { return mustStatus(t, s)["Slave_IO_Running"] == "Yes" }, time.Minute, poll)
	}
	require.NoError(t, w.WaitAcked(t.Context(), 20))
	w.Stop()
	inSync(t, c, "s1")
	nothingLost(t, w, c.Servers...)
}

func TestChangePasswords(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	changePasswords(t, prepared(t, 3))
}

func TestMySQLChangePasswords(t *testing.T) {
	t.Parallel()
	changePasswords(t, preparedMySQL(t, 3))
}
