package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// install runs init and prepare of one version, and returns the configuration with the timing of the tests and no ports.
func install(t *testing.T, tree binaries.Tree) (c *testdb.Cluster, config string) {
	t.Helper()
	return installOf(t, 3, tree)
}

// installOf is install for n servers.
func installOf(t *testing.T, n int, tree binaries.Tree, prepareFlags ...string) (c *testdb.Cluster, config string) {
	t.Helper()
	c = testdb.NewCluster(t, n, testdb.ClusterOptions{Server: testdb.Options{ExtraArgs: testdb.SemiSyncArgs()}})
	c.Primary().MustExec(t, "CREATE USER admin IDENTIFIED BY 'compat-secret'", "GRANT ALL ON *.* TO admin WITH GRANT OPTION")
	require.NoError(t, c.WaitSync(t.Context()))
	dir := t.TempDir()
	secret, file := filepath.Join(dir, "admin.password"), filepath.Join(dir, "lockstep.toml")
	require.NoError(t, os.WriteFile(secret, []byte("compat-secret"), 0o600))
	ctl := func(args ...string) string {
		return output(t, tree.Ctl(), append(args, "--timeout", "1m", "--user", "admin", "--password-file", secret)...)
	}
	config = ctl("init", "--from", c.Primary().Addr(), "--secrets", dir)
	config = regexp.MustCompile(`(?m)^(\w+_listen|interval|timeout) *=.*$`).ReplaceAllString(config, "")
	config = regexp.MustCompile(`(?m)^\[cluster\.main\]$`).ReplaceAllString(config, "$0\ninterval = '400ms'\ntimeout = '3s'")
	require.NoError(t, os.WriteFile(file, []byte(config), 0o600))
	ctl(append([]string{"prepare", "--apply", "--config", file, "--drop-ins", dir}, prepareFlags...)...)
	return c, config
}

// TestInstalledCluster lets one version install a cluster and fail over. The other then starts with only what is stored:
// the identity and key, the stamps, the epoch, the intent, the terms of a pause, and lockstepctl.toml.
func TestInstalledCluster(t *testing.T) { storedSince(t, "0.4.0", inheritCluster) }

func inheritCluster(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := install(t, order[0])
		require.Contains(t, config, "cluster_key")
		home := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(home, "lockstep"), 0o700))
		ctl := func(tree binaries.Tree, d *binaries.Daemon, args ...string) {
			t.Helper()
			require.NoError(t, os.WriteFile(filepath.Join(home, "lockstep", "lockstepctl.toml"),
				fmt.Appendf(nil, "servers = [%q]\n", d.URL), 0o600))
			output(t, "env", append([]string{"XDG_CONFIG_HOME=" + home, tree.Ctl(), "--timeout", "1m"}, args...)...)
		}

		first := order[0].Start(t, config)
		ctl(order[0], first, "wait", "ready")
		require.NoError(t, c.Primary().Kill())
		before := await(t, first, "the failover ends", func(v monitor.View) bool {
			return leads(v) && v.Primary.Name != "s1" && v.Operations.Running == nil
		})
		ctl(order[0], first, "call", "pause", "--for", "1h", "--reason", "upgrade")
		awaitValue(t, c.Servers[1], "SELECT COUNT(*) FROM lockstep.state WHERE name IN ('epoch', 'events', 'stamp')", "3")
		first.Stop()

		second := order[1].Start(t, config)
		after := await(t, second, "the other version leads", leads)
		require.Equal(suite.Safety(t), before.Primary, after.Primary)
		require.NotNil(t, after.Operations.Pause)
		require.Equal(t, "upgrade", after.Operations.Pause.Reason)
		ctl(order[1], second, "call", "resume")
		require.NoError(t, c.Primary().Restart(t.Context(), "--read-only"))
		ctl(order[1], second, "wait", "replica", "s1")
		ctl(order[1], second, "call", "switchover", "s1", "--yes")
	})
}
