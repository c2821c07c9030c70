package integration

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// statementIn matches a statement in a remedy. It ends where the words in lower case go on.
var statementIn = regexp.MustCompile(`\b(?:SET|STOP|ALTER|CREATE|GRANT|INSTALL|FLUSH|TRUNCATE) ` +
	`(?:(?:GLOBAL|SESSION) \w+=(?:\w+|'[^']*')|HOSTS|TABLE performance_schema\.\w+|PLUGIN \w+ SONAME '[^']+'|` +
	`(?:USER …|TABLE \.\.\.|[A-Z_]+\b,?)(?: (?:[A-Z_]+\b(?:=\w+)?,?|\d+|'[^']*'(?:@'HOST')?|` + "`[^ ;]+`" + `|\(id [^;]+\)|\*\.\*|…))+)`)

// follow runs the statements of a remedy in one session. blanks are pairs of a placeholder and its value.
func follow(t *testing.T, s *testdb.Server, remedy string, blanks ...string) {
	t.Helper()
	if onMariaDB, onMySQL, both := strings.Cut(remedy, "(MySQL: "); both { // the monitor has never been let in
		if remedy = onMariaDB; s.MySQL() {
			remedy = onMySQL
		}
	}
	var statements []string
	for _, statement := range statementIn.FindAllString(remedy, -1) {
		statements = append(statements, strings.NewReplacer(blanks...).Replace(strings.TrimSuffix(statement, ",")))
	}
	t.Logf("%s\n%s> %q", remedy, s.Name(), statements)
	require.NotEmpty(t, statements)
	session := mustConnect(t, s, testdb.RootUser)
	defer session.close()
	session.run(statements...)
}

// onlyOn changes one server without a transaction, also under super_read_only.
func onlyOn(t *testing.T, s *testdb.Server, statements ...string) {
	t.Helper()
	session := mustConnect(t, s, testdb.RootUser)
	defer session.close()
	if s.MySQL() && s.MustQuery(t, "SELECT @@super_read_only") == "1" {
		session.run("SET GLOBAL super_read_only=0")
		defer session.run("SET GLOBAL super_read_only=1")
	}
	session.run(append([]string{"SET SESSION sql_log_bin=0"}, statements...)...)
}

// allFollow requires that the other servers replicate from the primary, and have no transaction that it lacks.
func allFollow(t *testing.T, c *testdb.Cluster, primary *testdb.Server) {
	t.Helper()
	primary.MustExec(t, "UPDATE app.t SET v=v+1")
	history := "SELECT @@gtid_binlog_state"
	if primary.MySQL() {
		history = "SELECT @@gtid_executed"
	}
	for _, s := range c.Servers {
		suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
			require.ElementsMatch(t, strings.Split(primary.MustQuery(t, history), ","), strings.Split(s.MustQuery(t, history), ","))
			status := mustStatus(t, s)
			return s == primary || status["Slave_IO_Running"] == "Yes" && status["Slave_SQL_Running"] == "Yes"
		}, waitLimit(10*time.Second), poll, "%s has the primary's transactions", s.Name())
	}
}

// checkup finds problems as lockstepctl check does: with a new monitor each time, because some checks run only once a minute.
type checkup struct {
	c       *testdb.Cluster
	changes []func(*monitor.Config)
}

func (k checkup) with(change func(*monitor.Config)) checkup {
	return checkup{k.c, []func(*monitor.Config){change}}
}

func (k checkup) await(t *testing.T, what string, ok func(monitor.View) bool) monitor.View {
	t.Helper()
	cfg := configOf(k.c, k.changes...)
	cfg.Passive = true
	m := start(t, cfg)
	defer m.stop()
	return until(t, m, 10*time.Second, what, ok)
}

// remedy returns the remedy of a problem of a server, and the server for its statements: that one, unless the remedy says otherwise.
func (k checkup) remedy(t *testing.T, code string, s *testdb.Server) (string, *testdb.Server) {
	t.Helper()
	v := k.await(t, code+" is reported", func(v monitor.View) bool { return remedyOf(v, code) != "" })
	remedy := remedyOf(v, code)
	if strings.Contains(remedy, "on the primary") {
		return remedy, k.c.Primary()
	}
	return remedy, s
}

