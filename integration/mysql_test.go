package integration

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// mysqlClusterWith is mysqlCluster with more arguments for the servers.
func mysqlClusterWith(t testing.TB, n int, args ...string) *testdb.Cluster {
	t.Helper()
	needMySQL(t)
	c := testdb.NewCluster(t, n, testdb.ClusterOptions{Server: testdb.Options{Version: testdb.MySQL, Operate: true,
		ExtraArgs: append(append(testdb.SemiSyncArgs(testdb.MySQL), "--event-scheduler=ON"), args...)}})
	require.NoError(t, c.EnableSemiSync(t.Context()))
	return c
}

// showWriters gives the monitor's account the privileges with which a switchover finds the connections of applications.
func showWriters(t testing.TB, c *testdb.Cluster) {
	t.Helper()
	c.Primary().MustExec(t, "GRANT SELECT ON mysql.db TO monitor", "GRANT SELECT ON mysql.tables_priv TO monitor")
	require.NoError(t, c.WaitSync(t.Context()))
}

// eventOn is the status of the event app.daily on a server.
func eventOn(t *testing.T, s *testdb.Server) string {
	t.Helper()
	return s.MustQuery(t, "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME='daily'")
}

// TestMySQLCluster has two monitors watch MySQL servers and move the primary in every
// way, under a writer.
func TestMySQLCluster(t *testing.T) {
	t.Parallel()
	c := mysqlCluster(t, 3) // on a busy machine, starting the 16 appliers of a prepared server stalls the probes
	showWriters(t, c)
	c.Primary().MustExec(t, "CREATE DEFINER=app@'%' EVENT app.daily"+later+"DO 1")
	require.NoError(t, c.WaitSync(t.Context()))
	change := func(cfg *monitor.Config) { slower(cfg); cfg.Policy.FailoverBlock = -1 }
	m := start(t, configOf(c, operating, change))
	v := until(t, m, 20*time.Second, "settles", allOf(settled, noFaults))
	require.Equal(t, topology.MySQL.String(), v.Servers[0].Flavor)
	second := start(t, configOf(c, operating, change, named("second")))
	follows := until(t, second, 10*time.Second, "the secondary believes the publication", offers("s1"))
	require.Equal(suite.Safety(t), election.Secondary, follows.Monitor.Role)
	w := writingEvery(t, c, m, 30*time.Millisecond) // the replicas of a slow build must keep up, or a switchover gives up

	// A switchover there and back, with events.
	for _, step := range [][2]string{{"s1", "s2"}, {"s2", "s1"}} {
		from, next := step[0], step[1]
		rec := endOf(t, m, accepted(t, m, to(next)).ID, 15*time.Second)
		require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
		unwarned(t, rec)
		until(t, m, 20*time.Second, "the old primary follows", replicates(from, next))
		until(t, second, 10*time.Second, "the secondary follows", offers(next))
		sealed(t, m, c, next)
		require.Equal(t, "ENABLED", eventOn(t, byName(t, c, next)))
		require.Regexp(t, "^(REPLICA_|SLAVE)SIDE_DISABLED$", eventOn(t, byName(t, c, from)))
		require.Equal(t, "1", byName(t, c, next).MustQuery(t, "SELECT @@rpl_semi_sync_source_enabled"))
		require.Equal(t, "0", byName(t, c, from).MustQuery(t, "SELECT @@rpl_semi_sync_source_enabled"))
		require.NoError(t, w.WaitAcked(t.Context(), 50))
	}
	report := w.Stop()
	t.Logf("switchovers: %v", report.Outages)
	inSync(t, c, "s1")
	nothingLost(t, w, c.Servers...)
	require.Len(t, report.Outages, 2)

	// A primary that is killed is replaced, and joins again.
	require.NoError(t, c.Servers[0].Kill())
	v = until(t, m, 30*time.Second, "another primary is offered", func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != "s1" })
	next := v.Primary.Name
	until(t, second, 10*time.Second, "the secondary follows", offers(next))
	require.NoError(t, c.Servers[0].Restart(t.Context()))
	until(t, m, 40*time.Second, "the old primary is rejoined", replicates("s1", next))
	until(t, m, 5*time.Second, "it ends", func(v monitor.View) bool { return v.Operations.Running == nil })
	require.Equal(t, operation.Done, lastOf(t, m, operation.Failover).Outcome)
	sealed(t, m, c, next)
	nothingLost(t, w, c.Servers...)
	for i, s := range c.Servers {
		untilServers(t, m, 10*time.Second, serverName(i)+" knows of the failover", func(t testing.TB) bool {
			return s.MustQuery(t, "SELECT COUNT(*) FROM lockstep.state WHERE name='primary' AND value LIKE ?", "%"+next+"%") == "1"
		})
	}
}

