package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// Two empty servers and a witness become a healthy cluster. The witness is then removed, added again and stopped.
func TestWitness(t *testing.T) {
	u := newInstalled(t, "", "--performance-schema=ON")
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	witness := u.Servers[2]
	succeeds := func(args ...string) string {
		t.Helper()
		r := ctl(t, args...)
		require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
		return r.stdout
	}
	draft := succeeds(append([]string{"init", "--from", u.Servers[0].Addr() + "," + u.Servers[1].Addr(),
		"--witness", witness.Addr(), "--secrets", u.dir}, u.login...)...)
	u.file(t, "lockstep.toml", withTestTimeout(t, draft))
	witness.MustExec(t, "CREATE DATABASE other", "CREATE TABLE other.t (id INT PRIMARY KEY)")
	require.Contains(t, u.prepare(t, "--apply").stderr, "s3 cannot be a witness, because it has data (other.t)")
	witness.MustExec(t, "DROP DATABASE other")
	restarted, r := u.create(t, true)
	require.Equal(t, exitOK, r.code)
	require.ElementsMatch(t, []string{"s1", "s2", "s3"}, restarted)
	require.Contains(t, u.prepare(t).stdout, "The servers are prepared. Verify")
	dropIn, err := os.ReadFile(filepath.Join(u.dir, "s3", "zz.cnf"))
	require.NoError(t, err)
	require.NotContains(t, string(dropIn), "log_")

	c := u.monitored(t)
	c.writer.Stop()
	daemon := "--server=" + c.url
	status := func(want string) {
		t.Helper()
		suite.Eventually(t, func(t testing.TB) bool {
			return regexp.MustCompile(want).MatchString(ctl(t, "status", daemon).stdout)
		}, time.Minute, 50*time.Millisecond, want)
	}
	const healthy = "^OK .* 3 of 3 servers run; ready"
	status(healthy)
	require.Contains(t, succeeds("rolling", daemon, "--dry-run", "--", "true"), "run the program for s3")

	succeeds("server", "remove", "s3", "--config", u.config)
	add := slices.Concat([]string{"server", "add", "w3", "--witness", "--address", witness.Addr(), "--config", u.config}, u.login)
	succeeds(add...)
	require.Contains(t, succeeds(add...), "w3 is a member already")
	require.Contains(t, succeeds("server", "list", "--config", u.config), "witness = true")
	status(healthy)
	succeeds("maintenance", "set", "w3", "--for=1h", daemon)
	status("^WARNING .*w3 is in maintenance")
	succeeds("maintenance", "clear", "w3", daemon)
	status(healthy)

	for _, command := range []string{"rejoin", "reset-replication"} {
		require.Contains(t, ctl(t, command, "w3", "--force", "--dry-run", daemon).stderr, "is a witness")
	}
	require.NotContains(t, succeeds("reset-replication", "s1", "--force", "--dry-run", daemon), "w3")
	require.Contains(t, ctl(t, "recover", "w3", "--force", "--yes", "--config", u.config).stderr, "w3 is a witness")
	require.NoError(t, witness.Stop(t.Context()))
	status("^WARNING .*w3 is down")
}