func (k checkup) ended(t *testing.T, code string) {
	t.Helper()
	allFollow(t, k.c, k.c.Primary())
	k.await(t, code+" ends", allOf(replicates("s2", "s1"), replicates("s3", "s1"), func(v monitor.View) bool {
		return v.Tick > 3 && !v.Asking() && remedyOf(v, code) == ""
	}))
}

func (k checkup) mend(t *testing.T, code string, s *testdb.Server, blanks ...string) {
	t.Helper()
	remedy, where := k.remedy(t, code, s)
	follow(t, where, remedy, blanks...)
	k.ended(t, code)
}

// TestRemediesForAccountsAndSettings causes each problem on a replica where it can, because a logged statement does harm there.
func TestRemediesForAccountsAndSettings(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		k, s3 := checkup{c: c}, c.Servers[2]
		after := func(code, user, password, cause string) func(*testing.T) {
			return func(t *testing.T) {
				onlyOn(t, s3, fmt.Sprintf(cause, user))
				k.mend(t, code, s3, "…", user, "'HOST'", "'%'", "the same password", password, "QUOTED_PASSWORD", "'"+password+"'")
			}
		}
		const locked, expired = "ALTER USER %s ACCOUNT LOCK", "ALTER USER %s PASSWORD EXPIRE"
		for _, x := range []struct {
			name        string
			onlyMariaDB bool
			run         func(*testing.T)
		}{
			{"access_denied: locked", false, after("access_denied", testdb.MonitorUser, testdb.MonitorPassword, locked)},
			{"access_denied: expired", false, after("access_denied", testdb.MonitorUser, testdb.MonitorPassword, expired)},
			{"access_denied: host", false, k.blockedHost},
			{"replication_user: locked", false, after("replication_user", testdb.ReplUser, testdb.ReplPassword, locked)},
			{"replication_user: expired", false, after("replication_user", testdb.ReplUser, testdb.ReplPassword, expired)},
			{"replication_user: missing", false, after("replication_user", testdb.ReplUser, testdb.ReplPassword, "DROP USER %s")},
			{"too_many_connections: account", false, k.limitedAccount},
			{"too_many_connections: server", false, k.fullServer},
			{"events_stopped", false, k.stoppedEvents},
			{"unlike_primary", false, k.lowerLimit},
			{"proxy_protocol", true, k.refusedHeader},
			{"position_unsure", true, k.unsurePosition},
			{"write_probe", false, k.missingProbeTable},
			{"replication_password", false, k.longPassword}, // the last, because it changes the password
		} {
			if (!s3.MySQL() || !x.onlyMariaDB) && !t.Run(x.name, x.run) {
				return
			}
		}
	})
}

func (k checkup) lowerLimit(t *testing.T) {
	s3 := k.c.Servers[2]
	s3.MustExec(t, "SET GLOBAL group_concat_max_len=4")
	remedy, _ := k.remedy(t, "unlike_primary", s3)
	require.Contains(t, remedy, "same values on s3, in my.cnf and with SET GLOBAL")
	s3.MustExec(t, "SET GLOBAL group_concat_max_len="+k.c.Primary().MustQuery(t, "SELECT @@global.group_concat_max_len"))
	k.ended(t, "unlike_primary")
}

// blockedHost takes the error from a stand-in for s3: a server that skips name resolution blocks no host.
func (k checkup) blockedHost(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_, _ = conn.Write([]byte("\x0a\x00\x00\x00\xff\x69\x04blocked")) // error 1129
			_ = conn.Close()
		}
	}()
	s3 := k.c.Servers[2]
	remedy, _ := k.with(func(cfg *monitor.Config) { cfg.Servers[2].Address = listener.Addr().String() }).remedy(t, "access_denied", s3)
	follow(t, s3, remedy)
	k.ended(t, "access_denied")
}

