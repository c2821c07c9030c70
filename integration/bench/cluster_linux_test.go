package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// The account user may use the schema app, and admin may do everything. Both have the same password.
const user, admin, password = "bench", "admin", "bench-secret"

// cluster is servers s1, s2, ... with their data on disk, where flushes cost what they do in production.
type cluster struct {
	*testdb.Cluster
	tree binaries.Tree
	// dir has the secrets, and a directory of drop-ins for each server.
	dir string
	// prepare sets writePort and config, and serve sets daemon.
	writePort int
	config    string
	daemon    *binaries.Daemon
}

// served starts a cluster as users have it after the quick start. The arguments are further options of the servers.
func served(b *testing.B, n int, args ...string) *cluster {
	c := replicating(b, n, args...)
	c.prepare(b)
	c.serve(b, c.config)
	return c
}

// replicating starts servers that replicate asynchronously from s1.
func replicating(b *testing.B, n int, args ...string) *cluster {
	c := &cluster{tree: binaries.Current(b), dir: b.TempDir()}
	c.Cluster = testdb.NewCluster(b, n, c.options(b, args...))
	c.Primary().MustExec(b, append([]string{"SET GLOBAL read_only = 0"}, createAdmin...)...)
	require.NoError(b, c.WaitSync(b.Context()))
	c.savePassword(b)
	return c
}

var createAdmin = []string{
	"CREATE USER " + admin + " IDENTIFIED BY '" + password + "'", "GRANT ALL ON *.* TO " + admin + " WITH GRANT OPTION",
}

func (c *cluster) options(b *testing.B, args ...string) testdb.ClusterOptions {
	return testdb.ClusterOptions{
		Dir: b.TempDir(),
		Server: testdb.Options{
			Backend:  testdb.BackendProcess,
			Accounts: []testdb.Account{{User: user, Password: password, Grants: []string{"ALL ON app.*"}}},
			// With --read-only, prepare asks for no restart.
			ExtraArgs: slices.Concat([]string{"--read-only", "--innodb-buffer-pool-size=128M", "--innodb-log-buffer-size=16M",
				"--loose-innodb-log-file-size=96M", "--loose-innodb-redo-log-capacity=100M", "--relay-log-recovery=OFF"}, args),
		},
		Each: func(_ int, o *testdb.Options) {
			o.IncludeDir = filepath.Join(c.dir, o.Name)
			require.NoError(b, os.Mkdir(o.IncludeDir, 0o700))
		},
	}
}

func (c *cluster) savePassword(b *testing.B) {
	require.NoError(b, os.WriteFile(filepath.Join(c.dir, "admin.password"), []byte(password), 0o600))
}

// asAdmin adds the administrator's account to the arguments of a command.
func (c *cluster) asAdmin(args ...string) []string {
	return append(args, "--user", admin, "--password-file", filepath.Join(c.dir, "admin.password"))
}

// prepare runs init and prepare, and installs the drop-ins.
func (c *cluster) prepare(b *testing.B) {
	var addresses []string
	for _, s := range c.Servers {
		addresses = append(addresses, s.Addr())
	}
	c.writePort = testdb.FreePort(b)
	c.config = strings.NewReplacer(`:4006"`, fmt.Sprintf(`:%d"`, c.writePort), `:4008"`, fmt.Sprintf(`:%d"`, testdb.FreePort(b))).
		Replace(c.ctl(b, c.asAdmin("init", "--timeout", "1m", "--from", strings.Join(addresses, ","), "--secrets", c.dir)...))
	file := filepath.Join(c.dir, "lockstep.toml")
	require.NoError(b, os.WriteFile(file, []byte(c.config), 0o600))
	c.ctl(b, c.asAdmin("prepare", "--timeout", "1m", "--apply", "--config", file, "--drop-ins", c.dir)...)
	for _, s := range c.Servers {
		require.NoError(b, os.Rename(filepath.Join(c.dir, "lockstep-"+s.Name()+".cnf"), filepath.Join(c.dir, s.Name(), "lockstep.cnf")))
	}
}

// serve starts a daemon, and waits until the cluster is ready.
func (c *cluster) serve(b *testing.B, config string) {
	c.daemon = c.tree.Start(b, config)
	proxy{name: "lockstepd", port: c.writePort}.await(b)
	c.awaitReady(b)
}

func (c *cluster) awaitReady(b *testing.B) { c.ctl(b, "wait", "ready", "--wait-timeout", "5m") }

// ctl runs a command that must succeed, against the daemon if there is one, and returns its output.
func (c *cluster) ctl(b *testing.B, args ...string) string {
	if c.daemon != nil {
		args = append([]string{"--server", c.daemon.URL}, args...)
	}
	r := binaries.Run(b, c.tree.Ctl(), args...)
	require.Zero(b, r.Code, "%s%s", r.Stdout, r.Stderr)
	return r.Stdout
}

// fill creates the schema big with the tables t1, t2, ... on one server, outside its binary log. A row has 200 bytes and a secondary index.
func fill(b *testing.B, s *testdb.Server, tables, rows int) {
	statements := []string{
		"SET sql_log_bin = 0 /*!80000 , cte_max_recursion_depth = 10000000 */ /*M! , max_recursive_iterations = 10000000 */",
		"CREATE DATABASE big",
	}
	for t := 1; t <= tables; t++ {
		statements = append(statements,
			fmt.Sprintf("CREATE TABLE big.t%d (id INT PRIMARY KEY, k INT, c CHAR(128), pad CHAR(64), KEY (k))", t))
		if rows > 0 {
			statements = append(statements, fmt.Sprintf(`INSERT INTO big.t%[1]d
				WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < %[2]d)
				SELECT n, CRC32(n) %% %[2]d, REPEAT(SHA2(n, 256), 2), SHA2(-n, 256) FROM s`, t, rows))
		}
	}
	require.NoError(b, s.Exec(b.Context(), append(statements, "SET sql_log_bin = 1")...))
}
