package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// newInstalled is three servers with one server_id, each of which has created its own administrator.
func newInstalled(t *testing.T, version string, args ...string) *unprepared {
	t.Helper()
	return newInstalledOf(t, 3, version, args...)
}

func newInstalledOf(t *testing.T, servers int, version string, args ...string) *unprepared {
	t.Helper()
	return newInstalledFrom(t, slices.Repeat([]testdb.Options{{ServerID: 1, Version: version, ExtraArgs: args}}, servers)...)
}

func newInstalledFrom(t *testing.T, servers ...testdb.Options) *unprepared {
	t.Helper()
	suite.Extended(t)
	u := &unprepared{Cluster: &testdb.Cluster{}, dir: t.TempDir()}
	u.login = []string{"--timeout=1m", "--user=admin", "--password-file=" + u.file(t, "admin", "Adm1n-pw")}
	var addresses []string
	for _, o := range servers {
		addresses = append(addresses, u.install(t, o).Addr())
	}
	r := ctl(t, append([]string{"init", "--from", strings.Join(addresses, ","), "--secrets", u.dir}, u.login...)...)
	require.Equal(t, exitOK, r.code, r.stderr)
	u.config = u.file(t, "lockstep.toml", withTestTimeout(t, r.stdout))
	return u
}

// install starts the next server, which has only an administrator.
func (u *unprepared) install(t *testing.T, o testdb.Options) *testdb.Server {
	t.Helper()
	o.Name, o.NoAccounts = "s"+strconv.Itoa(len(u.Servers)+1), true
	o.IncludeDir = filepath.Join(u.dir, o.Name)
	require.NoError(t, os.Mkdir(o.IncludeDir, 0o700))
	s := testdb.New(t, o)
	s.MustExec(t, "CREATE USER admin@'%' IDENTIFIED BY 'Adm1n-pw'", "GRANT ALL ON *.* TO admin@'%' WITH GRANT OPTION")
	u.Servers = append(u.Servers, s)
	return s
}

// create runs prepare with a program that restarts each server, with its drop-in or without.
func (u *unprepared) create(t *testing.T, install bool) (restarted []string, r result) {
	t.Helper()
	return u.withProgram(t, func(s *testdb.Server) string {
		if install {
			require.NoError(t, os.Rename(filepath.Join(u.dir, "given-"+s.Name()+".cnf"), filepath.Join(u.dir, s.Name(), "zz.cnf")))
		}
		require.NoError(t, s.Restart(t.Context()))
		return "0"
	}, slices.Concat([]string{"prepare", "--apply", "--config", u.config}, u.login)...)
}

// requireCreated also requires that a later run writes the same drop-ins.
func (u *unprepared) requireCreated(t *testing.T) {
	t.Helper()
	r := u.prepare(t, "--drop-ins", u.dir)
	require.Contains(t, r.stdout, "The servers are prepared. Verify", r.stderr)
	for _, s := range u.Servers {
		installed, err := os.ReadFile(filepath.Join(u.dir, s.Name(), "zz.cnf"))
		require.NoError(t, err)
		later, err := os.ReadFile(filepath.Join(u.dir, "lockstep-"+s.Name()+".cnf"))
		require.NoError(t, err)
		require.Equal(t, string(installed), string(later))
	}
	r = ctl(t, "check", "--config", u.config, "--timeout=1m")
	require.Equal(t, exitOK, r.code, r.stdout)
	require.Contains(t, r.stdout, "can lose no acknowledged commit")
}

func TestCreateFromEmptyMySQL(t *testing.T) {
	u := newInstalled(t, testdb.MySQL, "--gtid-mode=OFF", "--enforce-gtid-consistency=OFF", "--performance-schema=ON")
	restarted, r := u.create(t, true)
	require.Equal(t, exitOK, r.code)
	require.Equal(t, []string{"s2", "s3", "s1"}, restarted)
	u.requireCreated(t)
}

func TestCreateFromOneMariaDBWithData(t *testing.T) {
	if os.Getenv(testdb.VersionEnv) == testdb.MySQL {
		t.Skip("a clone needs a supervisor")
	}
	u := newInstalled(t, "")
	for _, s := range u.Servers[1:] {
		s.MustExec(t, "CREATE DATABASE app", "CREATE TABLE app."+s.Name()+" (id INT PRIMARY KEY) SELECT 7 AS id")
	}
	restarted, r := u.create(t, true)
	require.Contains(suite.Safety(t), r.stderr, "s2 has app.s2, and s3 has app.s3")
	require.Empty(t, restarted)
	u.Servers[2].MustExec(t, "DROP DATABASE app")

	restarted, r = u.create(t, false)
	require.Contains(t, r.stderr, "s1 has started with server_id = 1, read_only = OFF")
	require.Equal(t, []string{"s1"}, restarted)

	text, err := os.ReadFile(u.config)
	require.NoError(t, err)
	const name = `name = "s2"`
	u.file(t, "lockstep.toml", strings.Replace(string(text), name, name+"\nprivate_address = '"+testdb.FreeAddr(t)+"'", 1))
	restarted, r = u.create(t, true)
	require.Contains(t, r.stderr, "s1: try to reach s2: it cannot connect")
	require.Empty(t, restarted)

	u.file(t, "lockstep.toml", string(text))
	user := regexp.MustCompile(`replication_user *= "(.*)"`).FindStringSubmatch(string(text))[1]
	for host, want := range map[string]string{"192.0.2.1": "s2 does not admit it", "127.0.0.%": "it cannot log in as"} {
		account := user + "@'" + host + "'"
		u.Servers[1].MustExec(t, "CREATE USER "+account+" IDENTIFIED BY 'other'", "GRANT REPLICATION SLAVE ON *.* TO "+account)
		restarted, r = u.create(t, true)
		require.Contains(t, r.stderr, want)
		require.Empty(t, restarted)
		u.Servers[1].MustExec(t, "DROP USER "+account)
	}
	require.Equal(t, "0", u.Servers[1].MustQuery(t, "SELECT COUNT(*) FROM mysql.user WHERE User LIKE 'lockstep%'"))

	// The run fails after the first copy, because the account is limited after the trial.
	restarted, r = u.withProgram(t, func(s *testdb.Server) string {
		if s == u.Servers[1] {
			s.MustExec(t, "CREATE USER "+user+"@'192.0.2.1'", "GRANT REPLICATION SLAVE ON *.* TO "+user+"@'192.0.2.1'")
		}
		require.NoError(t, os.Rename(filepath.Join(u.dir, "given-"+s.Name()+".cnf"), filepath.Join(u.dir, s.Name(), "zz.cnf")))
		require.NoError(t, s.Restart(t.Context()))
		return "0"
	}, slices.Concat([]string{"prepare", "--apply", "--config", u.config}, u.login)...)
	require.Contains(t, r.stderr, "s1: cannot replicate from s2")
	require.Equal(t, []string{"s1", "s3", "s2"}, restarted)

	u.Servers[1].MustExec(t, "INSERT INTO app.s2 VALUES (8)")
	r = u.prepare(t, "--apply", "--account-host=127.0.0.%")
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Contains(t, r.stderr, "s3: copy the data of s1")
	for _, s := range u.Servers {
		suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
			return s.MustQuery(t, "SELECT SUM(id) FROM app.s2") == "15"
		}, time.Minute, 10*time.Millisecond, s.Name())
	}
	u.requireCreated(t)
}