func (k checkup) limitedAccount(t *testing.T) {
	s3 := k.c.Servers[2]
	onlyOn(t, s3, "ALTER USER "+testdb.MonitorUser+" WITH MAX_USER_CONNECTIONS 1")
	var only *client
	suite.Eventually(t, func(testing.TB) bool { // the last monitor's connection may not have ended yet
		var err error
		only, err = connectAs(t, s3, testdb.MonitorUser)
		return err == nil
	}, time.Minute, poll, "the only connection is taken")
	defer only.close()
	k.mend(t, "too_many_connections", s3, "…", testdb.MonitorUser)
}

func (k checkup) fullServer(t *testing.T) {
	s3, privilege := k.c.Servers[2], "CONNECTION ADMIN"
	if s3.MySQL() {
		privilege = "CONNECTION_ADMIN"
	}
	onlyOn(t, s3, "REVOKE "+privilege+" ON *.* FROM "+testdb.MonitorUser)
	root := mustConnect(t, s3, testdb.RootUser)
	defer root.close()
	defer root.run("SET GLOBAL max_connections=" + s3.MustQuery(t, "SELECT @@max_connections"))
	root.run("SET GLOBAL max_connections=15")
	for {
		session, err := connectAs(t, s3, testdb.AppUser)
		if err != nil {
			require.ErrorContains(t, err, "1040")
			break
		}
		t.Cleanup(session.close)
	}
	k.mend(t, "too_many_connections", s3, "…", testdb.MonitorUser)
}

// stoppedEvents has an enabled event on a replica too, as after a restore from the primary's backup.
func (k checkup) stoppedEvents(t *testing.T) {
	s1, s3 := k.c.Servers[0], k.c.Servers[2]
	for _, s := range k.c.Servers {
		s.MustExec(t, "SET GLOBAL event_scheduler=OFF")
	}
	s1.MustExec(t, "CREATE EVENT app.e ON SCHEDULE EVERY 1 SECOND DO UPDATE app.t SET v=v+1")
	require.NoError(t, k.c.WaitSync(t.Context()))
	onlyOn(t, s3, "ALTER EVENT app.e ENABLE")
	remedy, _ := k.remedy(t, "events_stopped", s1)
	require.Contains(t, remedy, "=ON on s1, ")
	before := s1.MustQuery(t, "SELECT v FROM app.t")
	follow(t, s1, remedy)
	changed := func(t testing.TB) bool { return s1.MustQuery(t, "SELECT v FROM app.t") != before }
	suite.Eventually(t, changed, time.Minute, poll, "the event runs")
	k.ended(t, "events_stopped")
	remedy, _ = k.remedy(t, "unlike_primary", s3)
	require.Contains(t, remedy, "leave event_scheduler to lockstepctl prepare")
	s1.MustExec(t, "DROP EVENT app.e", "SET GLOBAL event_scheduler=OFF")
}

func (k checkup) refusedHeader(t *testing.T) {
	s3, add := k.c.Servers[2], "SET GLOBAL proxy_protocol_networks='127.0.0.1'"
	k = k.with(func(cfg *monitor.Config) { cfg.ProxyProtocol = true })
	k.c.Servers[0].MustExec(t, add)
	k.c.Servers[1].MustExec(t, add)
	remedy, _ := k.remedy(t, "proxy_protocol", s3)
	require.Contains(t, remedy, "to proxy_protocol_networks on s3, with SET GLOBAL")
	s3.MustExec(t, add)
	k.ended(t, "proxy_protocol")
}

