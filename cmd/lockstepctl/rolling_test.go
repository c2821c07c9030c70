package main

import (
	"context"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
)

func TestRollingBadInput(t *testing.T) {
	for args, want := range map[string]string{
		"":                              "write the program after --",
		"true":                          "write the program after --",
		"main -- true":                  "write the program after --",
		"-- true":                       "use --yes",
		"--yes -- ./missing":            "cannot run the program",
		"--wait-timeout=0s -- true":     "greater than zero",
		"--direct -c x --yes -- true":   "does not work with --direct",
		"--watch --dry-run -- true --x": "runs once",
	} {
		r := ctl(t, append([]string{"rolling", "--server", daemon(t)}, strings.Fields(args)...)...)
		require.Equal(t, exitUsage, r.code, args)
		require.Contains(t, r.stderr, want)
	}
}

// rolled is a prepared cluster with a monitor and a writing client.
type rolled struct {
	*unprepared
	m      *monitor.Monitor
	url    string
	writer *testdb.Writer
}

func newRolled(t *testing.T, version string, args ...string) *rolled {
	t.Helper()
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	u := newUnprepared(t, version, args...)
	r := u.prepare(t, "--apply", "--drop-ins", u.dir)
	require.Equal(t, exitOK, r.code, r.stderr)
	return u.monitored(t)
}

func (u *unprepared) monitored(t *testing.T) *rolled {
	t.Helper()
	c := &rolled{unprepared: u}
	cluster, err := (&app{config: c.config}).configuredCluster("")
	require.NoError(t, err)
	cfg, err := wiring.Config(cluster, "m1")
	require.NoError(t, err)
	cfg.Interval = 200 * time.Millisecond
	c.m, err = monitor.New(cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- c.m.Run(ctx) }()
	server := httptest.NewServer(api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{c.m} }))
	t.Cleanup(func() { server.Close(); cancel(); require.NoError(t, <-done) })
	c.url = server.URL
	c.writer = testdb.StartWriter(t.Context(), func() (string, bool) {
		if p := c.m.View().Primary; p != nil {
			return p.Address, true
		}
		return "", false
	}, testdb.WriterOptions{Timeout: time.Minute, Every: 25 * time.Millisecond})
	return c
}

// roll runs a program that hands each server over to work, and returns the servers in their order.
func (c *rolled) roll(t *testing.T, work func(*testdb.Server) (status string), flags ...string) (visited []string, r result) {
	t.Helper()
	return c.withProgram(t, work, append([]string{"rolling", "--yes", "--wait-timeout=2m", "--server", c.url}, flags...)...)
}

func (u *unprepared) withProgram(t *testing.T, work func(*testdb.Server) (status string), args ...string) (visited []string, r result) {
	t.Helper()
	const program = `cd "$0"; [ -z "$LOCKSTEP_DROP_IN" ] || cp "$LOCKSTEP_DROP_IN" given-$LOCKSTEP_SERVER.cnf
		echo "$LOCKSTEP_CLUSTER $LOCKSTEP_SERVER $LOCKSTEP_ADDRESS $LOCKSTEP_TOKEN" >new; mv new asked
		until mv answer read 2>/dev/null; do [ -e "$0" ] || exit 1; sleep 0.05; done; exit $(cat read)`
	t.Setenv(apiclient.TokenEnv, "a-token")
	ended := make(chan result, 1)
	go func() {
		ended <- ctl(t, append(args, "--", "sh", "-c", program, u.dir)...)
	}()
	for {
		select {
		case r = <-ended:
			t.Log(r.stderr)
			return visited, r
		case <-time.After(20 * time.Millisecond):
		}
		asked, _ := os.ReadFile(filepath.Join(u.dir, "asked"))
		for _, s := range u.Servers {
			if string(asked) == "main "+s.Name()+" "+s.Addr()+" \n" {
				require.NoError(t, os.Remove(filepath.Join(u.dir, "asked")))
				visited, asked = append(visited, s.Name()), nil
				require.NoError(t, os.Rename(u.file(t, "status", work(s)), filepath.Join(u.dir, "answer")))
			}
		}
		require.Empty(t, string(asked), "the program's environment")
	}
}

// commitsWithout requires that clients can write while a server is stopped.
func (c *rolled) commitsWithout(t *testing.T, s *testdb.Server) {
	t.Helper()
	require.NoError(t, s.Stop(t.Context()))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, c.writer.WaitAcked(ctx, 20))
}

