package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestRealProxySQL increments counters through ProxySQL, set up as the manual says.
func TestRealProxySQL(t *testing.T) {
	suite.Extended(t)
	if os.Getenv(proxySQLEnv) == "" {
		t.Skip("SKIPPED: " + proxySQLEnv + " does not name the program proxysql")
	}
	t.Run("planned work", proxiedPlannedWork)
	t.Run("defaults", proxiedDefaults)
	t.Run("unsafe settings", proxiedUnsafeSettings)
	t.Run("crash", func(t *testing.T) {
		x := newProxied(t, 2)
		x.withholdReplies(t)
		require.NoError(t, x.Servers[0].Kill())
		x.links[0].set(linkReset)
		x.survives(t, "s1")
	})
	t.Run("partition", func(t *testing.T) {
		x := newProxied(t, 1)
		x.ctl(t, "switchover", "s2") // from now on the replicas use the links too
		x.ctl(t, "wait", "ready", "--wait-timeout=2m")
		x.load.goesOn(t)
		x.links[1].set(linkDrop)
		x.survives(t, "s2")
	})
	t.Run("full disk", func(t *testing.T) {
		dir := smallDisk(t, "400m")
		x := newProxied(t, 2, func(i int, o *testdb.Options) {
			if i == 0 {
				o.Dir = filepath.Join(dir, "s1")
			}
		})
		filler, err := os.Create(filepath.Join(dir, "filler"))
		require.NoError(t, err)
		defer func() { _ = filler.Close() }()
		for block := make([]byte, 1<<20); err == nil; {
			_, err = filler.Write(block)
		}
		require.ErrorIs(t, err, syscall.ENOSPC)
		x.survives(t, "s1")
	})
}

func proxiedPlannedWork(t *testing.T) {
	x := newProxied(t, 2)
	for _, command := range []string{"switchover s2", "maintenance set s3", "maintenance clear s3"} {
		x.ctl(t, strings.Fields(command)...)
		x.load.goesOn(t)
	}
	for i, p := range x.proxies {
		before := x.view(t, i).Tick
		require.NoError(t, x.daemons[i].Process.Signal(syscall.SIGUSR2))
		suite.Eventually(t, func(t testing.TB) bool { return x.view(t, i).Tick < before }, time.Minute, 100*time.Millisecond)
		x.load.goesOn(t)

		x.daemons[i].Stop()
		require.Zero(suite.Safety(t), p.count(t, "1"), "a stopped daemon cannot follow a failover")
		x.startDaemon(t, i)
		x.load.goesOn(t)

		require.NoError(t, x.daemons[i].Process.Kill())
		x.daemons[i].Stop()
		x.startDaemon(t, i)
		x.load.goesOn(t)
	}
	require.Empty(t, x.load.verify(t, x.Servers[1]))
}

