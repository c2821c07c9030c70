package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// newCluster starts three servers. The monitor's account has only the grants that the release prints.
func newCluster(t *testing.T, released binaries.Tree, grantFlags ...string) (c *testdb.Cluster, config string) {
	t.Helper()
	return newClusterOf(t, 3, "", released, grantFlags...)
}

// newClusterOf starts n servers, of which the configuration lists the first three. An empty version is the default one.
//
// Unprepared: the grants must be those of the release.
func newClusterOf(t *testing.T, n int, version string, released binaries.Tree, grantFlags ...string) (c *testdb.Cluster, config string) {
	t.Helper()
	c = testdb.NewCluster(t, n, testdb.ClusterOptions{Server: testdb.Options{Version: version, ExtraArgs: testdb.SemiSyncArgs(version)}})
	require.NoError(t, c.EnableSemiSync(t.Context()))
	grants := output(t, released.Ctl(), append([]string{"grants", "--operate", "--for", c.Primary().MustQuery(t, "SELECT VERSION()")}, grantFlags...)...)
	c.Primary().MustExec(t, captures(`(?m)^([A-Z].*);$`, strings.ReplaceAll(grants, "'...'", "'compat-secret'"))...)
	c.Primary().MustExec(t, testdb.WriterTable(""))
	require.NoError(t, c.WaitSync(t.Context()))
	config = fmt.Sprintf(`[cluster.main]
user = "lockstep"
password = "compat-secret"
replication_user = %q
replication_password = %q
interval = "400ms"
timeout = "3s"
auto_failover = true
auto_rejoin = true
`, testdb.ReplUser, testdb.ReplPassword)
	for _, s := range c.Servers[:3] {
		config += fmt.Sprintf("[[cluster.main.server]]\nname = %q\naddress = %q\n", s.Name(), s.Addr())
	}
	return c, config
}

// with adds keys to the cluster of a configuration.
func with(config string, keys ...string) string {
	return strings.Replace(config, "\n", "\n"+strings.Join(keys, "\n")+"\n", 1)
}

func view(t testing.TB, d *binaries.Daemon) (v monitor.View, err error) {
	body, err := d.Get(t.Context(), "/v1/clusters/main")
	if err == nil {
		err = json.Unmarshal(body, &v)
	}
	return v, err
}

func await(t testing.TB, d *binaries.Daemon, what string, ok func(monitor.View) bool) monitor.View {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		v, err := view(t, d)
		if err == nil && v.Tick > 0 && ok(v) {
			return v
		}
		require.True(t, time.Now().Before(deadline), "timed out: %s: %v\n%+v", what, err, v)
	}
}

// awaitValue waits until a query returns the wanted value.
func awaitValue(t testing.TB, s *testdb.Server, query, want string) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool {
		require.Equal(t, want, s.MustQuery(t, query))
		return true
	}, 2*time.Minute, 50*time.Millisecond, "%s: %s", s.Name(), query)
}

func leads(v monitor.View) bool { return v.Monitor.Role == election.Primary && v.Primary != nil }

func follows(primary string) func(monitor.View) bool {
	return func(v monitor.View) bool { return !v.Monitor.Primary && v.Primary != nil && v.Primary.Name == primary }
}

// TestRunningDaemon compares the routes, the hook input, and the JSON and exit codes of lockstepctl.
func TestRunningDaemon(t *testing.T) { withLatest(t, compareRunningDaemon) }

func compareRunningDaemon(t *testing.T, p pair) {
	_, config := newCluster(t, p.released)
	observe := func(tree binaries.Tree) surface {
		dir := t.TempDir()
		d := tree.Start(t, config+fmt.Sprintf(`[[hook]]
name = "record"
events = ["primary_found"]
command = ["/bin/sh", "-c", 'cd "$0" && cat >1 && env >2 && mv 1 stdin && mv 2 env', %q]
`, dir))
		defer d.Stop()
		await(t, d, "it leads and has run the hook", func(v monitor.View) bool {
			_, err := os.Stat(filepath.Join(dir, "env"))
			return err == nil && leads(v)
		})
		s := surface{}
		s.addJSON(t, "hook", readFile(t, dir, "stdin"))
		for _, name := range captures(`(?m)^(LOCKSTEP_\w+)=`, readFile(t, dir, "env")) {
			s.add("hook", name)
		}
		require.Contains(t, s, "hook LOCKSTEP_PRIMARY_ADDRESS")
		document, err := d.Get(t.Context(), "/v1/openapi.json")
		require.NoError(t, err)
		s.addRoutes(t, document)
		ctl := func(command string) binaries.Result {
			r := binaries.Run(t, tree.Ctl(), append(strings.Fields(command), "-o", "json", "--server", d.URL, "--timeout", "1m")...)
			s.add(command, "exits with", strconv.Itoa(r.Code))
			return r
		}
		require.Zero(t, ctl("wait healthy").Code)
		for _, command := range []string{"list servers", "list clusters", "show monitor", "show server s2", "primary",
			"status", "explain", "topology", "timing", "list monitors", "call switchover s2 --dry-run"} {
			s.addJSON(t, command, ctl(command).Stdout)
		}
		for _, command := range []string{"list --nonsense", "show server s9", "call switchover s1 --yes"} {
			require.NotZero(t, ctl(command).Code, command)
		}
		return s
	}
	requireKept(t, observe(p.released), observe(p.current), "GET /v1/clusters/{name} 200 $.servers[].replication[].gtid_io_pos string")
}

