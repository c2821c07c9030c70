package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// firstServers configures the first n servers of a cluster.
func firstServers(n int, name string) func(*monitor.Config) {
	return func(c *monitor.Config) { c.Servers, c.Name = c.Servers[:n], name }
}

// hasVoters holds for a view with exactly these servers, each with a vote.
func hasVoters(names ...string) func(monitor.View) bool {
	return func(v monitor.View) bool {
		return slices.EqualFunc(v.Servers, names, func(s monitor.ServerView, name string) bool { return s.Name == name && s.Votes == 1 })
	}
}

// serverCommand returns a function that runs lockstepctl server with a file that matches the monitor's.
func serverCommand(t *testing.T, cfg monitor.Config) func(t testing.TB, args ...string) binaries.Result {
	t.Helper()
	text := fmt.Sprintf("[cluster.test]\nuser = %q\npassword = %q\nreplication_user = %q\nreplication_password = %q\ninterval = %q\ntimeout = %q\n",
		testdb.MonitorUser, testdb.MonitorPassword, testdb.ReplUser, testdb.ReplPassword, cfg.Interval, cfg.Timeout)
	for _, s := range cfg.Servers {
		text += fmt.Sprintf("[[cluster.test.server]]\nname = %q\naddress = %q\n", s.Name, s.Address)
	}
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return func(t testing.TB, args ...string) binaries.Result {
		return binaries.Run(t, binaries.Current(t).Ctl(), slices.Concat([]string{"server"}, args, []string{"--config", path})...)
	}
}

// TestServerListChanges replaces two of three servers, and then starts a monitor whose file has only the old ones.
func TestServerListChanges(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := testdb.NewCluster(t, 5, testdb.ClusterOptions{Server: testdb.Options{Operate: true, ExtraArgs: testdb.SemiSyncArgs()}})
	if c.Primary().MySQL() {
		t.Skip("root cannot log in over TCP to the MySQL servers of the tests")
	}
	require.NoError(t, c.EnableSemiSync(t.Context()))
	old := func(name string) monitor.Config { return configOf(c, operating, slower, firstServers(3, name)) }
	a := patient(t, old("a"))
	passive := old("passive")
	passive.Passive = true
	b, p, server := start(t, old("b")), start(t, passive), serverCommand(t, old("a"))
	succeeds := func(args ...string) string {
		r := server(t, args...)
		require.Zero(t, r.Code, r.Stderr)
		return r.Stdout
	}
	refused := func(text string, args ...string) {
		r := server(t, args...)
		require.Equal(t, 4, r.Code, r.Stderr)
		require.Contains(t, r.Stderr, text)
	}
	add := func(i int) []string {
		return []string{"add", serverName(i), "--address", c.Servers[i].Addr(), "-u", testdb.RootUser, "--no-defaults", "--password="}
	}
	moved := watchPrimary(t, a)

	refused("s1 is the primary", "remove", "s1")
	refused("s3 is a member at", "add", "s4", "--address", c.Servers[2].Addr())
	deaf := old("deaf")
	deaf.Policy.StateSchema = "-"
	d := start(t, deaf)
	until(t, a, 10*time.Second, "a sees the third monitor", func(v monitor.View) bool { return len(v.Monitors) == 3 })
	refused("would not follow the change", add(3)...)
	refused("the monitor deaf would not follow", append(add(3), "--force")...)
	d.stop()
	names, err := locks.NewNames("", "", locks.Agreement{})
	require.NoError(t, err)
	table, foreign := members.Table{Schema: "lockstep", Marker: names.Marker}, members.List{}.With(members.Member{Name: "other", Address: testdb.FreeAddr(t)})
	unlogged := func(statements ...string) {
		c.Servers[3].MustExec(t, slices.Concat([]string{"SET SESSION sql_log_bin=0"}, statements, []string{"SET SESSION sql_log_bin=1"})...)
	}
	rows := members.Copy{List: members.Ranked[members.List]{Rank: members.Rank{Version: 1}, Value: foreign}}
	unlogged(append(table.Create(), table.Write(members.Copy{}, rows)...)...)
	refused("the server list of another cluster", add(3)...)
	unlogged("DROP TABLE " + table.String())

	require.Contains(t, succeeds(add(3)...), "s4 was added; servers: 4, votes: 4")
	require.Contains(t, succeeds(add(3)...), "s4 is a member already")
	c.Servers[4].MustExec(t, "STOP SLAVE SQL_THREAD")
	require.Contains(t, succeeds(add(4)...), "s5 was added; servers: 5, votes: 5")
	require.Equal(t, "ON", c.Servers[4].MustQuery(t,
		"SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'Slave_running'"), "s5 was rejoined")
	succeeds("remove", "s2")
	succeeds("remove", "s3")
	for _, m := range []running{a, b, p} {
		until(t, m, 10*time.Second, "follows, and says how its file differs", func(v monitor.View) bool {
			return hasVoters("s1", "s4", "s5")(v) && offers("s1")(v) && len(v.Faults) == 0 &&
				strings.Contains(strings.Join(v.Notes, "\n"), "it lacks s4, it lacks s5, s2 is no member, s3 is no member")
		})
	}
	require.False(suite.Safety(t), moved(), "another primary was offered")
	until(t, a, 10*time.Second, "a is still the primary monitor", settled)
	require.True(suite.Safety(t), alone(t, c.Servers[1]), "a removed server must not acknowledge commits")
	require.Contains(t, succeeds("list"), fmt.Sprintf("[[cluster.test.server]]\nname = \"s5\"\naddress = %q\n", c.Servers[4].Addr()))

	// The locks of s2 and s3 are free, and are a majority of the old file, whose s1 this monitor cannot reach.
	late := old("late")
	late.Servers[0].Address = testdb.FreeAddr(t)
	l := start(t, late)
	until(t, l, 10*time.Second, "learns the list", func(v monitor.View) bool {
		require.Equal(suite.Safety(t), election.Secondary, v.Monitor.Role)
		return hasVoters("s1", "s4", "s5")(v)
	})
	l.stop()

	routerFollows(t, old("router"), "s1", "s4", "s5")

	require.NoError(t, c.Servers[4].Stop(t.Context()))
	until(t, a, 10*time.Second, "s5 is down", func(v monitor.View) bool { return v.Servers[2].Evidence != "answered" })
	refused("too few replicas would acknowledge", "remove", "s4")
	require.Contains(t, succeeds("remove", "s5"), "s5 was removed; servers: 2")
}

