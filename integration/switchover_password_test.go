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

// s1 and s2 take turns, and s3 follows on a named channel. The monitor rejoins nothing, so only a switchover can give s3 a password.
func TestSwitchoverSendsThePasswordOnlyWhereNeeded(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	s3 := c.Servers[2]
	inSync(t, c, "s1")
	named := strings.Replace(s3.ChangeSource(c.Servers[0].Host(), c.Servers[0].Port()), "MASTER TO", "MASTER 'main' TO", 1)
	s3.MustExec(t, "STOP SLAVE", "RESET SLAVE ALL", named, "START SLAVE 'main'")
	m := leader(t, configOf(c, byHand))
	awaitOmission(t, m, "s2")
	require.Empty(t, passwordSteps(t, m, to("s2")))

	// The monitor cannot see a second password that only the primary accepts. Force leaves out the first followers.
	for i, command := range []monitor.Command{to("s1"), atOnceTo("s2")} {
		const via = "mysql_native_password USING PASSWORD"
		primary, alter := c.Servers[1-i], "SET STATEMENT sql_log_bin=0 FOR ALTER USER "+testdb.ReplUser
		primary.MustExec(t, alter+" IDENTIFIED VIA "+via+"('"+testdb.ReplPassword+"') OR "+via+"('local')")
		s3.MustExec(t, "STOP SLAVE 'main'", "CHANGE MASTER 'main' TO MASTER_PASSWORD='local'", "START SLAVE 'main'")
		ticksLater(t, m, 2, func(monitor.View) {})
		awaitOmission(t, m, command.Server)
		primary.MustExec(t, alter+" IDENTIFIED BY '"+testdb.ReplPassword+"'")
		require.Equal(t, []string{"send password"}, passwordSteps(t, m, command))
	}

	// After a rotation, the connected s3 has the former password.
	rotated := changedPassword(t, c.Servers[1], "second")
	inSync(t, c, "s2")
	require.NoError(t, m.Reconfigure(configOf(c, byHand, rotated)))
	until(t, m, 10*time.Second, "s3 has the old password", hasFault("old_replication_password", "s3"))
	require.Equal(t, []string{"replicate from s1"}, passwordSteps(t, m, atOnceTo("s1")))
}

func TestMySQLSwitchoverSendsThePasswordOnlyWhereNeeded(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := preparedMySQL(t, 3)
	inSync(t, c, "s1")
	m := leader(t, configOf(c, byHand, slower))
	awaitOmission(t, m, "s2")
	require.Empty(t, passwordSteps(t, m, to("s2")))

	// Only s2 accepts the password that s3 has now.
	const alter = "ALTER USER " + testdb.ReplUser + " IDENTIFIED BY "
	c.Servers[1].MustExec(t, "SET sql_log_bin=0", alter+"'local'", alter+"'"+testdb.ReplPassword+"' RETAIN CURRENT PASSWORD",
		"SET sql_log_bin=1")
	ticksLater(t, m, 15, func(monitor.View) {}) // the time of a password's change is inexact
	c.Servers[2].MustExec(t, "STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD='local'", "START REPLICA")
	ticksLater(t, m, 2, func(monitor.View) {})
	awaitOmission(t, m, "s1")
	require.Equal(t, []string{"send password"}, passwordSteps(t, m, to("s1")))
}

func awaitOmission(t *testing.T, m running, target string) {
	t.Helper()
	until(t, m, 20*time.Second, "s3 would keep its password", func(monitor.View) bool {
		reply, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: target, DryRun: true})
		return err == nil && strings.Contains(reply.Text, "send the password if the login is refused")
	})
}

// passwordSteps runs a switchover, and returns the names of the steps that have sent a password to s3.
func passwordSteps(t *testing.T, m running, command monitor.Command) (sent []string) {
	t.Helper()
	rec := ended(t, m, accepted(t, m, command).ID, 10*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	unwarned(t, rec)
	until(t, m, 5*time.Second, "s3 follows", allOf(offers(command.Server), replicates("s3", command.Server)))
	for _, st := range rec.Steps {
		if st.Server == "s3" && strings.Contains(st.Statement, "_PASSWORD") {
			sent = append(sent, st.Name)
		}
	}
	return sent
}
