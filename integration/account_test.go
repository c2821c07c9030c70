package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestRefusedAccounts(t *testing.T) {
	t.Parallel()
	inTurn(t, prepared(t, 2),
		clusterCase{"let in no more", letInNoMore},
		clusterCase{"nobody accepts", nobodyAccepts},
		clusterCase{"unknown on one server", unknownReplicationUser})
}

func TestMySQLRefusedAccounts(t *testing.T) {
	t.Parallel()
	inTurn(t, preparedMySQL(t, 2),
		clusterCase{"let in no more", letInNoMore},
		clusterCase{"nobody accepts", nobodyAcceptsOnMySQL})
}

// unknownReplicationUser: that replicas could not log in to a server is said before that has to
// be promoted.
func unknownReplicationUser(t *testing.T, c *testdb.Cluster) {
	require.NoError(t, c.WaitSync(t.Context()))
	c.Servers[1].MustExec(t, "SET sql_log_bin=0", "DROP USER "+testdb.ReplUser)
	m := start(t, configOf(c))
	named := func(v monitor.View) bool {
		for _, f := range v.Faults {
			if f.Code == "replication_user" {
				return f.Server == "s2" && strings.Contains(f.Text, "Access denied")
			}
		}
		return false
	}
	until(t, m, 10*time.Second, "it says that s2 does not know the account", named)
	c.Servers[1].MustExec(t, "SET sql_log_bin=0", "CREATE USER "+testdb.ReplUser+" IDENTIFIED BY '"+testdb.ReplPassword+"'")

	for _, s := range c.Servers { // else it is known that its host is not why it is refused
		s.MustExec(t, "SET sql_log_bin=0", "CREATE USER "+testdb.ReplUser+"@'10.1.1.1'")
	}
	wrong := configOf(c)
	wrong.Policy.ReplicationPassword = "wrong"
	require.NoError(t, m.Reconfigure(wrong))
	noted := func(v monitor.View) bool {
		for _, n := range v.Notes {
			if strings.Contains(n, "no server lets replication_user") {
				return !named(v)
			}
		}
		return false
	}
	until(t, m, 10*time.Second, "no server accepts the password", noted)
	require.NoError(t, m.Reconfigure(configOf(c)))
	until(t, m, 10*time.Second, "all is well", func(v monitor.View) bool { return !named(v) && !noted(v) })
}

// nobodyAccepts: nothing is moved where no replica could log in afterwards, though no server has
// ever accepted the account.
func nobodyAccepts(t *testing.T, c *testdb.Cluster) {
	for _, x := range []struct{ shut, mend, remedy string }{
		{"ACCOUNT LOCK", "ACCOUNT UNLOCK", "ACCOUNT UNLOCK"},
		{"REQUIRE SSL", "REQUIRE NONE", "replication_tls"},
		{"REQUIRE X509", "REQUIRE NONE", "X509"},
		{"IDENTIFIED VIA unix_socket", "IDENTIFIED BY '" + testdb.ReplPassword + "'", "unix_socket"},
	} {
		c.Servers[0].MustExec(t, "ALTER USER "+testdb.ReplUser+" "+x.shut)
		inSync(t, c, "s1")
		m := start(t, configOf(c))
		until(t, m, 10*time.Second, x.shut, allOf(settled, hasRemedy("replication_user", "s2", x.remedy)))
		refusedAs(t, m, to("s2"), "login_refused")
		m.stop()
		c.Servers[0].MustExec(t, "ALTER USER "+testdb.ReplUser+" "+x.mend)
	}
}

// nobodyAcceptsOnMySQL is the same on MySQL, which shows accounts to nobody.
func nobodyAcceptsOnMySQL(t *testing.T, c *testdb.Cluster) {
	for _, x := range []struct{ shut, mend, remedy string }{
		{"ACCOUNT LOCK", "ACCOUNT UNLOCK", "ACCOUNT UNLOCK"},
		{"REQUIRE SSL", "REQUIRE NONE", "replication_tls"},
	} {
		c.Servers[0].MustExec(t, "ALTER USER "+testdb.ReplUser+" "+x.shut)
		require.NoError(t, c.WaitSync(t.Context()))
		m := start(t, configOf(c, slower))
		until(t, m, 20*time.Second, x.shut, allOf(settled, hasRemedy("replication_user", "s2", x.remedy)))
		refusedAs(t, m, to("s2"), "login_refused")
		m.stop()
		c.Servers[0].MustExec(t, "ALTER USER "+testdb.ReplUser+" "+x.mend)
	}
}

// TestReplicationUserLimited runs the remedy for an account that may connect once only.
func TestReplicationUserLimited(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := start(t, configOf(c, watchOnly))
	until(t, m, 10*time.Second, "settles", settled)
	c.Servers[0].MustExec(t, "ALTER USER "+testdb.ReplUser+" WITH MAX_USER_CONNECTIONS 1")
	endReplicas(t, c.Servers[0])
	until(t, m, 20*time.Second, "one is refused", func(v monitor.View) bool {
		return hasFault("not_replicating", "s2")(v) != hasFault("not_replicating", "s3")(v) &&
			strings.Contains(v.Faults[0].Remedy, "WITH MAX_USER_CONNECTIONS 0")
	})
	c.Servers[0].MustExec(t, "SET SESSION sql_log_bin=0", "ALTER USER "+testdb.ReplUser+" WITH MAX_USER_CONNECTIONS 0")
	until(t, m, 20*time.Second, "both replicate", func(v monitor.View) bool { return replicates("s2", "s1")(v) && replicates("s3", "s1")(v) })
}
