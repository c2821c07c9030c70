package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// unprepared is writable servers that replicate asynchronously by file and position.
type unprepared struct {
	*testdb.Cluster
	dir, config string
	login       []string
}

func newUnprepared(t *testing.T, version string, args ...string) *unprepared {
	t.Helper()
	return newUnpreparedOf(t, 3, version, args...)
}

func newUnpreparedOf(t *testing.T, servers int, version string, args ...string) *unprepared {
	t.Helper()
	options := testdb.Options{Version: version, ExtraArgs: append(args, "--report-host=")}
	u := &unprepared{Cluster: testdb.NewCluster(t, servers, testdb.ClusterOptions{Server: options, NoReplication: true}), dir: t.TempDir()}
	u.login = []string{"--timeout=1m", "--user=admin", "--password-file=" + u.file(t, "admin", "Adm1n-pw")}
	for _, s := range u.Replicas() {
		change := "CHANGE MASTER TO MASTER_USE_GTID=no"
		if s.MySQL() {
			change = "CHANGE REPLICATION SOURCE TO GET_SOURCE_PUBLIC_KEY=1"
		}
		source := fmt.Sprintf(", MASTER_HOST='127.0.0.1', MASTER_PORT=%d, MASTER_USER='%s', MASTER_PASSWORD='%s'",
			u.Primary().Port(), testdb.ReplUser, testdb.ReplPassword)
		if s.MySQL() {
			source = strings.ReplaceAll(source, "MASTER", "SOURCE")
		}
		s.MustExec(t, change+source, "START REPLICA")
		require.NoError(t, s.WaitReplicating(t.Context()))
	}
	for _, s := range u.Servers {
		s.MustExec(t, "SET sql_log_bin=0", "CREATE USER admin@'%' IDENTIFIED BY 'Adm1n-pw'",
			"GRANT ALL ON *.* TO admin@'%' WITH GRANT OPTION", "SET sql_log_bin=1")
	}
	u.Primary().MustExec(t, testdb.WriterTable(""))
	u.awaitTable(t, "writes")

	u.file(t, "lockstep.password", awkwardPassword)
	r := ctl(t, append([]string{"init", "--from", u.Servers[servers-1].Addr(), "--secrets", u.dir}, u.login...)...)
	require.Equal(t, exitOK, r.code, r.stderr)
	if servers == 2 {
		require.Contains(t, r.stderr, "--witness")
	} else {
		require.Empty(t, r.stderr)
	}
	u.config = u.file(t, "lockstep.toml", withTestTimeout(t, r.stdout))
	return u
}

// withTestTimeout raises the timeout that init writes, which is too short for a busy machine.
func withTestTimeout(t *testing.T, text string) string {
	t.Helper()
	const written = "\ntimeout = \"2s\""
	require.Contains(t, text, written)
	return strings.Replace(text, written, "\ntimeout = \"3s\"", 1)
}

const awkwardPassword = `Qx7'; \"$$ -- zebra`

