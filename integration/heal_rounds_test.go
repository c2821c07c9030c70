package integration

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

var healRounds = flag.Int("heal-rounds", 1, "how many frozen primaries TestApplicationHeals heals on each flavor")

// TestApplicationHeals freezes one primary after another under a TPC-C-like load. Nobody gives a command, and the
// monitor has only SQL. On MariaDB, every other freeze catches writes to a MyISAM table, which take a rebuild.
// MySQL's clone cannot copy that table, as check says beforehand, so there it is written only between the freezes.
func TestApplicationHeals(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for name, version := range map[string]string{"default": "", "mysql": testdb.MySQL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newTPCCCluster(t, version)
			for healed, attempt := 0, 1; healed < *healRounds; attempt++ {
				require.LessOrEqual(t, attempt, 2**healRounds+3, "the freezes leave nothing to heal")
				began := time.Now()
				how := h.round(t, !h.Primary().MySQL() && healed%2 == 0)
				t.Logf("freeze %d: %v after %v", attempt, how, time.Since(began).Round(time.Second))
				if len(how) > 0 {
					healed++
				}
			}
		})
	}
}

type tpccCluster struct {
	*testdb.Cluster
	tpcc
	m running
}

// newTPCCCluster runs lockstepctl init, prepare and check, and adds only the keys for an automatic rebuild.
func newTPCCCluster(t *testing.T, version string) *tpccCluster {
	t.Helper()
	dir, includes := t.TempDir(), map[string]string{"s1": t.TempDir(), "s2": t.TempDir(), "s3": t.TempDir()}
	h := &tpccCluster{Cluster: testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Version: version}, Each: func(_ int, o *testdb.Options) {
		o.IncludeDir, o.ExtraArgs = includes[o.Name], []string{"--performance-schema=ON"}
	}})}
	write := func(path, text string) string {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	ctl := func(args ...string) string {
		result := binaries.Run(t, binaries.Current(t).Ctl(), append(args, "--timeout=1m")...)
		require.Zero(t, result.Code, "%+v", result)
		return result.Stdout
	}
	password := write(filepath.Join(dir, "admin.password"), "admin-secret")
	h.Primary().MustExec(t, append([]string{"CREATE USER admin IDENTIFIED BY 'admin-secret'", "GRANT ALL ON *.* TO admin WITH GRANT OPTION"}, tpccSchema...)...)
	require.NoError(t, h.WaitSync(t.Context()))

	keys := fmt.Sprintf("auto_rebuild = true\nrebuild_user = 'admin'\nrebuild_password_file = %q\n", password)
	const section = "[cluster.main]\n"
	written := ctl("init", "--from", h.Primary().Addr(), "--user=admin", "--password-file", password, "--secrets", dir)
	written = regexp.MustCompile(`(?m)^timeout = .*`).ReplaceAllString(written, `timeout = "3s"`) // as in the other tests
	path := write(filepath.Join(dir, "lockstep.toml"), strings.Replace(written, section, section+keys, 1))
	report := ctl("prepare", "--config", path, "--user=admin", "--password-file", password, "--apply", "--drop-ins", dir)
	require.Contains(t, report, "can read all data")

	file, err := config.Load(path, func(string) (string, bool) { return "", false })
	require.NoError(t, err)
	cfg, err := wiring.Config(file.Clusters[0], "test")
	require.NoError(t, err)
	for _, s := range cfg.Servers {
		server := h.at(s.Address)
		require.NoError(t, os.Rename(filepath.Join(dir, "lockstep-"+s.Name+".cnf"), filepath.Join(includes[server.Name()], "lockstep.cnf")))
		require.NoError(t, server.Stop(t.Context()))
	}
	for _, s := range h.Servers {
		require.NoError(t, s.Restart(t.Context()))
	}

	// The pauses that protect a real cluster from a series of failures would take hours here.
	cfg.Policy.HealInterval, cfg.Policy.AutoAckAfter = time.Second, time.Second
	h.m = start(t, cfg)
	h.whole(t)
	check := binaries.Result{Code: 1}
	for end := time.Now().Add(healLimit); check.Code != 0 && time.Now().Before(end); { // on a busy machine it may report a slow connection
		check = binaries.Run(t, binaries.Current(t).Ctl(), "check", "--config", path, "--timeout=1m")
	}
	require.Zero(t, check.Code, "%+v", check)
	advice := check.Stdout
	require.Contains(t, advice, "a flashback cannot undo changes to these tables: app.search (MyISAM);")
	require.Equal(t, h.Primary().MySQL(), strings.Contains(advice, "it would leave these tables empty: app.search (MyISAM);"), advice)
	require.NotContains(t, advice, "crashes as the primary")
	return h
}

func (h *tpccCluster) at(address string) *testdb.Server {
	return h.Servers[slices.IndexFunc(h.Servers, func(s *testdb.Server) bool { return s.Addr() == address })]
}

// whole waits until both other servers are in service as replicas and a failover is possible. It returns the primary.
func (h *tpccCluster) whole(t *testing.T) *testdb.Server {
	t.Helper()
	v := until(t, h.m, 30*time.Second, "all servers are in service", func(v monitor.View) bool {
		return v.Primary != nil && v.Readiness.Ready && len(v.Faults)+len(v.Operations.Rebuilding) == 0 &&
			!slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool {
				return s.Name != v.Primary.Name && !replicates(s.Name, v.Primary.Name)(v)
			})
	})
	return h.at(v.Primary.Address)
}

// round freezes the primary until it is replaced, and returns the operations that healed it: none if no commit got stuck.
func (h *tpccCluster) round(t *testing.T, catchMyISAM bool) (how []string) {
	t.Helper()
	busy := func(c *tpccClients) {
		require.Eventually(t, func() bool { return c.commits.Load() > 60 }, healLimit, 20*time.Millisecond, "the application does not commit")
	}
	old, began := h.whole(t), time.Now()
	before := h.connect(t, old)
	busy(before)
	if !catchMyISAM {
		before.stopIndexing()
	}
	h.whole(t)
	require.NoError(t, old.Freeze())
	defer func() { _ = old.Thaw() }() // lets the clients end after a failure
	v := until(t, h.m, 30*time.Second, "a failover", func(v monitor.View) bool {
		return v.Primary != nil && v.Primary.Address != old.Addr() && slices.ContainsFunc(h.m.Operations(), func(r operation.Record) bool {
			return r.Kind == operation.Failover && r.Outcome == operation.Done && r.StartedAt.After(began)
		})
	})
	primary := h.at(v.Primary.Address)
	after := h.connect(t, primary)
	busy(after)
	require.NoError(t, old.Thaw())
	require.Same(suite.Safety(t), primary, h.whole(t))
	before.stop()
	after.stop()

	position, err := primary.GTID(t.Context())
	require.NoError(t, err)
	for _, s := range h.Servers {
		if s != primary {
			require.NoError(suite.Safety(t), s.WaitGTID(t.Context(), position))
		}
	}
	h.requireIntact(t, h.Servers)
	for _, r := range slices.Backward(h.m.Operations()) {
		require.True(t, r.Automatic, "%+v", r)
		if r.StartedAt.After(began) && (r.Kind == operation.Flashback || r.Kind == operation.Rebuild) {
			how = append(how, string(r.Kind)+" "+r.Outcome)
		}
	}
	return how
}