// unsurePosition replays a transaction of the primary on a server without a channel, and on one with a channel from elsewhere.
func (k checkup) unsurePosition(t *testing.T) {
	s1, s3 := k.c.Servers[0], k.c.Servers[2]
	m := leader(t, configOf(k.c, slower, byHand))
	rejoin := monitor.Command{Action: monitor.ActRejoin, Server: "s3"}
	replay := func(setUp ...string) operation.Refusal {
		require.NoError(t, k.c.WaitSync(t.Context()))
		s3.MustExec(t, setUp...)
		const write = "UPDATE app.t SET v=v+1"
		s1.MustExec(t, write)
		id := strings.Split(s1.MustQuery(t, "SELECT @@gtid_binlog_pos"), "-")
		session := mustConnect(t, s3, testdb.RootUser)
		defer session.close()
		session.run(fmt.Sprintf("SET gtid_domain_id=%s, server_id=%s, gtid_seq_no=%s", id[0], id[1], id[2]), write)
		ticksLater(t, m, 3, func(monitor.View) {})
		return refusedAs(t, m, rejoin, "position_unsure")
	}
	rejoins := func() {
		ticksLater(t, m, 3, func(monitor.View) {})
		rec := endOf(t, m, accepted(t, m, rejoin).ID, 10*time.Second)
		require.Equal(t, operation.Done, rec.Outcome, rec.Detail)
	}

	for _, setUp := range [][]string{{"STOP SLAVE"}, {"STOP SLAVE IO_THREAD"}, {"STOP SLAVE", "RESET SLAVE ALL"}} {
		follow(t, s3, replay(setUp...).Text)
		rejoins()
	}

	remedy := replay("STOP SLAVE", "RESET SLAVE ALL",
		namedChannel(s3, testdb.FreePort(t))+", MASTER_USER='nobody', MASTER_USE_GTID=slave_pos", "START SLAVE 'other'").Remedy
	follow(t, s3, remedy)
	require.Contains(t, remedy, "with SET GLOBAL, advance gtid_slave_pos to gtid_binlog_pos")
	s3.MustExec(t, "SET GLOBAL gtid_slave_pos=@@gtid_binlog_pos")
	rejoins()
	m.stop()
	s3.MustExec(t, "RESET SLAVE 'other' ALL")
	k.ended(t, "position_unsure")
	require.Equal(suite.Safety(t), s1.MustQuery(t, "SELECT v FROM app.t"), s3.MustQuery(t, "SELECT v FROM app.t"))
}

// missingProbeTable has a table in a schema of its own, which only a replica has.
func (k checkup) missingProbeTable(t *testing.T) {
	onlyOn(t, k.c.Servers[2], "CREATE DATABASE `lock`", "CREATE TABLE `lock`.beat (id INT PRIMARY KEY, at DATETIME(6))")
	s1 := k.c.Primary()
	m := start(t, configOf(k.c, slower, byHand, func(cfg *monitor.Config) { cfg.Policy.WriteProbe = "lock.beat" }))
	remedy := remedyOf(until(t, m, 10*time.Second, "the probe fails", hasFault("write_probe", "s1")), "write_probe")
	follow(t, s1, remedy, "…", testdb.MonitorUser)
	untilServers(t, m, 10*time.Second, "the probe writes", func(t testing.TB) bool {
		return s1.MustQuery(t, "SELECT COUNT(*) FROM `lock`.beat") == "1" && !hasFault("write_probe", "s1")(m.View())
	})
	allFollow(t, k.c, s1)
}

func (k checkup) longPassword(t *testing.T) {
	password := func(text string) func(*monitor.Config) {
		return func(cfg *monitor.Config) { cfg.Policy.ReplicationPassword = text }
	}
	long := strings.Repeat("x", 100)
	k.c.Primary().MustExec(t, "ALTER USER "+testdb.ReplUser+" IDENTIFIED BY '"+long+"'")
	m := start(t, configOf(k.c, slower, password(long)))
	const code = "replication_password"
	remedy := remedyOf(until(t, m, 10*time.Second, code, func(v monitor.View) bool { return settled(v) && remedyOf(v, code) != "" }), code)
	require.Contains(t, remedy, "on the primary")
	follow(t, k.c.Primary(), remedy, "…", testdb.ReplUser, "a new password", "short")
	require.NoError(t, m.Reconfigure(configOf(k.c, slower, password("short"))))
	until(t, m, 20*time.Second, "a failover would work", func(v monitor.View) bool { return v.Readiness.Ready })
	allFollow(t, k.c, k.c.Primary())
}