// TestMySQLStopped shuts the primary down in order: it says so over each connection
// before it closes it, which is as good as a connection that is closed without a word. It
// keeps the connections of its replicas for up to 10 s, which is less than the locks take.
func TestMySQLStopped(t *testing.T) {
	t.Parallel()
	c := preparedMySQL(t, 3)
	m := start(t, configOf(c, func(cfg *monitor.Config) { cfg.Interval, cfg.Timeout = 2*time.Second, 3*time.Second }))
	until(t, m, 20*time.Second, "settles", settled)
	w := writing(t, c, m)
	began := time.Now()
	require.NoError(t, c.Servers[0].Stop(t.Context()))
	t.Logf("it took %v to stop", time.Since(began))
	next := until(t, m, 30*time.Second, "another primary is offered", otherThan("s1")).Primary.Name
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	require.Contains(t, lastOf(t, m, operation.Failover).Reason, "s1 is dead")
	report := w.Stop()
	t.Logf("%v", report.Outages)
	require.NoError(t, c.Servers[0].Restart(t.Context()))
	until(t, m, 40*time.Second, "it joins again", replicates("s1", next))
	inSync(t, c, next)
	nothingLost(t, w, c.Servers...)
}

// TestMySQLReplicationFaults causes faults that the monitor names, and that lead to no failover.
func TestMySQLReplicationFaults(t *testing.T) {
	t.Parallel()
	inTurn(t, preparedMySQL(t, 3),
		clusterCase{"the primary lacked what a replica has", mysqlPrimaryLackedWhatAReplicaHas},
		clusterCase{"nobody acknowledges", mysqlNobodyAcknowledges},
		clusterCase{"errant transaction", mysqlErrant})
}

// mysqlErrant writes on a replica alone: it is not joined, nor made the primary,
// and what it wrote is named.
func mysqlErrant(t *testing.T, c *testdb.Cluster) {
	s3 := c.Servers[2]
	s3.MustExec(t, "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only=0", "CREATE TABLE app.errant (id INT PRIMARY KEY)", "SET GLOBAL read_only=1")
	m := leader(t, configOf(c, slower))
	own := s3.MustQuery(t, "SELECT @@server_uuid") + ":1"
	v := until(suite.Safety(t), m, 20*time.Second, "its transaction is named", func(v monitor.View) bool {
		return faultText(v, "not_joined") != ""
	})
	require.Contains(t, faultText(v, "not_joined"), "s3 has transactions that s1 never had, "+own)
	until(t, m, 10*time.Second, "and what it did", func(v monitor.View) bool {
		text := faultText(v, "not_joined")
		return strings.Contains(text, own+` "`) && strings.Contains(text, "CREATE TABLE app.errant")
	})
	refusedAs(t, m, monitor.Command{Action: monitor.ActRejoin, Server: "s3"}, "errant", own)
	untilServers(suite.Safety(t), m, 10*time.Second, "super_read_only is set all the same", func(t testing.TB) bool {
		return s3.MustQuery(t, "SELECT @@super_read_only") == "1"
	})
	refusedAs(t, m, to("s3"), "not_a_replica")
}

// TestMySQLErrantReplicaDoesNotFollow: a replica with a transaction of its own does not
// follow a new primary, and is named.
func TestMySQLErrantReplicaDoesNotFollow(t *testing.T) {
	t.Parallel()
	c := preparedMySQL(t, 4)
	s3 := c.Servers[2]
	s3.MustExec(t, "SET GLOBAL super_read_only=0", "CREATE TABLE app.errant (id INT PRIMARY KEY)", "SET GLOBAL super_read_only=1")
	own := s3.MustQuery(t, "SELECT @@server_uuid") + ":1"
	m := start(t, configOf(c, slower, policy(func(p *operation.Policy) { p.FailoverBlock = -1 })))
	until(t, m, 20*time.Second, "settles", settled)
	v := until(t, m, 5*time.Second, "it is named while it replicates", allOf(hasFault("errant", "s3"), replicates("s3", "s1")))
	require.Contains(t, faultText(v, "errant"), own)
	require.NoError(t, c.Servers[0].Kill())
	next := until(t, m, 30*time.Second, "another primary is offered", otherThan("s1")).Primary.Name
	require.NotEqual(suite.Safety(t), "s3", next)
	v = until(t, m, 30*time.Second, "its transaction is named", func(v monitor.View) bool {
		return faultText(v, "not_joined") != "" && v.Operations.Running == nil
	})
	require.Contains(t, faultText(v, "not_joined"), "s3 has transactions that "+next+" never had, "+own)
	require.False(suite.Safety(t), replicates("s3", next)(v))
	rec := lastOf(t, m, operation.Failover)
	require.Equal(t, operation.Done, rec.Outcome)
	require.Equal(t, []string{"check for errant transactions on s3: s3 has transactions that " + next + " never had, " + own + ": it does not follow"}, rec.Warnings)
}

