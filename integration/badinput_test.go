package integration

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// as makes a monitor log in with an account made by account.
func as(user string) func(*monitor.Config) {
	return func(cfg *monitor.Config) { cfg.User, cfg.Password = user, user+"-secret" }
}

// TestStartAndStop starts one monitor after another, most of them with a mistake in the configuration or a server down.
func TestStartAndStop(t *testing.T) {
	t.Parallel()
	inTurn(t, prepared(t, 3),
		clusterCase{"clean stop", cleanStopLeavesNothing},
		clusterCase{"wrong password", wrongPassword},
		clusterCase{"other configuration", otherConfiguration},
		clusterCase{"unconfigured replica", unconfiguredReplicaIsReported},
		clusterCase{"replica down", replicaDownAtStart},
		clusterCase{"primary down", primaryDownAtStart})
}

func replicaDownAtStart(t *testing.T, c *testdb.Cluster) {
	require.NoError(t, c.Servers[2].Stop(t.Context()))
	m := start(t, configOf(c))
	v := until(t, m, 5*time.Second, "s1 is offered", allOf(offers("s1"), holdsVotes(2)))
	s3 := serverOf(t, v, "s3")
	require.Equal(t, topology.Refused.String(), s3.Evidence)
	require.Contains(t, s3.Detail, "connection refused")
	require.Equal(t, []string{"Down"}, s3.State)
	require.EqualValues(t, -1, s3.ProbeAgeMS)
	for _, name := range []string{"s1", "s2"} {
		s := serverOf(t, v, name)
		require.Equal(t, topology.Answered.String(), s.Evidence)
		require.Contains(t, s.State, "Running")
	}
	require.NoError(t, c.Servers[2].Restart(t.Context()))
	until(t, m, 10*time.Second, "s3 is counted", func(v monitor.View) bool {
		return v.Monitor.Majority.Held == 3 && slices.Contains(serverOf(t, v, "s3").State, "Running")
	})
}

func primaryDownAtStart(t *testing.T, c *testdb.Cluster) {
	require.NoError(t, c.Servers[0].Kill())
	m := start(t, configOf(c, byHand, reopening))
	v := until(t, m, 5*time.Second, "the majority is held", func(v monitor.View) bool { return v.Monitor.Primary })
	require.Nil(suite.Safety(t), v.Primary)
	require.Contains(t, v.Reason, "s1, which cannot take writes: connection refused")
	require.NoError(t, c.Servers[0].Restart(t.Context()))
	until(t, m, 10*time.Second, "s1 is offered", offers("s1"))
}

// TestAnonymousAccount runs the remedy that is named where an anonymous account for
// this host locks the monitor's account for '%' out.
func TestAnonymousAccount(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	s := c.Primary()
	s.MustExec(t, "CREATE USER anywhere@'%' IDENTIFIED BY 'secret'", "GRANT SLAVE MONITOR, PROCESS ON *.* TO anywhere@'%'",
		"CREATE USER ''@'127.0.0.1'")
	m := start(t, configOf(c, func(cfg *monitor.Config) { cfg.User, cfg.Password = "anywhere", "secret" }))
	v := until(t, m, 5*time.Second, "it is not let in", hasFault("access_denied", "s1"))
	f, _ := faultOf(v, "access_denied", "s1")
	require.Contains(t, f.Remedy, "docs/runbooks/README.md#access-denied")
	runbook, err := os.ReadFile("../docs/runbooks/README.md")
	require.NoError(t, err)
	drop := regexp.MustCompile(`DROP USER IF EXISTS ''@'HOST'`).Find(runbook)
	require.NotEmpty(t, drop)
	s.MustExec(t, strings.Replace(string(drop), "HOST", "127.0.0.1", 1))
	until(t, m, 10*time.Second, "it is let in", func(v monitor.View) bool { return len(v.Faults) == 0 && offers("s1")(v) })
}

