package main

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

func TestIdentityMariaDB(t *testing.T) {
	suite.Extended(t)
	if os.Getenv(testdb.VersionEnv) == testdb.MySQL {
		t.Skip("see TestIdentityMySQL")
	}
	testIdentity(t, newUnprepared(t, ""))
}

func TestIdentityMySQL(t *testing.T) { testIdentity(t, newUnprepared(t, testdb.MySQL)) }

// testIdentity secures a cluster that has stored a list, lets an application write another, and gives a removed
// server to a second cluster.
func testIdentity(t *testing.T, u *unprepared) {
	edited := func(name, text, pattern, with string) string {
		return u.file(t, name, regexp.MustCompile(pattern).ReplaceAllString(text, with))
	}
	text := func(path string) string {
		b, err := os.ReadFile(path)
		require.NoError(t, err)
		return string(b)
	}
	succeeds := func(args ...string) string {
		r := ctl(t, append(args, "--timeout=1m")...)
		require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
		return r.stdout
	}
	edited("lockstep.toml", text(u.config), `(?m)^cluster_(id|key_file) = .*$`, "")
	edited("lockstep.toml", text(u.config), `(?m)^timeout = .*$`, `timeout = "4s"`)
	require.NoError(t, os.Remove(filepath.Join(u.dir, "main.key")))
	require.Equal(t, exitOK, u.prepare(t, "--apply").code)
	m := watch(t, u.config)
	m.until(t, "a primary", leads)
	require.Contains(t, succeeds("server", "remove", "s3", "--config", u.config, "--dry-run"), "leaves servers: 2, votes: 2")
	require.Contains(t, succeeds("server", "list", "--config", u.config), "No list is stored")
	succeeds("server", "remove", "s3", "--config", u.config)
	require.Contains(t, succeeds("server", "add", "s3", "--address", u.Servers[2].Addr(), "--config", u.config, "--dry-run"),
		"give it a vote")
	require.Contains(t, succeeds("secure", "--config", u.config, "--dry-run"), "sign version 2 ")
	require.NoFileExists(t, filepath.Join(u.dir, "main.key"))
	require.Contains(t, ctl(t, "check", "--config", u.config, "--timeout=1m").stdout, "run lockstepctl secure")

	// Without any secret, a file that names the removed server differently does not lead to the others.
	onlyS3 := `(?m)^\[\[cluster.main.server\]\]\nname = "s[12]"\n.*$`
	renamed := edited("copy.toml", strings.Replace(text(u.config), `"s3"`, `"stg"`, 1), onlyS3, "")
	r := ctl(t, "server", "list", "--config", renamed, "--timeout=1m")
	require.Empty(t, r.stdout)
	require.Contains(t, r.stderr, "it seems to be a copy")
	lacksS2 := edited("stale.toml", text(u.config), `(?m)^\[\[cluster.main.server\]\]\nname = "s2"\n.*$`, "")
	r = u.prepare(t, "--config", lacksS2)
	require.Equal(t, exitUsage, r.code)
	require.Contains(t, r.stderr, "s2 at "+u.Servers[1].Addr())
	require.Equal(t, exitOK, u.prepare(t, "--config", lacksS2, "--yes").code)

	require.Equal(t, exitUsage, ctl(t, "secure", "--config", u.config, "--timeout=1m").code, "nobody has confirmed the list")
	unsecured := u.file(t, "other-host.toml", text(u.config))
	require.Contains(t, succeeds("secure", "--config", u.config, "--yes"), "These lines were added")
	require.NotContains(t, succeeds("secure", "--config", u.config, "--yes"), "lines")
	require.Contains(t, succeeds("server", "list", "--config", u.config), "Version 2 of the stored server list")
	r = ctl(t, "server", "remove", "s2", "--config", unsecured, "--timeout=1m")
	require.Contains(t, r.stderr, "the primary monitor has no cluster_key")
	m.stop()
	m = watch(t, u.config)
	m.until(t, "the signed list", func(v monitor.View) bool {
		return leads(v) && len(v.Servers) == 2
	})
	_, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActPause})
	require.NoError(t, err)

	driver := watchAsDriver(t, u)
	driver.until(t, "the driver follows the announced list", func(v monitor.View) bool { return len(v.Servers) == 2 })
	logins := forgeList(t, u)
	driver.until(t, "the driver refuses the forged list", func(v monitor.View) bool { return hasFault(v, "no monitor on this server works with it") })
	driver.stop()
	m.until(t, "the forged list is reported", func(v monitor.View) bool { return hasFault(v, "not signed with cluster_key") })
	require.True(t, m.View().Monitor.Primary)
	require.Contains(t, u.prepare(t, "--yes").stderr, "not signed with cluster_key")
	require.Regexp(t, `can write to the schema lockstep, .*'shop'@'%'`, ctl(t, "check", "--config", u.config, "--timeout=1m").stdout)
	if !u.Primary().MySQL() {
		u.Primary().MustExec(t, "CREATE USER mighty@'%' IDENTIFIED BY 'Mighty-password'", "GRANT ALL ON *.* TO mighty@'%'")
		bypass := regexp.MustCompile(`despite read_only.*`).FindString(ctl(t, "check", "--config", u.config, "--timeout=1m").stdout)
		require.Contains(t, bypass, "'mighty'@'%'")
		require.NotContains(t, bypass, "shop")
		routerRefuses(t, u)
	}
	require.Zero(suite.Safety(t), logins.Load())

	// A file with the wrong identity gets no server of a running cluster.
	wrong := edited("wrong.toml", text(u.config), `(?m)^cluster_id = .*$`, `cluster_id = "other"`)
	wrong = edited("wrong.toml", text(wrong), `(?m)^\[\[cluster.main.server\]\]\nname = "s3"\n.*$`, "")
	require.Contains(t, u.prepare(t, "--config", wrong, "--apply").stderr, "a monitor is using it")
	w := watch(t, wrong)
	w.until(t, "the owner is named", func(v monitor.View) bool { return hasFault(v, `it belongs to the cluster "main"`) })
	require.Nil(suite.Safety(t), w.View().Primary)
	w.stop()
	m.stop()

	// Once that cluster has stopped, prepare takes the servers over if it is told to. The pause does not come along.
	require.Contains(t, u.prepare(t, "--config", wrong, "--apply").stderr, "add --replace-identity")
	r = u.prepare(t, "--config", wrong, "--apply", "--replace-identity")
	require.Contains(t, r.stdout, `s1 has data of the cluster "main"`, r.stderr)
	w = watch(t, wrong)
	w.until(t, "the new cluster", leads)
	require.Empty(t, w.View().Operations.Paused)
	require.False(t, hasFault(w.View(), "server list"))
	require.Equal(t, "1", u.Primary().MustQuery(t, "SELECT COUNT(*) FROM lockstep.state WHERE name='pause'"))
}

