package integration

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

const strayPassword = "kq7-zzv-91x"

// firstAction waits until the first diagnosis, which is the one in an alarm, has a code and some advice.
func firstAction(t *testing.T, m running, code, advice string) string {
	t.Helper()
	v := until(t, m, 20*time.Second, code+" advises "+advice, func(v monitor.View) bool {
		return len(v.Diagnoses) > 0 && v.Diagnoses[0].Code == code && strings.Contains(v.Diagnoses[0].Action, advice)
	})
	require.NotContains(t, fmt.Sprint(v), strayPassword)
	t.Log(v.Diagnoses[0])
	return v.Diagnoses[0].Action
}

// pastePassword fills in and runs the statements that end a remedy.
func pastePassword(t *testing.T, s *testdb.Server, action, user, password string) {
	t.Helper()
	found := regexp.MustCompile(`: (SET .*); -- on ` + s.Name() + `$`).FindStringSubmatch(action)
	require.NotNil(t, found, action)
	state := "SELECT CONCAT(@@read_only, @@gtid_binlog_state)"
	if s.MySQL() {
		state = "SELECT CONCAT(@@read_only, @@super_read_only, @@gtid_executed)"
	}
	before, host := s.MustQuery(t, state), s.MustQuery(t, "SELECT host FROM mysql.user WHERE user='"+user+"'")
	session := mustConnect(t, s, testdb.RootUser)
	defer session.close()
	session.run(strings.Split(strings.NewReplacer("HOST", host, "QUOTED_PASSWORD", "'"+password+"'").Replace(found[1]), "; ")...)
	require.Equal(t, before, s.MustQuery(t, state))
}

func TestRemediesForWrongPasswords(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		s1, s3, right := c.Primary(), c.Servers[2], configOf(c, slower)
		wrong, wrongForReplicas := right, right
		wrong.Password, wrongForReplicas.Policy.ReplicationPassword = strayPassword, strayPassword
		stray := func(user string) string { return "ALTER USER " + user + " IDENTIFIED BY '" + strayPassword + "'" }
		recovers := func(m running) {
			t.Helper()
			allFollow(t, c, s1)
			until(t, m, 20*time.Second, "ready", func(v monitor.View) bool { return v.Readiness.Ready && noFaults(v) && offers("s1")(v) })
		}
		reload := func(m running, cfg monitor.Config) { require.NoError(t, m.Reconfigure(cfg)) }

		t.Log("the primary has another password")
		onlyOn(t, s1, stray(testdb.MonitorUser))
		m := start(t, right)
		pastePassword(t, s1, firstAction(t, m, "access_denied", "ALTER USER"), testdb.MonitorUser, testdb.MonitorPassword)
		recovers(m)

		t.Log("a replica returns with other passwords")
		onlyOn(t, s3, stray(testdb.MonitorUser), stray(testdb.ReplUser))
		require.NoError(t, s3.Restart(t.Context()))
		pastePassword(t, s3, firstAction(t, m, "access_denied", "ALTER USER"), testdb.MonitorUser, testdb.MonitorPassword)
		pastePassword(t, s3, firstAction(t, m, "replication_user", "reload the monitors"), testdb.ReplUser, testdb.ReplPassword)
		reload(m, right)
		recovers(m)

		t.Log("a monitor is reloaded with a wrong password")
		reload(m, wrong)
		firstAction(t, m, "access_denied", "every monitor the current password")
		reload(m, right)
		recovers(m)
		reload(m, wrongForReplicas)
		require.NotContains(t, firstAction(t, m, "replication_user", "replication_password"), "ALTER USER")
		reload(m, right)
		recovers(m)

		t.Log("one of two monitors starts with a wrong password")
		second := start(t, configOf(c, slower, named("second"), func(cfg *monitor.Config) { cfg.Password = strayPassword }))
		require.NotContains(t, firstAction(t, second, "access_denied", "reload lockstepd"), "ALTER USER")
		reload(second, configOf(c, slower, named("second")))
		recovers(second)
		second.stop()

		t.Log("the monitors miss a change")
		s1.MustExec(t, stray(testdb.MonitorUser))
		firstAction(t, m, "access_denied", "give every monitor the new one")
		reload(m, wrong)
		recovers(m)
	})
}