// TestRemedyForAnErrantAcknowledgerOnMySQL: the new primary's only replica cannot follow it, and its rebuild would cost the majority.
func TestRemedyForAnErrantAcknowledgerOnMySQL(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := preparedMySQL(t, 3)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT)", "INSERT INTO app.t VALUES (1,1)")
	require.NoError(t, c.WaitSync(t.Context()))
	s3.MustExec(t, "SET GLOBAL super_read_only=0", "INSERT INTO app.t VALUES (9, 9)", "SET GLOBAL super_read_only=1")
	m := leader(t, configOf(c, slower))
	until(t, m, 10*time.Second, "s3 is errant", hasFault("errant", "s3"))
	require.NoError(t, s1.Kill())
	v := until(t, m, 20*time.Second, "commits hang", allOf(hasFault("commits_wait", "s2"), hasFault("not_joined", "s3")))
	require.Regexp(t, "^Start s1, ", v.Diagnoses[0].Action)
	refusedAs(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true}, "vote_needed")
	committed := make(chan error, 1)
	go func() { committed <- s2.Exec(t.Context(), "INSERT INTO app.t VALUES (2, 2)") }()

	require.NoError(t, s1.Restart(t.Context()))
	until(t, m, 20*time.Second, "the outage ends", allOf(replicates("s1", "s2"), func(v monitor.View) bool { return v.Outage == nil }))
	require.NoError(t, <-committed)
	allFollow(t, &testdb.Cluster{Servers: c.Servers[:2]}, s2)
	require.Equal(suite.Safety(t), "1", s3.MustQuery(t, "SELECT COUNT(*) FROM app.t WHERE id=9"), "the errant row can still be saved")
}

// TestRemediesBeforeACloneOnMySQL heals a primary that has crashed while it wrote to a MyISAM table, with options that InnoDB refuses.
//
// Unprepared: the servers need the accounts for a clone without a login.
func TestRemediesBeforeACloneOnMySQL(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := cloneable(t, 3)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT)", "INSERT INTO app.t VALUES (1,1)",
		"CREATE TABLE app.search (id INT PRIMARY KEY) ENGINE=MyISAM ROW_FORMAT=FIXED", "INSERT INTO app.search VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	onlyOn(t, s3, "UNINSTALL PLUGIN clone")
	m := patient(t, configOf(c, cloning, func(cfg *monitor.Config) {
		cfg.Servers[2].Promotion, cfg.Policy.SalvageDir = topology.MustNot, t.TempDir()
	}))
	command := func(action monitor.Action, server string) monitor.Command {
		return monitor.Command{Action: action, Server: server, Force: action == monitor.ActRebuild}
	}

	follow(t, s3, refusedAs(t, m, command(monitor.ActRebuild, "s3"), "no_clone_plugin").Remedy)
	require.Equal(t, "1", s3.MustQuery(t, "SELECT @@super_read_only"))
	allFollow(t, c, s1)

	require.NoError(t, s1.Kill())
	until(t, m, 20*time.Second, "s2 is promoted", offers("s2"))
	require.NoError(t, s1.Restart(t.Context(), "--super-read-only"))
	v := until(t, m, 20*time.Second, "s1 is kept out", hasFault("unlogged_rows", "s1"))
	conversion := refusedAs(t, m, command(monitor.ActRebuild, "s1"), "not_innodb").Remedy
	for _, same := range []string{
		remedyOf(v, "unlogged_rows"),
		refusedAs(t, m, command(monitor.ActFlashback, "s1"), "unlogged_rows").Remedy,
		refusedAs(t, m, command(monitor.ActFlashback, "s3"), "is_replica").Remedy, // not_reversible has this remedy too
	} {
		require.Contains(t, same, strings.TrimSuffix(statementIn.FindString(conversion), ","))
	}
	follow(t, s2, conversion, "...", "app.search")
	require.NoError(t, s3.WaitGTID(t.Context(), s2.MustQuery(t, "SELECT @@gtid_executed")))
	supervised(t, s1)
	rec := ended(t, m, accepted(t, m, command(monitor.ActRebuild, "s1")).ID, 2*time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, rec.Detail)
	until(t, m, 20*time.Second, "s1 is healed", func(v monitor.View) bool {
		return replicates("s1", "s2")(v) && remedyOf(v, "unlogged_rows") == ""
	})
	require.Equal(suite.Safety(t), "1", s1.MustQuery(t, "SELECT COUNT(*) FROM app.search"))
	allFollow(t, c, s2)
}
