package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// apply runs prepare, which writes the drop-ins.
func (u *unprepared) apply(t *testing.T, flags ...string) string {
	t.Helper()
	r := u.prepare(t, append(flags, "--apply", "--drop-ins", u.dir)...)
	require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
	return r.stdout
}

// installDropIns restarts servers of newInstalled with their latest drop-ins.
func (u *unprepared) installDropIns(t *testing.T, servers ...*testdb.Server) {
	t.Helper()
	for _, s := range servers {
		require.NoError(t, os.Rename(filepath.Join(u.dir, "lockstep-"+s.Name()+".cnf"), filepath.Join(u.dir, s.Name(), "zz-lockstep.cnf")))
		u.restart(t, s)
	}
}

func (u *unprepared) restart(t *testing.T, s *testdb.Server) {
	t.Helper()
	require.NoError(t, s.Restart(t.Context()))
	if s != u.Primary() {
		s.MustExec(t, "START REPLICA")
		require.NoError(t, s.WaitReplicating(t.Context()))
	}
}

func TestOutdatedDropInDoesNotTakeOver(t *testing.T) {
	u := newInstalled(t, testdb.MySQL, "--performance-schema=ON", "--sync-binlog=0", "--relay-log-recovery=ON")
	s2 := u.Servers[1]
	const flushing = "SELECT CONCAT(@@sync_binlog, ' ', COUNT(*)) FROM performance_schema.persisted_variables " +
		"WHERE VARIABLE_NAME='sync_binlog'"
	u.apply(t, "--keep-flushing")
	u.installDropIns(t, s2)
	u.apply(t)
	u.restart(t, s2)
	notes := u.apply(t)
	u.restart(t, s2)
	require.Equal(suite.Safety(t), "1 1", s2.MustQuery(t, flushing))
	require.Contains(t, notes, "s2 keeps the persisted values of")

	u.installDropIns(t, s2)
	u.apply(t)
	u.restart(t, s2)
	require.Equal(suite.Safety(t), "1 0", s2.MustQuery(t, flushing))
}

// TestServerAddedWithoutDropInSurvivesClone adds the server when no member has a row in mysql.plugin any more.
func TestServerAddedWithoutDropInSurvivesClone(t *testing.T) {
	u := newInstalled(t, testdb.MySQL, "--performance-schema=ON")
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	text, err := os.ReadFile(u.config)
	require.NoError(t, err)
	u.file(t, "lockstep.toml", strings.Replace(string(text), "\nreplication_user",
		"\nrebuild_user = 'backup'\nrebuild_password = 'B4ckup-pw'\nreplication_user", 1))
	s2, s3 := u.Servers[1], u.Servers[2]
	u.apply(t)
	u.Primary().MustExec(t, "CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY)") // an empty server would get a copy at once
	u.awaitTable(t, "t")
	u.installDropIns(t, u.Servers...)
	u.apply(t)
	const rows = "SELECT COUNT(*) FROM mysql.plugin"
	require.Equal(t, "0", s2.MustQuery(t, rows))

	c := u.monitored(t)
	c.writer.Stop()
	require.Equal(t, exitOK, ctl(t, "wait", "ready", "--server", c.url).code)
	r := ctl(t, "server", "remove", "s3", "--config", u.config)
	require.Equal(t, exitOK, r.code, r.stderr)
	u.file(t, "s3/zz-lockstep.cnf", "[mysqld]\nserver_id = 33\nread_only = ON\n")
	s3.MustExec(t, "RESET PERSIST")
	require.NoError(t, s3.Restart(t.Context()))

	add := slices.Concat([]string{"server", "add", "s3", "--address", s3.Addr(), "--config", u.config}, u.login)
	admin := func(state string) {
		s2.MustExec(t, "SET sql_log_bin=0", "SET GLOBAL super_read_only=0", "ALTER USER admin@'%' ACCOUNT "+state,
			"SET GLOBAL super_read_only=1", "SET sql_log_bin=1")
	}
	admin("LOCK")
	require.Contains(t, ctl(t, add...).stderr, "s3 could lose its plugins")
	require.Equal(t, "0", s3.MustQuery(t, rows))
	admin("UNLOCK")
	r = ctl(t, add...)
	require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
	u.apply(t)
	for _, s := range u.Servers {
		require.Equal(t, "3", s.MustQuery(t, rows), s.Name())
	}

	rebuilt := make(chan result, 1)
	go func() {
		rebuilt <- ctl(t, "call", "rebuild", "s3", "--yes", "--force", "--wait-timeout=2m", "--server", c.url)
	}()
	for s3.Running() && len(rebuilt) == 0 { // nothing supervises it
		time.Sleep(50 * time.Millisecond)
	}
	require.NoError(t, s3.Restart(t.Context()))
	require.Equal(suite.Safety(t), "11", s3.MustQuery(t, "SELECT CONCAT(@@rpl_semi_sync_replica_enabled, @@clone_buffer_size > 0)"))
	r = <-rebuilt
	require.Equal(t, exitOK, r.code, "%+v", r)
}
