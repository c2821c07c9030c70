package main

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// layout is a cluster of docs/setup/layouts.md. The primary is s1.
type layout struct {
	servers int
	// sites has a letter for each server.
	sites string
	// clusterKeys and lastKeys are added to what init writes for the cluster and for the last server.
	clusterKeys, lastKeys string
	// witness makes the last server one, and standby leaves s1 outside the cluster.
	witness, standby bool
	// arrange changes the servers before init.
	arrange func(*testing.T, *testdb.Cluster)
	// lagging are the servers that must get that label.
	lagging []string
}

var layouts = map[string]layout{
	"three in one site":       {servers: 3},
	"three in three sites":    {servers: 3, sites: "abc"},
	"two and one":             {servers: 3, sites: "aab"},
	"two and two":             {servers: 4, sites: "aabb"},
	"two, two and one":        {servers: 5, sites: "aabbc"},
	"two, two and a witness":  {servers: 5, sites: "aabbc", witness: true},
	"distant replica":         {servers: 4, sites: "aaab", clusterKeys: "same_site_only = true", lastKeys: "votes = 0"},
	"standby":                 {servers: 3, standby: true},
	"smaller third":           {servers: 3, lastKeys: "promotion = 'must_not'"},
	"replica for reports":     {servers: 4, lastKeys: "votes = 0\npromotion = 'must_not'\ndrain = true"},
	"delayed replica":         {servers: 4, arrange: delayFourth, lagging: []string{"s4"}},
	"below a delayed replica": {servers: 5, arrange: delayFourth, lagging: []string{"s4", "s5"}},
	"pair":                    {servers: 2},
	"pair and a witness":      {servers: 3, witness: true},
	"pair with semi-sync": {servers: 2, clusterKeys: "no_acknowledger = 'async'", arrange: func(t *testing.T, c *testdb.Cluster) {
		for _, s := range c.Servers {
			require.NoError(t, s.Restart(t.Context(), testdb.SemiSyncArgs()...))
		}
		require.NoError(t, c.Replicate(t.Context(), c.Servers[0], c.Servers[1]))
		require.NoError(t, c.EnableSemiSync(t.Context()))
	}},
	"master-master": {servers: 2, arrange: func(t *testing.T, c *testdb.Cluster) {
		require.NoError(t, c.Replicate(t.Context(), c.Servers[1], c.Servers[0]))
		c.Primary().MustExec(t, "SET GLOBAL read_only=0")
	}},
}

// delayFourth delays s4 by an hour, and moves any further server below it.
func delayFourth(t *testing.T, c *testdb.Cluster) {
	s4, change := c.Servers[3], "CHANGE MASTER TO MASTER_DELAY=3600"
	if s4.MySQL() {
		change = "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=3600"
	}
	s4.MustExec(t, "STOP REPLICA", change, "START REPLICA")
	require.NoError(t, s4.WaitReplicating(t.Context()))
	for _, s := range c.Servers[4:] {
		require.NoError(t, c.Replicate(t.Context(), s4, s))
	}
}

// Each layout is OK under writes, in the primary monitor and in a secondary, and raises no alert.
func TestLayoutsAreHealthy(t *testing.T) {
	promtool := testdb.Program(t, "promtool", "prometheus")
	for name, l := range layouts {
		t.Run(name, func(t *testing.T) {
			u := l.startServers(t)
			config := l.onboard(t, u)
			writer := testdb.StartWriter(t.Context(), func() (string, bool) { return u.Primary().Addr(), true },
				testdb.WriterOptions{Timeout: time.Minute, Every: 50 * time.Millisecond})
			defer writer.Stop()
			require.NoError(t, writer.WaitAcked(t.Context(), 5))

			var daemons []*binaries.Daemon
			for _, name := range []string{"m1", "m2"} {
				d := binaries.Current(t).Start(t, addKeys(t, config, clusterTable, "monitor_name = '"+name+"'"))
				r := ctl(t, "wait", "healthy", "--wait-timeout=1m", "--server", d.URL)
				require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
				daemons = append(daemons, d)
			}
			metrics := l.awaitLastingHealth(t, daemons)
			requireNoAlert(t, promtool, u, metrics)
		})
	}
}