// proxiedDefaults has two daemons correct one ProxySQL, on which an operator is at work.
func proxiedDefaults(t *testing.T) {
	x := newProxied(t, 1)
	x.load.stop()
	p := x.proxies[0]
	value := func(t testing.TB, table, name string) (v string) {
		query := fmt.Sprintf("SELECT variable_value FROM %s WHERE variable_name='mysql-%s'", table, name)
		require.NoError(t, p.admin.QueryRowContext(t.Context(), query).Scan(&v))
		return v
	}
	corrected := func(t testing.TB) bool {
		tables := []string{"runtime_global_variables", "global_variables", "disk.global_variables"}
		return !slices.ContainsFunc(tables, func(table string) bool {
			return value(t, table, "query_retries_on_failure") != "0" ||
				value(t, table, "kill_backend_connection_when_disconnect") != strconv.FormatBool(x.Primary().MySQL())
		})
	}
	leftAlone := func(reason string) {
		suite.Eventually(t, func(t testing.TB) bool {
			fault, _ := faultOf(x.view(t, 0), "proxysql_unsafe", "")
			return contains(fault.Text, reason)
		}, time.Minute, 200*time.Millisecond, reason)
		require.Equal(t, "1", value(t, "runtime_global_variables", "query_retries_on_failure"))
	}
	suite.Eventually(t, corrected, time.Minute, 200*time.Millisecond)

	for _, d := range x.daemons {
		d.Stop()
	}
	// ProxySQL respells the switch, which is no pending change.
	p.run(t, `SET mysql-query_retries_on_failure=1; SET mysql-kill_backend_connection_when_disconnect='true'; SAVE MYSQL VARIABLES TO DISK;
		SET mysql-commands_stats=0; LOAD MYSQL VARIABLES TO RUNTIME; SET mysql-max_connections=77`)
	for i := range x.daemons {
		x.startDaemon(t, i)
	}
	leftAlone("pending change of mysql-max_connections")
	require.NotEqual(t, "77", value(t, "runtime_global_variables", "max_connections"))

	_, port := splitAddr(t, p.adminAddr)
	p.run(t, fmt.Sprintf(`SET admin-cluster_mysql_servers_diffs_before_sync=0; LOAD ADMIN VARIABLES TO RUNTIME;
		INSERT INTO proxysql_servers (hostname, port) VALUES ('127.0.0.1', %s); LOAD PROXYSQL SERVERS TO RUNTIME;
		LOAD MYSQL VARIABLES TO RUNTIME`, port))
	leftAlone("ProxySQL Cluster synchronizes")

	p.run(t, "SET admin-cluster_mysql_variables_diffs_before_sync=0; LOAD ADMIN VARIABLES TO RUNTIME")
	suite.Eventually(t, corrected, time.Minute, 200*time.Millisecond)
	require.NotEqual(t, "77", value(t, "disk.global_variables", "max_connections"), "an unsaved change stays unsaved")
}

// proxiedUnsafeSettings follows the remedy of the fault.
func proxiedUnsafeSettings(t *testing.T) {
	const code = "proxysql_unsafe"
	x := newProxied(t, 1)
	x.load.stop()
	x.proxies[0].run(t, `INSERT INTO mysql_query_rules (rule_id, active, match_digest, retries, timeout) VALUES (7, 1, '^UPDATE', 2, 500);
		LOAD MYSQL QUERY RULES TO RUNTIME; SET mysql-query_retries_on_failure=2; SET mysql-default_query_timeout=30000;
		LOAD MYSQL VARIABLES TO RUNTIME`)
	var fault monitor.FaultView
	suite.Eventually(t, func(t testing.TB) bool {
		fault, _ = faultOf(x.view(t, 0), code, "")
		return contains(fault.Text, "mysql-query_retries_on_failure=2", "retries in query rule 7")
	}, time.Minute, 200*time.Millisecond)
	require.Equal(t, !x.Primary().MySQL(), contains(fault.Text, "query_timeout=30000", "timeout in query rule 7"))
	explained := binaries.Run(t, binaries.Current(t).Ctl(), "explain", "--server", x.daemons[0].URL).Stdout
	t.Log(explained)
	require.Contains(t, explained, "mysql-query_retries_on_failure=0")

	_, statements, _ := strings.Cut(fault.Remedy, ": ")
	x.proxies[0].run(t, statements)
	suite.Eventually(t, func(t testing.TB) bool { return !hasFault(code, "")(x.view(t, 0)) }, time.Minute, 200*time.Millisecond)
}

// proxied is three servers, each behind a link, and two daemons that drive ProxySQL under load.
type proxied struct {
	*testdb.Cluster
	links   []*link
	proxies []*proxySQL
	configs [2]string
	daemons [2]*binaries.Daemon
	load    *proxyLoad
}

