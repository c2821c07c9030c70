package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// configText is a configuration for a test cluster.
func configText(c *testdb.Cluster, extra string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "[http]\nlisten = \"\"\n[cluster.main]\nuser = %q\npassword = %q\ninterval = \"200ms\"\ntimeout = \"3s\"\n%s\n",
		testdb.MonitorUser, testdb.MonitorPassword, extra)
	for i, s := range c.Servers {
		fmt.Fprintf(&b, "[[cluster.main.server]]\nname = \"s%d\"\naddress = %q\n", i+1, s.Addr())
	}
	return b.String()
}

func parse(t *testing.T, text string) []config.Cluster {
	t.Helper()
	f, err := config.Parse("test.toml", []byte(text), os.LookupEnv)
	require.NoError(t, err)
	return f.Clusters
}

func TestReloadKeepsLocks(t *testing.T) {
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	g := newGroup(ctx, zerolog.Nop())
	t.Cleanup(func() { cancel(); g.wait() })
	holder := func(t testing.TB) string {
		return c.Servers[0].MustQuery(t, "SELECT IFNULL(IS_USED_LOCK('maxscale_mariadbmonitor_master'),'')")
	}
	require.NoError(t, g.apply(parse(t, configText(c, ""))))
	suite.Eventually(t, func(t testing.TB) bool { return holder(t) != "" }, time.Minute, 10*time.Millisecond)
	first, mon := holder(t), g.monitors()[0]

	require.NoError(t, g.apply(parse(t, configText(c, "lag_limit = \"1s\"\ntrusted_lock_users = [\"x\"]\nmonitor_name = \"m2\""))))
	require.Same(t, mon, g.monitors()[0])
	require.Eventually(t, func() bool { return mon.View().Monitor.Name == "m2" }, time.Minute, 10*time.Millisecond)
	require.Equal(t, first, holder(t), "the lock must stay on its connection")

	require.NoError(t, g.apply(parse(t, configText(c, "failcount = 99"))))
	require.NotSame(t, mon, g.monitors()[0])
	suite.Eventually(t, func(t testing.TB) bool { h := holder(t); return h != "" && h != first }, time.Minute, 10*time.Millisecond)

	after := holder(t)
	bad := parse(t, configText(c, "failcount = 2"))
	require.ErrorContains(t, g.apply(bad), "smallest safe one")
	require.Equal(t, after, holder(t), "an error must change nothing")
	mistyped := parse(t, strings.Replace(configText(c, "failcount = 99"), testdb.MonitorPassword, "mistyped", 1))
	require.ErrorContains(t, g.apply(mistyped), "cluster main: server s1 refuses the account: connect: Error 1045")
	require.Equal(t, after, holder(t), "nor must a password that no server takes")
}

// TestReloadKeepsPrimary: a configuration in which the primary is not to be found does not come into force.
func TestReloadKeepsPrimary(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	g := newGroup(ctx, zerolog.Nop())
	t.Cleanup(func() { cancel(); g.wait() })
	text := configText(c, "")
	require.NoError(t, g.apply(parse(t, text)))
	offered := func() bool { _, _, ok := g.monitors()[0].Primary(); return ok }
	require.Eventually(t, offered, time.Minute, 10*time.Millisecond)
	mon, address := g.monitors()[0], c.Servers[0].Addr()

	first := fmt.Sprintf("[[cluster.main.server]]\nname = \"s1\"\naddress = %q\n", address)
	require.ErrorContains(t, g.apply(parse(t, strings.Replace(text, first, "", 1))), "cluster main: the primary s1 ("+address+") is missing")
	wrong := fmt.Sprintf("127.0.0.1:%d", testdb.FreePort(t))
	require.ErrorContains(t, g.apply(parse(t, strings.Replace(text, address, wrong, 1))), "cannot be reached at its new address "+wrong)
	require.Same(t, mon, g.monitors()[0])
	require.True(t, offered())

	other := testdb.NewCluster(t, 2, testdb.ClusterOptions{})
	require.ErrorContains(t, g.apply(parse(t, strings.Replace(text, address, other.Servers[1].Addr(), 1))), "cluster main: the primary s1 ("+address+") is missing", "another server has its name")
	require.Same(t, mon, g.monitors()[0])

	for _, next := range []string{
		strings.Replace(text, `"s1"`, `"db1"`, 1),
		strings.ReplaceAll(strings.ReplaceAll(text, `"s`, `"server`), "127.0.0.1:", "localhost:"), // all of them at once
		strings.ReplaceAll(configText(other, ""), `"s`, `"new`),
	} {
		require.NoError(t, g.apply(parse(t, next)))
		require.Eventually(t, offered, time.Minute, 10*time.Millisecond)
	}
}