func (l layout) startServers(t *testing.T) *unprepared {
	options := testdb.ClusterOptions{Server: testdb.Options{ExtraArgs: []string{"--performance-schema=ON"}}, NoReplication: true}
	u := &unprepared{Cluster: testdb.NewCluster(t, l.servers, options), dir: t.TempDir()}
	u.login = []string{"--timeout=1m", "--user=admin", "--password-file=" + u.file(t, "admin", "Adm1n-pw")}
	u.Primary().MustExec(t, testdb.WriterTable(""))
	for i, s := range u.Servers {
		s.MustExec(t, "SET sql_log_bin=0", "CREATE USER admin@'%' IDENTIFIED BY 'Adm1n-pw'",
			"GRANT ALL ON *.* TO admin@'%' WITH GRANT OPTION", "SET sql_log_bin=1")
		source := u.Primary()
		switch {
		case i == 0, l.witness && i == l.servers-1:
			continue
		case l.standby && i > 1:
			source = u.Servers[1]
		}
		require.NoError(t, u.Replicate(t.Context(), source, s))
		require.NoError(t, u.WaitSync(t.Context(), s))
	}
	if l.arrange != nil {
		l.arrange(t, u.Cluster)
	}
	return u
}

const clusterTable = "[cluster.main]"

// onboard runs init and prepare, and returns the configuration.
func (l layout) onboard(t *testing.T, u *unprepared) string {
	last := u.Servers[l.servers-1]
	args := []string{"init", "--from", u.Primary().Addr()}
	if l.standby {
		args = []string{"init", "--standby", "--from", u.Servers[1].Addr()}
	}
	if l.witness {
		args = append(args, "--witness", last.Addr())
	}
	for i, site := range l.sites {
		args = append(args, fmt.Sprintf("--site=%s=%c", u.Servers[i].Addr(), site))
	}
	r := ctl(t, slices.Concat(args, []string{"--secrets", u.dir}, u.login)...)
	require.Equal(t, exitOK, r.code, r.stderr)
	config := regexp.MustCompile(`(?m)^(write|read)_listen.*`).ReplaceAllString(withTestTimeout(t, r.stdout), "")
	config = addKeys(t, config, clusterTable, "lag_limit = '3s'\n"+l.clusterKeys)
	config = addKeys(t, config, fmt.Sprintf("address = %q", last.Addr()), l.lastKeys)
	u.config = u.file(t, "lockstep.toml", config)
	r = u.prepare(t, "--apply", "--drop-ins", u.dir)
	require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
	return config
}

func addKeys(t *testing.T, config, after, keys string) string {
	require.Contains(t, config, "\n"+after)
	return strings.Replace(config, "\n"+after, "\n"+after+"\n"+keys+"\n", 1)
}

// awaitLastingHealth waits until the daemons have been healthy for longer than lag_limit, and returns their metrics.
func (l layout) awaitLastingHealth(t *testing.T, daemons []*binaries.Daemon) (metrics []string) {
	suite.Eventually(t, func(t testing.TB) bool {
		for range 6 {
			time.Sleep(time.Second)
			metrics = nil
			for i, d := range daemons {
				body, err := d.Get(t.Context(), "/metrics")
				require.NoError(t, err)
				metrics = append(metrics, string(body))
				l.requireHealthy(t, d, i == 0)
			}
		}
		return true
	}, time.Minute, 10*time.Millisecond)
	return metrics
}

func (l layout) requireHealthy(t testing.TB, d *binaries.Daemon, leads bool) {
	body, err := d.Get(t.Context(), "/v1/clusters/main")
	require.NoError(t, err)
	var v monitor.View
	require.NoError(t, json.Unmarshal(body, &v))
	require.Empty(t, v.Diagnoses)
	require.Empty(t, troubles(v))
	require.Equal(t, monitor.HealthOK, v.Health)
	require.Equal(t, leads, v.Monitor.Primary)
	for _, s := range v.Servers {
		require.Equal(t, slices.Contains(l.lagging, s.Name), slices.Contains(s.State, topology.LabelLagging), s.Name)
	}
}

// requireNoAlert evaluates the shipped rules on the daemons' metrics. ALERTS also lists those that are only pending.
func requireNoAlert(t *testing.T, promtool string, u *unprepared, metrics []string) {
	rules, err := filepath.Abs("../../deploy/prometheus/lockstep.rules.yml")
	require.NoError(t, err)
	require.FileExists(t, rules)
	var test strings.Builder
	fmt.Fprintf(&test, "rule_files: [%q]\n", rules)
	test.WriteString("tests:\n- interval: 1m\n  promql_expr_test: [{expr: ALERTS, eval_time: 2m}]\n  input_series:\n")
	for i, text := range metrics {
		samples := regexp.MustCompile(`(?m)^(lockstep_\w+\{.*)\} (\S+)$`).FindAllStringSubmatch(text, -1)
		require.NotEmpty(t, samples)
		for _, s := range samples {
			fmt.Fprintf(&test, "  - {series: %q, values: %q}\n", fmt.Sprintf(`%s,instance="%d"}`, s[1], i), s[2])
		}
	}
	out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", u.file(t, "alerts.yml", test.String())).CombinedOutput()
	require.NoError(t, err, string(out))
}