// hasState holds if s1 is preferred, and its maintenance, the pause and the block after a failover are all set or all cleared.
func hasState(set bool) func(monitor.View) bool {
	return func(v monitor.View) bool {
		return v.Servers[0].Promotion == "prefer" && (v.Operations.Paused != "") == set && (v.Operations.Blocked != "") == set &&
			slices.Contains(v.Servers[0].State, topology.LabelMaintenance) == set
	}
}

// TestSharedCluster runs both versions side by side, as in a rolling upgrade or downgrade.
// Each daemon gets its commands from the lockstepctl of the other version.
func TestSharedCluster(t *testing.T) { withLatest(t, shareCluster) }

func shareCluster(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := newCluster(t, p.released)
		ctl := func(tree binaries.Tree, d *binaries.Daemon, args ...string) {
			t.Helper()
			output(t, tree.Ctl(), append(args, "--server", d.URL, "--timeout", "1m")...)
		}
		first := order[0].Start(t, with(config, `monitor_name = "first"`))
		await(t, first, "the first daemon leads", leads)
		second := order[1].Start(t, with(config, `monitor_name = "second"`))
		await(suite.Safety(t), second, "the second daemon follows", follows("s1"))
		await(t, first, "it lists the second daemon", listsPeer("second", false))
		await(t, second, "it lists the first daemon", listsPeer("first", true))
		w := testdb.StartWriter(t.Context(), func() (string, bool) {
			if v, err := view(t, second); err == nil && v.Primary != nil {
				return v.Primary.Address, true
			}
			time.Sleep(50 * time.Millisecond)
			return "", false
		}, testdb.WriterOptions{Every: 20 * time.Millisecond})
		defer w.Stop()
		require.NoError(t, w.WaitAcked(t.Context(), 10))

		require.NoError(t, c.Primary().Kill())
		v := await(t, first, "the failover ends", func(v monitor.View) bool {
			return leads(v) && v.Primary.Name != "s1" && v.Operations.Running == nil
		})
		await(suite.Safety(t), second, "the second daemon follows the failover", follows(v.Primary.Name))
		require.NoError(t, c.Primary().Restart(t.Context(), "--read-only"))
		ctl(order[1], first, "wait", "replica", "s1")
		ctl(order[1], first, "promotion", "set", "s1", "prefer")
		ctl(order[1], first, "maintenance", "set", "s1")
		ctl(order[1], first, "call", "pause")
		await(t, second, "the second daemon reads the state table", hasState(true))

		first.Stop()
		require.True(t, hasState(true)(await(t, second, "the second daemon takes over", leads)), "the state was lost")
		first = order[0].Start(t, with(config, `monitor_name = "first"`))
		await(t, first, "the restarted daemon reads the state table", hasState(true))
		ctl(order[0], second, "maintenance", "clear", "s1")
		ctl(order[0], second, "call", "resume")
		ctl(order[0], second, "call", "ack")
		await(t, first, "it reads the rows that the other version changed", hasState(false))
		ctl(order[0], second, "call", "switchover", "s1", "--yes")
		await(suite.Safety(t), first, "it follows the switchover", follows("s1"))
		require.NoError(t, w.WaitAcked(t.Context(), 10))
		w.Stop()
		lost, _, _, err := w.Check(t.Context(), c.Primary())
		require.NoError(suite.Safety(t), err)
		require.Empty(suite.Safety(t), lost)
		requireSameHistory(t, order, [2]*binaries.Daemon{first, second})
	})
}