// TestReloadOfSeveral: a cluster whose monitor takes long to stop holds up no other one.
func TestReloadOfSeveral(t *testing.T) {
	one, two := testdb.NewCluster(t, 1, testdb.ClusterOptions{}), testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	g := newGroup(ctx, zerolog.Nop())
	t.Cleanup(func() { cancel(); g.wait() })
	release := make(chan struct{})
	end := sync.OnceFunc(func() { close(release) })
	t.Cleanup(end)
	g.publish = func(ctx context.Context, m *monitor.Monitor) {
		if <-ctx.Done(); m.Cluster() == "main" {
			<-release
		}
	}
	text := func(extra string) string {
		_, other, _ := strings.Cut(configText(two, extra), "[cluster.main]")
		return configText(one, extra) + "[cluster.other]" + strings.ReplaceAll(other, "cluster.main", "cluster.other")
	}
	require.NoError(t, g.apply(parse(t, text(""))))
	offered := func() bool { _, _, ok := g.monitors()[1].Primary(); return ok }
	require.Eventually(t, offered, time.Minute, 10*time.Millisecond)
	before := g.monitors()
	done := make(chan error, 1)
	changed := parse(t, text("failcount = 99"))
	go func() { done <- g.apply(changed) }()
	require.Eventually(t, func() bool { return g.monitors()[1] != before[1] && offered() }, time.Minute, 10*time.Millisecond)
	require.Same(t, before[0], g.monitors()[0])
	end()
	require.NoError(t, <-done)
	require.NotSame(t, before[0], g.monitors()[0])
}

// TestProxiesAreReleasedBeforeTheMonitorStops: without a primary, a proxy is cut instead of drained.
func TestProxiesAreReleasedBeforeTheMonitorStops(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	g := newGroup(ctx, zerolog.Nop())
	t.Cleanup(func() { cancel(); g.wait() })
	ticked := make(chan bool, 2)
	g.drive = func(ctx context.Context, m *monitor.Monitor) {
		<-ctx.Done()
		tick := m.View().Tick
		for m.View().Tick == tick && tick != 0 {
			time.Sleep(10 * time.Millisecond)
		}
		ticked <- m.View().Tick > tick // a monitor that stops is back at 0
	}
	for _, extra := range []string{"", "failcount = 99"} {
		require.NoError(t, g.apply(parse(t, configText(c, extra))))
		require.Eventually(t, func() bool { return g.monitors()[0].View().Tick > 0 }, time.Minute, 10*time.Millisecond)
	}
	g.drain()
	require.Len(t, ticked, 2)
	require.True(t, <-ticked, "at a reload")
	require.True(t, <-ticked, "at the end")
}

func TestExitCodes(t *testing.T) {
	dir := t.TempDir()
	bad := filepath.Join(dir, "bad.toml")
	require.NoError(t, os.WriteFile(bad, []byte("[cluster.main]\ninterval = 2\n"), 0o600))
	for _, tc := range []struct {
		args []string
		code int
		text string
	}{
		{[]string{"version"}, exitOK, ""},
		{[]string{"check", "--config", bad}, exitConfig, `bad.toml:2: cluster.main.interval = 2: a duration needs a unit`},
		{[]string{"check", "--config", filepath.Join(dir, "none.toml")}, exitConfig, "none.toml"},
		{[]string{"--nonsense"}, exitUsage, "unknown flag"},
		{[]string{"frobnicate"}, exitUsage, "frobnicate"},
	} {
		var out, errs bytes.Buffer
		require.Equal(t, tc.code, run(t.Context(), tc.args, &out, &errs), "%v: %s", tc.args, errs.String())
		require.Contains(t, errs.String(), tc.text)
	}
}
