// Helpers that start clusters.

package integration

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/discover"
	inspection "github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// prepared starts a cluster as users have it after lockstepctl init and prepare. A server that restarts reads its
// drop-in.
func prepared(t testing.TB, n int) *testdb.Cluster {
	t.Helper()
	return preparedWith(t, n, testdb.Options{})
}

// preparedMySQL is prepared for MySQL.
func preparedMySQL(t testing.TB, n int) *testdb.Cluster {
	t.Helper()
	return preparedWith(t, n, testdb.Options{Version: testdb.MySQL})
}

// preparedWith is prepared for servers with further options. The functions change the options of single servers.
func preparedWith(t testing.TB, n int, options testdb.Options, each ...func(i int, o *testdb.Options)) *testdb.Cluster {
	t.Helper()
	return preparedAs(t, n, prepare.Options{}, options, each...)
}

// preparedAs is preparedWith for other flags of prepare.
func preparedAs(t testing.TB, n int, flags prepare.Options, options testdb.Options, each ...func(int, *testdb.Options)) *testdb.Cluster {
	t.Helper()
	t.Log("starting a prepared cluster")
	const admin, password = "preparer", "preparer-secret"
	if options.Version == testdb.MySQL {
		options.ExtraArgs = slices.Concat(smallPerformanceSchema, options.ExtraArgs)
	}
	options.ExtraArgs = slices.Concat(options.ExtraArgs, []string{"--read-only"}) // saves the restart that prepare asks for
	includes := map[string]string{}
	for i := range n {
		includes[serverName(i)] = t.TempDir()
	}
	began := time.Now()
	c := testdb.NewCluster(t, n, testdb.ClusterOptions{Server: options, Each: func(i int, o *testdb.Options) {
		o.IncludeDir, o.ExtraArgs = includes[o.Name], slices.Clone(o.ExtraArgs)
		for _, change := range each {
			change(i, o)
		}
	}})
	started := time.Now()
	c.Primary().MustExec(t, "SET GLOBAL read_only=0", "CREATE USER "+admin+" IDENTIFIED BY '"+password+"'",
		"GRANT ALL ON *.* TO "+admin+" WITH GRANT OPTION")
	require.NoError(t, c.WaitSync(t.Context()))

	cfg := initConfig(t, configOf(c).Servers)
	servers, err := prepare.NewCluster(cfg, prepare.Access{User: admin, Password: password, Timeout: time.Minute, Patience: time.Minute})
	require.NoError(t, err)
	facts, err := servers.Gather(t.Context())
	require.NoError(t, err)
	flags.AccountHosts = []string{"%"}
	plan, err := prepare.NewPlan(cfg, facts, flags)
	require.NoError(t, err)
	require.Empty(t, plan.Manual)
	require.NoError(t, servers.Apply(t.Context(), facts, plan, func(prepare.Step) {}))
	for _, dropIn := range plan.DropIns {
		require.NoError(t, os.WriteFile(filepath.Join(includes[dropIn.Server], "lockstep.cnf"), []byte(dropIn.Text), 0o600))
	}
	c.Primary().MustExec(t, "DROP USER "+admin)
	require.NoError(t, c.WaitSync(t.Context()))
	t.Logf("the servers started in %v and were prepared in %v", started.Sub(began).Round(time.Millisecond), time.Since(started).Round(time.Millisecond))

	written, err := wiring.Config(cfg, "test")
	require.NoError(t, err)
	return configured(t, c, written)
}

// smallPerformanceSchema turns on what MySQL has on by default, without the large tables that slow its start.
var smallPerformanceSchema = []string{"--performance-schema=ON", "--performance-schema-digests-size=0", "--performance-schema-error-size=0",
	"--performance-schema-events-statements-history-long-size=0", "--performance-schema-events-statements-history-size=0",
	"--performance-schema-events-stages-history-long-size=0", "--performance-schema-events-waits-history-long-size=0",
	"--performance-schema-events-transactions-history-long-size=0"}

// initConfigs maps the first server of each prepared cluster to the monitor.Config that configOf starts from.
var initConfigs sync.Map

// configured records the configuration that configOf starts from for a cluster.
func configured(t testing.TB, c *testdb.Cluster, cfg monitor.Config) *testdb.Cluster {
	initConfigs.Store(c.Primary(), cfg)
	t.Cleanup(func() { initConfigs.Delete(c.Primary()) })
	return c
}

// initConfig loads the file that lockstepctl init --secrets writes for these servers.
func initConfig(t testing.TB, servers []monitor.ServerConfig) config.Cluster {
	t.Helper()
	noEnvironment := func(string) (string, bool) { return "", false }
	file, err := config.Parse(filepath.Join(t.TempDir(), "lockstep.toml"), []byte(initText(t, servers)), noEnvironment)
	require.NoError(t, err)
	return file.Clusters[0]
}

// initText is the text of that file.
func initText(t testing.TB, servers []monitor.ServerConfig) string {
	t.Helper()
	dir := t.TempDir()
	withFile := func(user, password string) discover.Account {
		path := filepath.Join(dir, user)
		require.NoError(t, os.WriteFile(path, []byte(password), 0o600))
		return discover.Account{User: user, PasswordFile: path}
	}
	options := discover.Options{Name: "test", ID: discover.NewID(), KeyFile: filepath.Join(dir, discover.KeyFile("test")),
		Monitor: withFile(testdb.MonitorUser, testdb.MonitorPassword), Replication: withFile(testdb.ReplUser, testdb.ReplPassword)}
	_, err := discover.NewKey(options.KeyFile)
	require.NoError(t, err)
	found := discover.Cluster{Servers: make([]inspection.Server, len(servers))}
	for i, s := range servers {
		found.Servers[i].Address = s.Address
	}
	return found.Recommend(options).String()
}