func (c *rolled) requireWhole(t *testing.T, primary string) {
	t.Helper()
	t.Logf("%+v", c.writer.Stop())
	status := ctl(t, "status", "--server", c.url)
	servers := ctl(t, "list", "servers", "--server", c.url).stdout
	for _, s := range c.Servers {
		require.Eventually(suite.Safety(t), func() bool {
			lost, twice, _, err := c.writer.Check(t.Context(), s)
			return err == nil && len(lost)+len(twice) == 0
		}, time.Minute, 100*time.Millisecond, s.Name())
	}
	require.NotContains(t, ctl(t, "history", "--server", c.url).stdout, "failover")
	require.NotRegexp(t, "Maintenance|Drained", servers)
	require.Contains(t, status.stdout, "OK main: the primary is "+primary+", 3 of 3 servers run; ready to fail over")
}

func TestRollingRestart(t *testing.T) {
	suite.Extended(t)
	for name, version := range map[string]string{"MariaDB": "", "MySQL": testdb.MySQL} {
		t.Run(name, func(t *testing.T) {
			c := newRolled(t, version)
			visited, r := c.roll(t, nil, "--dry-run", "--switch-back")
			order, notes, _ := strings.Cut(r.stdout, "Note: ")
			require.Equal(t, "Cluster main, primary s1:\n    1. run the program for s2\n    2. run the program for s3\n"+
				"    3. switch over, then run the program for s1\n    4. switch back to s1\n", order, r.stderr)
			if !c.Primary().MySQL() {
				require.Contains(t, notes, "accounts that bypass read_only: root")
			}
			require.Empty(t, visited)

			_, err := c.m.Command(t.Context(), monitor.Command{Action: monitor.ActHoldRolling, Value: "on another host"})
			require.NoError(t, err)
			_, r = c.roll(t, nil)
			require.Equal(t, exitRefused, r.code)
			require.Contains(t, r.stderr, `another lockstepctl rolling is running for this cluster: "on another host"`)
			_, err = c.m.Command(t.Context(), monitor.Command{Action: monitor.ActReleaseRolling, Value: "on another host"})
			require.NoError(t, err)

			visited, r = c.roll(t, func(s *testdb.Server) string {
				if c.commitsWithout(t, s); s.Name() == "s3" {
					return "7"
				}
				c.restartWithDropIn(t, s)
				return "0"
			})
			require.Equal(t, []string{"s2", "s3"}, visited)
			require.Equal(t, exitError, r.code)
			require.Contains(t, r.stderr, "sh failed for s3: exit status 7")

			visited, r = c.roll(t, func(s *testdb.Server) string {
				c.commitsWithout(t, s)
				c.restartWithDropIn(t, s)
				return "0"
			}, "--switch-back")
			require.Equal(t, exitOK, r.code)
			require.Equal(t, []string{"s3", "s1"}, visited)
			c.requireWhole(t, "s1")

			c.Servers[2].MustExec(t, "SET GLOBAL rpl_semi_sync_"+map[bool]string{false: "slave", true: "replica"}[c.Primary().MySQL()]+"_enabled=0",
				"STOP REPLICA", "START REPLICA")
			require.NoError(t, c.Servers[2].WaitReplicating(t.Context()))
			_, r = c.roll(t, nil)
			require.Equal(t, exitRefused, r.code)
			require.Contains(t, r.stderr, "without s2, 0 replicas would acknowledge")
		})
	}
}

func TestRollingUpgrade(t *testing.T) {
	const to = "11.8"
	testdb.NeedVersion(t, to)
	if v := os.Getenv(testdb.VersionEnv); v != "" && v != "10.11" {
		t.Skip("it upgrades MariaDB 10.11")
	}
	c := newRolled(t, "")
	visited, r := c.roll(t, func(s *testdb.Server) string {
		c.commitsWithout(t, s)
		require.NoError(t, s.Upgrade(t.Context(), to, c.dropInArgs(t, s)...))
		return "0"
	})
	require.Equal(t, exitOK, r.code)
	require.Equal(t, []string{"s2", "s3", "s1"}, visited)
	for _, s := range c.Servers {
		require.Contains(t, s.MustQuery(t, "SELECT VERSION()"), to)
	}
	require.NotEqual(t, "s1", c.m.View().Primary.Name)
	c.requireWhole(t, c.m.View().Primary.Name)
}