// newProxied gives each daemon a ProxySQL, or both the same.
func newProxied(t *testing.T, proxies int, each ...func(int, *testdb.Options)) *proxied {
	t.Helper()
	x := &proxied{Cluster: preparedWith(t, 3, testdb.Options{}, each...)}
	x.Primary().MustExec(t, countersTable)
	require.NoError(t, x.WaitSync(t.Context()))
	var addresses []string
	var servers strings.Builder
	for i, s := range x.Servers {
		x.links = append(x.links, newLink(t))
		addresses = append(addresses, x.links[i].to(t, s.Addr()))
		fmt.Fprintf(&servers, "[[cluster.test.server]]\nname = %q\naddress = %q\n", s.Name(), addresses[i])
	}
	for range proxies {
		p := startProxySQL(t)
		p.followManual(t, addresses)
		p.run(t, "INSERT INTO mysql_query_rules (active, match_digest, destination_hostgroup, apply) VALUES (1, '^SELECT', 20, 1);"+
			"LOAD MYSQL QUERY RULES TO RUNTIME")
		x.proxies = append(x.proxies, p)
	}
	cfg, key := configOf(x.Cluster), filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte(cfg.ClusterKey), 0o600))
	for i := range x.daemons {
		x.configs[i] = fmt.Sprintf(`[cluster.test]
monitor_name = "m%d"
cluster_id = %q
cluster_key_file = %q
user = %q
password = %q
replication_user = %q
replication_password = %q
interval = "500ms"
timeout = "4s"
auto_failover = true
auto_rejoin = true
enforce_read_only = true
enforce_writable = true
silent_primary_delay = "5s"
write_probe = "lockstep.heartbeat"
%s
[[proxysql]]
cluster = "test"
address = %q
password = "proxy-secret"
writer_hostgroup = 10
reader_hostgroup = 20
`, i+1, cfg.ClusterID, key, cfg.User, cfg.Password, testdb.ReplUser, testdb.ReplPassword, &servers, x.proxies[i%proxies].adminAddr)
		x.startDaemon(t, i)
	}
	x.ctl(t, "wait", "ready", "--wait-timeout=2m")
	for i := range x.daemons {
		suite.Eventually(t, func(t testing.TB) bool { return !hasFault("proxysql_unsafe", "")(x.view(t, i)) },
			time.Minute, 200*time.Millisecond, "the manual's statements and the daemon's corrections are safe")
	}
	x.load = startProxyLoad(t, x.proxies)
	x.load.goesOn(t)
	return x
}

func (x *proxied) startDaemon(t *testing.T, i int) {
	t.Helper()
	x.daemons[i] = binaries.Current(t).Start(t, x.configs[i])
	suite.Eventually(t, func(t testing.TB) bool { return x.view(t, i).Primary != nil }, 2*time.Minute, 100*time.Millisecond)
}

func (x *proxied) view(t testing.TB, daemon int) (v monitor.View) {
	t.Helper()
	body, err := x.daemons[daemon].Get(t.Context(), "/v1/clusters/test")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(body, &v))
	return v
}

func (x *proxied) ctl(t *testing.T, args ...string) string {
	t.Helper()
	result := binaries.Run(t, binaries.Current(t).Ctl(), append(args, "--server", x.daemons[0].URL+","+x.daemons[1].URL)...)
	require.Zero(t, result.Code, "%s\n%s%s", args, result.Stderr, result.Stdout)
	return result.Stdout
}

// withholdReplies lets a write of every client reach the replicas of s1, while its reply stays in the link.
func (x *proxied) withholdReplies(t *testing.T) {
	t.Helper()
	writing := func(want int) suite.Condition {
		return func(t testing.TB) bool {
			return strconv.Itoa(want) ==
				x.Primary().MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO app.counters%'")
		}
	}
	blocker := mustConnect(t, x.Primary(), testdb.RootUser)
	blocker.exec("LOCK TABLES app.counters READ")
	suite.Eventually(t, writing(len(x.load.writers)), time.Minute, poll)
	x.links[0].set(linkDrop)
	blocker.exec("UNLOCK TABLES")
	suite.Eventually(t, writing(0), time.Minute, poll)
}

// survives waits for the successor of a failed primary, and checks the counters there.
func (x *proxied) survives(t *testing.T, failed string) {
	t.Helper()
	var v monitor.View
	suite.Eventually(t, func(t testing.TB) bool { v = x.view(t, 0); return otherThan(failed)(v) }, 3*time.Minute, 100*time.Millisecond)
	x.load.goesOn(t)
	_, port := splitAddr(t, v.Primary.Address)
	for _, p := range x.proxies {
		require.Zero(suite.Safety(t), p.count(t, "hostgroup_id=10 AND port<>"+port), "a deposed primary is offline")
	}
	x.load.verify(t, byName(t, x.Cluster, v.Primary.Name))
}