// operated starts unprepared servers on which the monitor's account may operate. They
// replicate asynchronously.
func operated(t testing.TB, n int, each func(i int, o *testdb.Options)) *testdb.Cluster {
	t.Helper()
	return testdb.NewCluster(t, n, testdb.ClusterOptions{Server: testdb.Options{Operate: true}, Each: each})
}

// semiSync starts unprepared servers that replicate semi-synchronously and never fall back.
func semiSync(t testing.TB, n int) *testdb.Cluster {
	t.Helper()
	c := testdb.NewCluster(t, n, testdb.ClusterOptions{Server: testdb.Options{Operate: true, ExtraArgs: testdb.SemiSyncArgs()}})
	require.NoError(t, c.EnableSemiSync(t.Context()))
	return c
}

// needMySQL skips a test where there is no MySQL server; in CI that is a failure.
func needMySQL(t testing.TB) {
	t.Helper()
	testdb.NeedVersion(t, testdb.MySQL)
}

// mysqlCluster starts unprepared MySQL servers that replicate semi-synchronously.
func mysqlCluster(t testing.TB, n int) *testdb.Cluster {
	t.Helper()
	return mysqlClusterWith(t, n)
}

// cloneable starts MySQL servers with the clone plugin.
func cloneable(t testing.TB, n int, args ...string) *testdb.Cluster {
	t.Helper()
	needMySQL(t)
	c := testdb.NewCluster(t, n, testdb.ClusterOptions{Server: testdb.Options{Version: testdb.MySQL, Operate: true,
		Accounts:  []testdb.Account{{User: backupUser, Password: backupPassword, Grants: []string{"BACKUP_ADMIN ON *.*"}}},
		ExtraArgs: append(args, "--performance-schema=ON", "--plugin-load-add=mysql_clone.so")}})
	for _, s := range c.Servers {
		s.MustExec(t, "SET SESSION sql_log_bin=0", "SET GLOBAL super_read_only=0",
			"GRANT CLONE_ADMIN, PERSIST_RO_VARIABLES_ADMIN ON *.* TO monitor",
			"GRANT SELECT ON performance_schema.* TO monitor", "SET SESSION sql_log_bin=1")
		if s != c.Primary() {
			s.MustExec(t, "SET GLOBAL super_read_only=1")
		}
	}
	return c
}

// onBothFlavors runs a slow test on semi-sync clusters of three servers with the table app.t.
func onBothFlavors(t *testing.T, test func(t *testing.T, c *testdb.Cluster)) {
	suite.Extended(t)
	t.Parallel()
	for name, cluster := range map[string]func(*testing.T) *testdb.Cluster{
		"MariaDB": func(t *testing.T) *testdb.Cluster { return prepared(t, 3) },
		"MySQL":   func(t *testing.T) *testdb.Cluster { return preparedMySQL(t, 3) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster(t)
			c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT)", "INSERT INTO app.t VALUES (1,1)")
			require.NoError(t, c.WaitSync(t.Context()))
			test(t, c)
		})
	}
}

// clusterCase is a subtest that leaves the roles of the servers as it has found them.
type clusterCase struct {
	name string
	run  func(*testing.T, *testdb.Cluster)
}

// inTurn runs subtests one after another on one cluster. Each begins without the connections and locks of the last.
func inTurn(t *testing.T, c *testdb.Cluster, cases ...clusterCase) {
	t.Helper()
	for _, x := range cases {
		if !t.Run(x.name, func(t *testing.T) { x.run(t, c) }) {
			return
		}
		for _, s := range c.Servers {
			var ids []uint64
			require.NoError(t, s.Root().SelectContext(t.Context(), &ids,
				"SELECT ID FROM information_schema.PROCESSLIST WHERE USER IN (?, ?)", testdb.AppUser, testdb.MonitorUser))
			for _, id := range ids {
				_ = s.Exec(t.Context(), fmt.Sprint("KILL ", id)) // it may have ended
			}
		}
		noLocks(t, time.Second, c.Servers...)
	}
}

// supervised starts a server again whenever it has ended.
func supervised(t testing.TB, s *testdb.Server) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			if !s.Running() {
				if err := s.Restart(ctx); err != nil && ctx.Err() == nil {
					panic(err) // the test would hang
				}
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	t.Cleanup(func() { cancel(); wg.Wait() })
}

func serverName(i int) string { return fmt.Sprintf("s%d", i+1) }

// byName returns a server of a cluster.
func byName(t testing.TB, c *testdb.Cluster, name string) *testdb.Server {
	t.Helper()
	for i, s := range c.Servers {
		if serverName(i) == name {
			return s
		}
	}
	t.Fatalf("no server %s", name)
	return nil
}

// splitAddr splits host:port.
func splitAddr(t testing.TB, addr string) (host, port string) {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	require.NoError(t, err)
	return host, port
}

func account(user string, grants ...string) testdb.Account {
	return testdb.Account{User: user, Password: user + "-secret", Grants: grants}
}

// printedGrants returns the statements of lockstepctl grants, with a password.
func printedGrants(t testing.TB, account, password string, args ...string) []string {
	t.Helper()
	args = append([]string{"grants", "--account", "'" + account + "'@'%'"}, args...)
	r := binaries.Run(t, binaries.Current(t).Ctl(), args...)
	require.Zero(t, r.Code, r.Stderr)
	var statements []string
	for line := range strings.Lines(r.Stdout) {
		if line = strings.TrimSuffix(strings.TrimSpace(line), ";"); line != "" && !strings.HasPrefix(line, "--") {
			statements = append(statements, strings.ReplaceAll(line, "'...'", "'"+password+"'"))
		}
	}
	require.NotEmpty(t, statements)
	return statements
}