// routerFollows requires that a router which reads the locks itself finds the servers, and the first as the primary.
func routerFollows(t *testing.T, cfg monitor.Config, names ...string) {
	t.Helper()
	from := routing.LocksConfig{User: testdb.MonitorUser, Password: testdb.MonitorPassword, TrustedUsers: []string{testdb.MonitorUser},
		Interval: cfg.Interval, Timeout: cfg.Timeout}
	for _, s := range cfg.Servers {
		from.Servers = append(from.Servers, routing.LockServer{Name: s.Name, Address: s.Address})
	}
	source, err := routing.FromLocks(from)
	require.NoError(t, err)
	ctx, found := context.WithTimeout(t.Context(), time.Minute)
	defer found()
	source.Watch(ctx, func(v routing.View) {
		if v.Primary == names[0] && slices.EqualFunc(v.Servers, names, func(s routing.Server, name string) bool { return s.Name == name }) {
			found()
		}
	})
	require.ErrorIs(t, ctx.Err(), context.Canceled)
}

// watchPrimary returns a function that reports whether a monitor has since offered another server than s1.
// For gaps in its role or its offer, see TestListChangeLeavesNoGap in the simulation.
func watchPrimary(t *testing.T, m running) func() bool {
	t.Helper()
	moved := make(chan struct{}, 1)
	go m.Watch(t.Context(), func(v monitor.View) {
		if otherThan("s1")(v) && len(moved) == 0 {
			moved <- struct{}{}
		}
	})
	return func() bool { return len(moved) > 0 }
}

// TestServerListInFiles adds a server by reloading one monitor after the other.
//
// Unprepared: Lockstep's tables must not exist yet.
func TestServerListInFiles(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 4, testdb.ClusterOptions{Server: testdb.Options{Operate: true}})
	file := func(n int, name string) monitor.Config { return configOf(c, operating, slower, firstServers(n, name)) }
	a := patient(t, file(3, "a"))
	b, moved := start(t, file(3, "b")), watchPrimary(t, a)
	require.NoError(t, a.Reconfigure(file(4, "a")))
	until(t, a, 10*time.Second, "reports b", func(v monitor.View) bool {
		return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return strings.Contains(f.Text, "the monitor b has other servers") })
	})
	switchover := monitor.Command{Action: monitor.ActSwitchover, Server: "s4", DryRun: true}
	_, err := a.Command(t.Context(), switchover)
	require.ErrorContains(t, err, "the monitor b has another server list and does not know it")

	require.NoError(t, b.Reconfigure(file(4, "b")))
	for _, m := range []running{b, a} {
		until(t, m, 10*time.Second, "agrees", func(v monitor.View) bool { return hasVoters("s1", "s2", "s3", "s4")(v) && len(v.Faults) == 0 })
	}
	accepted(t, a, switchover)
	require.False(suite.Safety(t), moved(), "another primary was offered")
	until(t, a, 10*time.Second, "a is still the primary monitor", settled)
	require.Equal(t, "0", c.Primary().MustQuery(t, "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME='members' AND TABLE_SCHEMA='lockstep'"))
}