// forgeList stores a list with one more server, as an account that may write to all databases can. It returns the
// number of connections to that server.
func forgeList(t *testing.T, u *unprepared) *atomic.Int32 {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	logins := new(atomic.Int32)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			logins.Add(1)
			_ = conn.Close()
		}
	}()
	cfg := clusterOf(t, u.config)
	cfg.Key = ""
	table, err := cfg.ListTable()
	require.NoError(t, err)
	list := cfg.List().Without("s3").With(members.Member{Name: "s4", Address: listener.Addr().String(), Added: true})
	list.Version = 9
	forged := members.Copy{List: members.Ranked[members.List]{Rank: members.Rank{Version: list.Version}, Value: list}}
	u.Primary().MustExec(t, "CREATE USER shop@'%' IDENTIFIED BY 'Sh0p-password'", "GRANT SELECT, INSERT, UPDATE ON *.* TO shop@'%'")
	u.Primary().MustExec(t, table.Write(members.Copy{}, forged)...)
	return logins
}

func routerRefuses(t *testing.T, u *unprepared) {
	t.Helper()
	cfg := clusterOf(t, u.config)
	ctx, refused := context.WithTimeout(t.Context(), 2*time.Minute)
	defer refused()
	source, err := routing.FromLocks(routing.LocksConfig{
		Servers: []routing.LockServer{{Name: "s1", Address: u.Primary().Addr()}}, User: cfg.User, Password: cfg.Password.Reveal(),
		TrustedUsers: []string{cfg.User},
		OnError: func(_ string, err error) {
			if strings.Contains(err.Error(), "no monitor on this server works with it") {
				refused()
			}
		},
	})
	require.NoError(t, err)
	source.Watch(ctx, func(routing.View) {})
	require.ErrorIs(t, ctx.Err(), context.Canceled)
}

func clusterOf(t *testing.T, path string) config.Cluster {
	t.Helper()
	f, err := config.Load(path, nil)
	require.NoError(t, err)
	return f.Clusters[0]
}

// watcher is a monitor that runs with a configuration file.
type watcher struct {
	*monitor.Monitor
	stop func()
}

func watch(t *testing.T, path string) watcher {
	t.Helper()
	cfg, err := wiring.Config(clusterOf(t, path), "test")
	require.NoError(t, err)
	return runMonitor(t, cfg)
}

// watchAsDriver starts a passive monitor that knows only the primary, and neither the cluster's identity nor its key.
func watchAsDriver(t *testing.T, u *unprepared) watcher {
	t.Helper()
	cfg, address := clusterOf(t, u.config), u.Primary().Addr()
	return runMonitor(t, monitor.Config{Passive: true, User: cfg.User, Password: cfg.Password.Reveal(), Interval: cfg.Interval, Timeout: cfg.Timeout,
		Servers: []monitor.ServerConfig{{Name: address, Address: address}}})
}

func runMonitor(t *testing.T, cfg monitor.Config) watcher {
	t.Helper()
	m, err := monitor.New(cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { _ = m.Run(ctx); close(done) }()
	w := watcher{m, func() { cancel(); <-done }}
	t.Cleanup(w.stop)
	return w
}

func (w watcher) until(t *testing.T, what string, holds func(monitor.View) bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); !holds(w.View()); time.Sleep(50 * time.Millisecond) {
		require.True(t, time.Now().Before(end), "%s: %+v", what, w.View())
	}
}

func hasFault(v monitor.View, text string) bool {
	return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return strings.Contains(f.Text, text) })
}

func leads(v monitor.View) bool { return v.Primary != nil && v.Monitor.Role == election.Primary }