func wrongPassword(t *testing.T, c *testdb.Cluster) {
	m := start(t, configOf(c, func(cfg *monitor.Config) {
		cfg.Servers[2].User, cfg.Servers[2].Password = testdb.MonitorUser, "wrong"
	}))
	v := until(t, m, 5*time.Second, "s1 is offered", allOf(offers("s1"), hasFault("access_denied", "s3")))
	f, _ := faultOf(v, "access_denied", "s3")
	require.Contains(t, f.Text, "Access denied")
	require.Contains(t, f.Remedy, `"monitor"`)
	require.Regexp(t, "^if s3 was reinstalled, run: lockstepctl server add s3 ", f.Remedy, "the other servers accept the login")
	require.NotContains(t, fmt.Sprint(v), "wrong")
	deadline := time.Now().Add(5 * fastInterval)
	for time.Now().Before(deadline) {
		v = m.View()
		s3 := serverOf(t, v, "s3")
		require.Contains(t, s3.State, "Auth Error")
		require.Equal(t, topology.AccessDenied.String(), s3.Evidence)
		require.False(t, topology.AccessDenied.Down())
		offersNoOther(t, v, "s1") // for gaps, see TestNoGapInTheOffer in the simulation
		require.LessOrEqual(suite.Safety(t), v.Monitor.Majority.Held, 2)
		time.Sleep(10 * time.Millisecond)
	}
	until(t, m, 5*time.Second, "s1 is still offered", allOf(offers("s1"), holdsVotes(2)))
}

// TestPasswordIsChanged changes the password of the monitor's account while it runs. It goes on
// with the connections that it has, says that it would not be let in again, and replaces a
// primary that hangs.
func TestPasswordIsChanged(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c, slower))
	for _, s := range c.Servers {
		s.MustExec(t, "SET sql_log_bin=0", "ALTER USER monitor@'%' IDENTIFIED BY 'another'")
	}
	v := until(t, m, 70*time.Second, "the fault", func(v monitor.View) bool { return hasFault("access_denied", "s2")(v) && offers("s1")(v) })
	f, _ := faultOf(v, "access_denied", "s2")
	require.Contains(t, f.Text, "keeps using its existing connection")
	require.NoError(t, c.Servers[0].Freeze())
	until(t, m, 20*time.Second, "another server is the primary", func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != "s1" })
}

// TestGrantIsNoticed starts a monitor whose account lacks a privilege, and grants it with the statement
// that the fault gives. A grant applies only to new connections, so the monitor has to reconnect.
func TestGrantIsNoticed(t *testing.T) {
	t.Parallel()
	c := preparedWith(t, 3, testdb.Options{Accounts: []testdb.Account{account("bare", "PROCESS ON *.*")}})
	m := start(t, configOf(c, watchOnly, as("bare")))
	v := until(t, m, 5*time.Second, "the faults", allOf(hasFault("missing_privilege", "s1"), hasRemedy("missing_privilege", "s2", "s1")))
	f, _ := faultOf(v, "missing_privilege", "s2")
	require.Contains(t, f.Text, "SLAVE MONITOR")
	require.Regexp(t, "^GRANT .*; -- on s1, the primary: it reaches the others by replication$", f.Remedy)
	f, _ = faultOf(v, "missing_privilege", "s1")
	require.True(t, strings.HasPrefix(f.Remedy, "GRANT SLAVE MONITOR ON *.* TO `bare`@`%`; -- on s1, the primary"), f.Remedy)
	require.Contains(t, serverOf(t, v, "s2").State, "Running")
	c.Primary().MustExec(t, f.Remedy)
	until(t, m, 10*time.Second, "the fault goes", func(v monitor.View) bool { return noFaults(v) && offers("s1")(v) })
}

