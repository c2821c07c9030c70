package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// configFile writes a configuration for the daemon at a URL, with one cluster of one server.
func configFile(t *testing.T, url, cluster, address string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, `[http]
listen = %q
[cluster.%s]
user = "watcher"
password = "secret"
state_schema = "ha"
server = [{name = "s1", address = %q}]
`, strings.TrimPrefix(url, "http://"), cluster, address), 0o600))
	return path
}

func TestConfigChoosesDaemonAndCluster(t *testing.T) {
	file := configFile(t, daemon(t, depot(t), shop(t)), "shop", "10.1.0.2:3306")
	require.Equal(t, result{stdout: "10.1.0.1:3306\n"}, ctl(t, "primary", "--config", file))
	require.NotContains(t, ctl(t, "list", "clusters", "--config", file).stdout, "depot")
	require.Equal(t, exitRefused, ctl(t, "primary", "--config", file, "--cluster", "depot").code)

	s := newStub(t, http.StatusOK, monitor.Reply{})
	require.Equal(t, exitOK, ctl(t, "pause", "--config", configFile(t, s.url, "shop", "10.1.0.2:3306")).code)
	require.Equal(t, []monitor.Command{{Action: monitor.ActPause}}, s.sent())
}

func TestGrantsUseTheConfiguration(t *testing.T) {
	out := ctl(t, "grants", "--operate", "--config", configFile(t, "127.0.0.1:1", "main", "127.0.0.1:1")).stdout
	require.Contains(t, out, "ON `ha`.* TO 'watcher'@'%'")
}

func TestAskingTheDaemonNeedsNoSecrets(t *testing.T) {
	url := daemon(t, shop(t))
	primary := func(address, keys string) result {
		file := configFile(t, url, "shop", address)
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(text), `password = "secret"`, keys, 1)), 0o600))
		return ctl(t, "primary", "--config", file)
	}
	for _, secret := range []string{`password_file = "absent"`, `password_env = "ONLY_IN_THE_UNIT"`, `password = "${ONLY_IN_THE_UNIT}"`} {
		require.Equal(t, result{stdout: "10.1.0.1:3306\n"}, primary("10.1.0.2:3306", secret), secret)
		require.Equal(t, exitRefused, primary("staging:3306", secret).code, secret)
	}
	unidentified := primary("10.1.0.2:3306", `cluster_id = "${ONLY_IN_THE_UNIT}"`)
	require.NotEqual(t, exitOK, unidentified.code)
	require.Contains(t, unidentified.stderr, "cluster_id")
}