// TestMySQLAccounts has a monitor do all it can do over TLS, with the privileges that
// lockstepctl prints and accounts that must use it; and then one that has too few.
//
// Unprepared: the accounts are set up by hand.
func TestMySQLAccounts(t *testing.T) {
	t.Parallel()
	needMySQL(t)
	ca := newAuthority(t)
	args := append(testdb.SemiSyncArgs(testdb.MySQL), ca.issue(t, "127.0.0.1", time.Now().AddDate(1, 0, 0))...)
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Version: testdb.MySQL, ExtraArgs: append(args, "--performance-schema=ON")}})
	require.NoError(t, c.EnableSemiSync(t.Context()))
	version := c.Primary().MustQuery(t, "SELECT VERSION()")
	c.Primary().MustExec(t, printedGrants(t, "operator", "secret", "--operate", "--for", version)...)
	c.Primary().MustExec(t, printedGrants(t, "looker", "look", "--for", version)...)
	c.Primary().MustExec(t, "ALTER USER operator@'%' REQUIRE SSL", "CREATE USER tlsrepl@'%' IDENTIFIED BY 'repl' REQUIRE SSL", "GRANT REPLICATION SLAVE ON *.* TO tlsrepl@'%'",
		"CREATE EVENT app.daily"+later+"DO 1", "CREATE DEFINER=gone@'%' EVENT app.dropped"+later+"DO 1", "CREATE USER nothing@'%' IDENTIFIED BY 'nothing'")
	require.NoError(t, c.WaitSync(t.Context()))
	require.Equal(t, "caching_sha2_password", c.Primary().MustQuery(t, "SELECT plugin FROM mysql.user WHERE user='operator'"))
	as := func(user, password string) func(*monitor.Config) {
		return func(cfg *monitor.Config) { cfg.User, cfg.Password = user, password }
	}

	look := start(t, configOf(c, slower, as("looker", "look")))
	v := until(t, look, 20*time.Second, "an account that may look sees all", func(v monitor.View) bool { return settled(v) && noFaults(v) })
	require.NotEmpty(t, v.Servers[1].Replication)
	look.stop()

	plain := start(t, configOf(c, slower, as("operator", "secret"), func(cfg *monitor.Config) { cfg.TLSDisabled = true }))
	until(t, plain, 10*time.Second, "the account does not get in without TLS", hasFault("access_denied", "s1"))
	plain.stop()

	few := start(t, configOf(c, slower, as("nothing", "nothing"), operating))
	v = until(t, few, 10*time.Second, "what is missing is named", func(v monitor.View) bool {
		return hasFault("cannot_operate", "s1")(v) && hasFault("missing_privilege", "s1")(v)
	})
	lacks, _ := faultOf(v, "cannot_operate", "s1")
	require.Contains(t, lacks.Remedy, "SYSTEM_VARIABLES_ADMIN")
	require.Contains(t, faultText(v, "missing_privilege"), "REPLICATION CLIENT")
	few.stop()

	cfg := configOf(c, slower, operating, as("operator", "secret"), func(cfg *monitor.Config) {
		cfg.TLS = ca.client()
		cfg.Policy.ReplicationUser, cfg.Policy.ReplicationPassword, cfg.Policy.ReplicationTLS = "tlsrepl", "repl", true
		cfg.Policy.FailoverBlock = -1
	})
	m := start(t, cfg)
	until(t, m, 20*time.Second, "the only faults are the replicas in clear text", allOf(settled,
		hasFault("replication_tls", "s2"), hasFault("replication_tls", "s3"), func(v monitor.View) bool { return len(v.Faults) == 2 }))
	untried := to("s2")
	_, refusal := m.Command(t.Context(), untried)
	require.ErrorContains(t, refusal, "keys are untried on s2, s3")
	untried.Force = true
	rec := endOf(t, m, accepted(t, m, untried).ID, 20*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	unwarned(t, rec)
	sealed(t, m, c, "s2")
	for _, s := range []int{0, 2} {
		status, err := c.Servers[s].ReplicaStatus(t.Context())
		require.NoError(t, err)
		require.Equal(t, "Yes", status["Master_SSL_Allowed"])
		require.Equal(t, "tlsrepl", status["Master_User"])
		require.Equal(t, "0", status["Get_Master_public_key"])
	}
	until(t, m, 20*time.Second, "no fault is left", noFaults)
	require.Equal(t, "ENABLED,ENABLED", c.Servers[1].MustQuery(t, "SELECT GROUP_CONCAT(STATUS) FROM information_schema.EVENTS WHERE EVENT_SCHEMA='app'"))

	rec = endOf(t, m, accepted(t, m, monitor.Command{Action: monitor.ActResetReplication, Server: "s1", Force: true}).ID, 60*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	unwarned(t, rec)
	until(t, m, 20*time.Second, "s2 follows", replicates("s2", "s1"))
	until(t, m, 20*time.Second, "s3 follows", replicates("s3", "s1"))
	sealed(t, m, c, "s1")
	c.Primary().MustExec(t, "CREATE TABLE app.after_reset (id INT PRIMARY KEY)")
	require.NoError(suite.Safety(t), c.WaitSync(t.Context()))
	require.Equal(suite.Safety(t), "1",
		c.Servers[2].MustQuery(t, "SELECT COUNT(*) FROM information_schema.tables WHERE table_name='after_reset'"))

	// Replicas go on with TLS where the configuration does not say so.
	cfg.Policy.ReplicationTLS = false
	require.NoError(t, m.Reconfigure(cfg))
	rec = endOf(t, m, accepted(t, m, to("s2")).ID, 20*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	unwarned(t, rec)
	for _, s := range []int{0, 2} {
		status, err := c.Servers[s].ReplicaStatus(t.Context())
		require.NoError(t, err)
		require.Equal(t, "Yes", status["Master_SSL_Allowed"])
	}
}

// client is what a client trusts.
func (a authority) client() *tls.Config {
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return &tls.Config{RootCAs: pool, ServerName: "127.0.0.1", MinVersion: tls.VersionTLS12}
}

// TestMySQLStalledWrites has a primary that answers and writes nothing.
func TestMySQLStalledWrites(t *testing.T) {
	t.Parallel()
	c := preparedMySQL(t, 3)
	m := start(t, configOf(c, slower, func(cfg *monitor.Config) {
		cfg.Policy.KeepConnections = []string{testdb.RootUser}
	}))
	until(t, m, 20*time.Second, "settles", settled)
	// For gaps and passing faults, see TestNoGapInTheOffer in the simulation.
	never(suite.Safety(t), m, 5*m.Timing().Interval, "another primary", otherThan("s1"))
	untilServers(t, m, 5*time.Second, "the probe writes", func(t testing.TB) bool {
		return c.Primary().MustQuery(t, "SELECT at FROM lockstep.heartbeat") != ""
	})
	until(t, m, 5*time.Second, "no fault", allOf(offers("s1"), noFaults))
	require.Empty(t, m.Operations())
	conn, err := c.Primary().Root().Connx(t.Context())
	require.NoError(t, err)
	backUpThenStall(t, m, conn)
	until(t, m, 40*time.Second, "another primary", otherThan("s1"))
	require.Contains(t, lastOf(t, m, operation.Failover).Reason, "write probe failed")
	_, err = conn.ExecContext(t.Context(), "ROLLBACK")
	require.NoError(t, err)
	require.NoError(t, conn.Close())
}

// mysqlPrimaryLackedWhatAReplicaHas is TestPrimaryLackedWhatAReplicaHas for MySQL.
func mysqlPrimaryLackedWhatAReplicaHas(t *testing.T, c *testdb.Cluster) {
	m := leader(t, configOf(c, slower))
	s1, s3 := c.Servers[0], c.Servers[2]
	write := func(s *testdb.Server) {
		s.MustExec(t, "SET GTID_NEXT='"+s1.MustQuery(t, "SELECT @@server_uuid")+":7000000'", "BEGIN", "COMMIT", "SET GTID_NEXT=AUTOMATIC")
	}
	s3.MustExec(t, "STOP REPLICA", "SET GLOBAL super_read_only=0")
	write(s3)
	s3.MustExec(t, "START REPLICA")
	v := until(t, m, 15*time.Second, "it is said what is in the way", hasFault("not_joined", "s3"))
	require.Contains(t, faultText(v, "not_joined"), "7000000")
	write(s1)
	until(t, m, 15*time.Second, "it replicates again", replicates("s3", "s1"))
	until(t, m, 5*time.Second, "no fault is left", func(v monitor.View) bool { return len(v.Faults) == 0 })
}