func missingProcessPrivilege(t *testing.T, c *testdb.Cluster) {
	foreign := mustConnect(t, c.Servers[2], testdb.AppUser).lock(locks.DefaultServerLock)
	m := start(t, configOf(c, watchOnly, as("blind")))
	v := until(t, m, 5*time.Second, "the fault", hasFault("forged_server_lock", "s3"))
	f, _ := faultOf(v, "forged_server_lock", "s3")
	require.Contains(t, f.Text, "cannot see")
	require.Contains(t, f.Remedy, "give the account the privilege PROCESS")
	require.Contains(t, f.Remedy, fmt.Sprintf("KILL %d", foreign.id))
	until(t, m, 5*time.Second, "s1 is offered", offers("s1"))
	// Another monitor of the same account is recognised all the same.
	other := start(t, configOf(c, watchOnly, as("blind"), named("other")))
	v = until(t, other, 5*time.Second, "the other follows", offers("s1"))
	require.Equal(suite.Safety(t), election.Secondary, v.Monitor.Role)
	foreign.close()
	until(t, m, 5*time.Second, "the fault goes", func(v monitor.View) bool {
		return !hasFault("forged_server_lock", "s3")(v) && v.Monitor.Majority.Held == 3
	})
}

// Unprepared: the servers do not form a cluster yet.
func TestDuplicateServerID(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{NoReplication: true, Each: func(_ int, o *testdb.Options) { o.ServerID = 7 }})
	c.Servers[1].MustExec(t, "SET GLOBAL read_only=1")
	m := start(t, configOf(c))
	v := until(t, m, 5*time.Second, "the fault", hasFault("duplicate_server_id", "s2"))
	f, _ := faultOf(v, "duplicate_server_id", "s2")
	require.Contains(t, f.Text, "s1 and s2 both have server_id 7")
	require.NotEmpty(t, f.Remedy)
	require.False(t, hasFault("same_server", "s2")(v))
	until(t, m, 5*time.Second, "both are counted", func(v monitor.View) bool { return v.Monitor.Majority.Held == 2 })
}

func TestSameServerTwice(t *testing.T) {
	t.Parallel()
	inTurn(t, prepared(t, 2),
		clusterCase{"one way cut", sameServerTwiceOneWayCut},
		clusterCase{"unknown addresses", sameServerTwiceElsewhere},
		clusterCase{"one vote", sameServerTwice})
}

func sameServerTwice(t *testing.T, c *testdb.Cluster) {
	m := start(t, twice(t, c, newLink(t)))
	v := until(t, m, 5*time.Second, "s1 is offered", allOf(offers("s1"), hasFault("same_server", "s1again")))
	f, _ := faultOf(v, "same_server", "s1again")
	require.Contains(t, f.Text, "s1 and s1again are the same server")
	require.NotEmpty(t, f.Remedy)
	require.Equal(suite.Safety(t), 2, v.Monitor.Majority.Held)

	// Alone it is one vote of three, not two.
	require.NoError(t, c.Servers[1].Stop(t.Context()))
	until(suite.Safety(t), m, 5*time.Second, "the majority is lost", func(v monitor.View) bool { return !v.Monitor.Primary })
	deadline := time.Now().Add(2 * time.Second)
	for time.Now().Before(deadline) {
		v = m.View()
		require.False(suite.Safety(t), v.Monitor.Primary, v.Monitor.Reason)
		require.LessOrEqual(suite.Safety(t), v.Monitor.Majority.Held, 1)
		require.Nil(suite.Safety(t), v.Primary, v.Reason) // it must not follow itself
		time.Sleep(2 * time.Millisecond)
	}
	require.NoError(t, c.Servers[1].Restart(t.Context()))
	until(t, m, 10*time.Second, "s1 is offered again", offers("s1"))

}

// sameServerTwiceOneWayCut cuts the first of two ways to one server: the
// second may then be the vote, but never are both.
func sameServerTwiceOneWayCut(t *testing.T, c *testdb.Cluster) {
	first := newLink(t)
	m := start(t, twice(t, c, first))
	until(t, m, 5*time.Second, "s1 is offered", offers("s1"))
	first.set(linkReset)
	never(suite.Safety(t), m, 2*time.Second, "one server was two votes", func(v monitor.View) bool { return v.Monitor.Majority.Held > 2 })
	first.set(linkPass)
	until(t, m, 10*time.Second, "s1 is offered once more", func(v monitor.View) bool {
		require.LessOrEqual(suite.Safety(t), v.Monitor.Majority.Held, 2)
		return offers("s1")(v) && v.Monitor.Majority.Held == 2 && hasFault("same_server", "s1again")(v)
	})
}