func (u *unprepared) file(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(u.dir, name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (u *unprepared) awaitTable(t *testing.T, name string) {
	t.Helper()
	for _, s := range u.Replicas() {
		require.Eventually(suite.Safety(t), func() bool {
			return s.Exec(t.Context(), "DESCRIBE app."+name) == nil
		}, time.Minute, 20*time.Millisecond)
	}
}

func (u *unprepared) prepare(t *testing.T, args ...string) result {
	t.Helper()
	r := ctl(t, slices.Concat([]string{"prepare", "--config", u.config, "--gtid-trial=100ms"}, u.login, args)...)
	generated, err := config.ReadPassword(filepath.Join(u.dir, "lockstep_repl.password"))
	require.NoError(t, err)
	for _, secret := range []string{"zebra", "Adm1n-pw", generated.Reveal()} {
		require.NotContains(t, r.stdout+r.stderr, secret)
	}
	return r
}

func (u *unprepared) restartWithDropIn(t *testing.T, s *testdb.Server) {
	t.Helper()
	require.NoError(t, s.Restart(t.Context(), u.dropInArgs(t, s)...))
}

func (u *unprepared) dropInArgs(t *testing.T, s *testdb.Server) []string {
	t.Helper()
	dropIn, err := os.ReadFile(filepath.Join(u.dir, "lockstep-"+s.Name()+".cnf"))
	require.NoError(t, err)
	var args []string
	for _, option := range strings.Fields(strings.ReplaceAll(string(dropIn), " = ", "="))[1:] {
		args = append(args, "--"+option)
	}
	return args
}

// applyUnderLoad prepares the cluster, and requires that no write fails and that the result is complete.
func (u *unprepared) applyUnderLoad(t *testing.T) {
	t.Helper()
	w := testdb.StartWriter(t.Context(), func() (string, bool) { return u.Primary().Addr(), true }, testdb.WriterOptions{Timeout: time.Minute})
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	r := u.prepare(t, "--apply", "--drop-ins", u.dir)
	require.Equal(t, exitOK, r.code, r.stderr)
	report := w.Stop()
	t.Logf("%+v", report)
	require.Empty(t, report.Outages)

	require.NoError(suite.Safety(t), u.WaitSync(t.Context()))
	logged, err := u.Primary().GTID(t.Context())
	require.NoError(t, err)
	for _, s := range u.Replicas() {
		lost, twice, _, err := w.Check(t.Context(), s)
		require.NoError(suite.Safety(t), err)
		require.Empty(suite.Safety(t), append(lost, twice...))
		own, err := s.GTID(t.Context())
		require.NoError(t, err)
		require.Equal(suite.Safety(t), logged, own, "errant transactions")
	}

	// A server starts with its drop-in, and needs nothing more afterwards.
	u.restartWithDropIn(t, u.Servers[1])
	require.Equal(suite.Safety(t), "1", u.Servers[1].MustQuery(t, "SELECT @@read_only"))
	u.Primary().MustExec(t, "CREATE TABLE app.restarted (id INT PRIMARY KEY)")
	u.awaitTable(t, "restarted")
	var again struct {
		Applied  []json.RawMessage
		Complete bool
	}
	r = u.prepare(t, "--apply", "-o", "json")
	require.NoError(t, json.Unmarshal([]byte(r.stdout), &again), r.stderr)
	require.Empty(t, again.Applied, r.stdout)
	require.True(t, again.Complete, r.stdout)
	require.Contains(t, u.prepare(t, "--user=", "--password-file=").stdout, "The servers are prepared", "with the monitor's account")
	r = ctl(t, "check", "--config", u.config, "--timeout=1m")
	require.Equal(t, exitOK, r.code, r.stdout)
	require.Contains(t, r.stdout, "A power failure of all servers can lose no acknowledged commit")
	require.NotContains(t, r.stdout, "not_durable")
}

func TestPrepareMariaDB(t *testing.T) {
	if os.Getenv(testdb.VersionEnv) == testdb.MySQL {
		t.Skip("see TestPrepareMySQL")
	}
	u := newUnprepared(t, "", "--gtid-strict-mode=0", "--slave-net-timeout=60", "--binlog-format=MIXED", "--sql-mode=NO_BACKSLASH_ESCAPES")
	plan := u.prepare(t)
	require.Contains(t, plan.stdout, "CREATE USER 'lockstep'@'%' IDENTIFIED BY '********' PASSWORD EXPIRE NEVER;", plan.stderr)

	for want, args := range map[string][]string{
		"check the user, the password":               {"--password-file", u.file(t, "wrong", "not-that-one")},
		"GRANT ALL ON *.* TO `" + testdb.MonitorUser: {"--user", testdb.MonitorUser, "--password-file", u.file(t, "monitor", testdb.MonitorPassword)},
		"give an administrator's login":              {"--user=", "--password-file="},
		"give a directory":                           {"--drop-ins", filepath.Join(u.dir, "missing")},
		"--cluster must name":                        {"--cluster=other"},
	} {
		r := u.prepare(t, append(args, "--apply")...)
		require.NotEqual(t, exitOK, r.code)
		require.Contains(t, r.stderr, want)
		require.Equal(t, plan, u.prepare(t), "bad input changed a server")
	}

	useOptionFile(t, "[client]\nuser=admin\npassword=Adm1n-pw")
	require.Equal(t, plan, u.prepare(t, "--user=", "--password-file="), "the monitor's account does not exist yet")
	useOptionFile(t, "not an option file")

	// A delayed replica lives on its relay log after the primary has purged: the step fails and restarts it.
	s2 := u.Servers[1]
	s2.MustExec(t, "STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=3600", "START SLAVE")
	u.Primary().MustExec(t, "CREATE TABLE app.late (id INT PRIMARY KEY)")
	require.Eventually(t, func() bool {
		status, err := s2.ReplicaStatus(t.Context())
		return err == nil && status["SQL_Remaining_Delay"] != ""
	}, time.Minute, 20*time.Millisecond)
	u.Primary().MustExec(t, "FLUSH BINARY LOGS")
	require.Eventually(t, func() bool {
		_ = u.Primary().Exec(t.Context(), "PURGE BINARY LOGS TO 'binlog.000002'")
		gone, _ := u.Primary().QueryString(t.Context(), "SELECT BINLOG_GTID_POS('binlog.000001', 4) IS NULL")
		return gone == "1"
	}, time.Minute, 20*time.Millisecond)
	require.Contains(t, u.prepare(t, "--apply").stderr, "s1 no longer has binlog.000001")
	require.NoError(t, s2.WaitReplicating(t.Context()))
	s2.MustExec(t, "STOP SLAVE")
	status, err := s2.ReplicaStatus(t.Context())
	require.NoError(t, err)
	s2.MustExec(t, fmt.Sprintf("CHANGE MASTER TO MASTER_DELAY=0, RELAY_LOG_FILE='%s', RELAY_LOG_POS=%s",
		status["Relay_Log_File"], status["Relay_Log_Pos"]), "START SLAVE")
	require.NoError(t, s2.WaitReplicating(t.Context()))
	u.awaitTable(t, "late")

	u.applyUnderLoad(t)
	require.Equal(suite.Safety(t), "2592000000",
		u.Primary().MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled * @@rpl_semi_sync_master_timeout"))

	// What an earlier drop-in leaves is reported, although only a replica has started with it.
	if s2.MustQuery(t, "SELECT VERSION() LIKE '10.5.%'") == "0" {
		u.Primary().MustExec(t, "SET GLOBAL innodb_flush_log_at_trx_commit=1")
		r := ctl(t, "check", "--config", u.config, "--timeout=1m")
		require.Equal(t, exitOK, r.code, r.stdout)
		require.Contains(t, r.stdout, "-> SET GLOBAL innodb_flush_log_at_trx_commit=3; -- on s1")
	}
}

func TestPrepareMySQL(t *testing.T) {
	u := newUnprepared(t, testdb.MySQL, "--gtid-mode=OFF", "--enforce-gtid-consistency=OFF", "--performance-schema=ON",
		"--binlog-format=MIXED", "--sync-binlog=0")
	u.Servers[1].MustExec(t, "SET PERSIST read_only=OFF", "SET PERSIST_ONLY innodb_flush_log_at_trx_commit=2")
	u.Servers[2].MustExec(t, "SET GLOBAL super_read_only=1")

	// An application whose statements GTIDs forbid keeps working.
	stop, failed := make(chan struct{}), make(chan error, 1)
	go func() {
		for {
			err := u.Primary().Exec(t.Context(), "CREATE TABLE app.copy ENGINE=MyISAM SELECT 1 AS id", "DROP TABLE app.copy")
			select {
			case <-stop:
			case <-time.After(100 * time.Millisecond):
				if err == nil {
					continue
				}
			}
			failed <- err
			return
		}
	}()
	r := u.prepare(t, "--apply", "--gtid-trial=1m")
	close(stop)
	require.NoError(t, <-failed)
	require.Contains(t, r.stderr, "statements that would fail with GTIDs")
	require.Equal(suite.Safety(t), "1", u.Servers[2].MustQuery(t, "SELECT @@super_read_only"))

	u.applyUnderLoad(t)
	require.Equal(suite.Safety(t), "2592000000",
		u.Primary().MustQuery(t, "SELECT @@rpl_semi_sync_source_enabled * @@rpl_semi_sync_source_timeout"))
	for _, s := range u.Replicas() {
		require.Equal(t, "2147483647", s.MustQuery(t, "SELECT CONNECTION_RETRY_COUNT FROM performance_schema.replication_connection_configuration"))
	}

	// The first monitor restores semi-sync on a primary that has restarted since.
	u.restartWithDropIn(t, u.Primary())
	cluster, err := (&app{config: u.config}).configuredCluster("")
	require.NoError(t, err)
	cfg, err := wiring.Config(cluster, "first")
	require.NoError(t, err)
	m, err := monitor.New(cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	defer func() { cancel(); require.NoError(t, <-done) }()
	require.Eventually(t, func() bool { return m.View().Primary != nil }, time.Minute, 50*time.Millisecond)
	require.Equal(suite.Safety(t), "2592000000",
		u.Primary().MustQuery(t, "SELECT @@rpl_semi_sync_source_enabled * @@rpl_semi_sync_source_timeout"))
}

func TestInitBadInput(t *testing.T) {
	u := &unprepared{dir: t.TempDir()}
	secrets := filepath.Join(u.dir, "secrets")
	good := []string{"init", "--from", testdb.FreeAddr(t), "--user=admin", "--password-file", u.file(t, "admin", "Adm1n-pw"), "--secrets", secrets}
	for arg, want := range map[string]string{
		"--timeout=5s":            "check the address",
		"--from=":                 "init needs --from",
		"--from=127.0.0.1:99999":  "port",
		"--password-file=missing": "no such file",
		"--cluster=a b":           "name",
		"--tls=yes":               "verify-identity",
		"--output=json":           "prints TOML",
		"--remote=":               "--secrets etc --remote .",
		"--remote=--standby":      "--secrets etc --remote .",
		"--remote=" + secrets:     "name a directory outside it",
	} {
		r := ctl(t, append(good, arg)...)
		require.NotEqual(t, exitOK, r.code, arg)
		require.Contains(t, r.stderr, want)
		require.Empty(t, r.stdout)
		require.NoDirExists(t, secrets)
	}
}