// twice describes a cluster of two with its first server listed twice, the first
// time behind a link.
func twice(t *testing.T, c *testdb.Cluster, first *link) monitor.Config {
	t.Helper()
	return configOf(c, quorum(election.MajorityOfAll), func(cfg *monitor.Config) {
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: "s1again", Address: newLink(t).to(t, c.Servers[0].Addr())})
		cfg.Servers[0].Address = first.to(t, c.Servers[0].Addr())
		cfg.Servers[0].PrivateAddress = c.Servers[0].Addr()
	})
}

// sameServerTwiceElsewhere lists it twice under addresses that the replicas
// do not know.
func sameServerTwiceElsewhere(t *testing.T, c *testdb.Cluster) {
	m := start(t, configOf(c, quorum(election.MajorityOfAll), func(cfg *monitor.Config) {
		l := newLink(t)
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: "s1again", Address: l.to(t, c.Servers[0].Addr())})
		cfg.Servers[0].Address = l.to(t, c.Servers[0].Addr())
	}))
	until(t, m, 5*time.Second, "s1 is offered", allOf(offers("s1"), hasFault("same_server", "s1again"), replicates("s2", "s1")))
}

// Unprepared: prepare would grant CONNECTION ADMIN, for which a full server keeps a connection.
func TestMaxConnections(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{MaxConnections: 15}})
	m := start(t, configOf(c, named("before")))
	until(t, m, 10*time.Second, "the first settles", allOf(settled, holdsVotes(3)))
	var full []*client
	for {
		cl, err := connectAs(t, c.Servers[0], testdb.AppUser)
		if err != nil {
			require.ErrorContains(t, err, "1040")
			break
		}
		full = append(full, cl)
	}
	require.NotEmpty(t, full)
	late := start(t, configOf(c, named("after")))
	v := until(t, late, 5*time.Second, "the fault", hasFault("too_many_connections", "s1"))
	f, _ := faultOf(v, "too_many_connections", "s1")
	require.NotEmpty(t, f.Remedy)
	deadline := time.Now().Add(5 * fastInterval)
	for time.Now().Before(deadline) {
		offersNoOther(t, m.View(), "s1") // for gaps, see TestNoGapInTheOffer in the simulation
		v = late.View()
		s1 := serverOf(t, v, "s1")
		require.Equal(t, topology.TooManyConnections.String(), s1.Evidence)
		require.NotContains(t, s1.State, "Down")
		require.Equal(suite.Safety(t), election.Secondary, v.Monitor.Role)
		time.Sleep(5 * time.Millisecond)
	}
	until(t, m, 5*time.Second, "the first still has the vote of the full server", allOf(settled, holdsVotes(3), offers("s1")))
	for _, cl := range full {
		cl.close()
	}
	until(t, late, 5*time.Second, "the late one follows", func(v monitor.View) bool { return noFaults(v) && offers("s1")(v) })
}

func TestNameDoesNotResolve(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{})
	m := start(t, configOf(c, func(cfg *monitor.Config) {
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: "s3", Address: "name.invalid:3306"})
	}))
	until(t, m, 5*time.Second, "s1 is offered", allOf(offers("s1"), holdsVotes(2)))
	v := until(t, m, 5*time.Second, "the fault", hasFault("name_resolution", "s3"))
	f, _ := faultOf(v, "name_resolution", "s3")
	require.Contains(t, f.Text, "name.invalid")
	require.NotEmpty(t, f.Remedy)
	require.Equal(t, topology.NameResolution.String(), serverOf(t, v, "s3").Evidence)
	require.False(t, topology.NameResolution.Down())
}
