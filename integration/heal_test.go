package integration

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const healLimit = 2 * time.Minute

// healable is a cluster whose first server is going to be replaced.
type healable struct {
	*testdb.Cluster
	m   running
	dir string
}

func newHealable(t *testing.T, c *testdb.Cluster, base func(*monitor.Config)) healable {
	t.Helper()
	h := healable{Cluster: c, dir: filepath.Join(t.TempDir(), "salvage")}
	c.Primary().MustExec(t, "CREATE TABLE app.h (id INT PRIMARY KEY, v BLOB)", "FLUSH LOCAL BINARY LOGS", "INSERT INTO app.h VALUES (0, '')")
	require.NoError(t, c.WaitSync(t.Context()))
	h.start(t, base)
	return h
}

func (h *healable) start(t *testing.T, base func(*monitor.Config)) {
	t.Helper()
	c := h.Cluster
	h.m = patient(t, configOf(c, base, func(cfg *monitor.Config) {
		p := &cfg.Policy
		cfg.Interval, cfg.Timeout = 500*time.Millisecond, 3*time.Second // restarts and copies keep the machine busy
		p.SalvageDir, p.AutoRebuild, p.TrustEvidence = h.dir, p.RebuildUser != "", true
		p.RestartCommand = []string{"/bin/sh", "-c", fmt.Sprintf(`[ "$LOCKSTEP_SERVER" = s1 ] && kill -9 %d`, c.Primary().Pid())}
	}))
}

// freezeAndThaw leaves s1 replaced, with two groups of stuck commits. On MariaDB the second one holds the log's mutex.
// release, if given, is run while healing is paused, and may confirm the commits.
func (h healable) freezeAndThaw(t *testing.T, release ...func()) {
	t.Helper()
	s1 := h.Primary()
	lock, err := s1.Root().Conn(t.Context())
	require.NoError(t, err)
	defer func() { _ = lock.Close() }()
	_, err = lock.ExecContext(t.Context(), "DO GET_LOCK('h', 0)")
	require.NoError(t, err)
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for id := 1; id <= 2; id++ { // running statements, so that the monitor cannot set read_only before them
		clients.Go(func() {
			insert := fmt.Sprintf("INSERT INTO app.h VALUES (%d, GET_LOCK('h', 600) + SLEEP(0.3) + RELEASE_LOCK('h'))", id)
			if s1.Exec(t.Context(), insert) == nil && len(release) == 0 {
				suite.Safety(t).Errorf("the former primary confirmed row %d", id)
			}
		})
	}
	suite.Eventually(t, func(t testing.TB) bool {
		return s1.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User lock'") == "2"
	}, healLimit, 20*time.Millisecond)
	require.NoError(t, s1.Freeze())
	h.finished(t, operation.Failover)
	accepted(t, h.m, monitor.Command{Action: monitor.ActPause})
	require.NoError(t, s1.Thaw())
	_, err = lock.ExecContext(t.Context(), "DO RELEASE_LOCK('h')")
	require.NoError(t, err)
	h.notHealed(t, "paused")
	require.True(t, s1.Running())
	if len(release) > 0 {
		release[0]()
	} else {
		supervised(t, s1)
	}
	accepted(t, h.m, monitor.Command{Action: monitor.ActResume})
}

// crash leaves s1 replaced and stopped, with rows 1 and 2 in two binary logs that no replica has received.
func (h healable) crash(t *testing.T) {
	t.Helper()
	accepted(t, h.m, monitor.Command{Action: monitor.ActPause})
	for _, s := range h.Replicas() {
		s.MustExec(t, "STOP REPLICA IO_THREAD")
	}
	s1, second := h.Primary(), []string{"INSERT INTO app.h VALUES (2, '2')"}
	if hasTags(t, s1) {
		second = []string{"SET gtid_next='AUTOMATIC:tagged'", second[0], "SET gtid_next='AUTOMATIC'"}
	}
	s1.MustExec(t, append([]string{"INSERT INTO app.h VALUES (1, '2')", "FLUSH LOCAL BINARY LOGS"}, second...)...)
	require.NoError(t, s1.Kill())
	for _, s := range h.Replicas() {
		s.MustExec(t, "START REPLICA IO_THREAD")
	}
	accepted(t, h.m, monitor.Command{Action: monitor.ActResume})
	h.finished(t, operation.Failover)
}

// hasTags reports whether GTIDs can have tags, as from MySQL 8.3 on.
func hasTags(t *testing.T, s *testdb.Server) bool {
	t.Helper()
	return s.MySQL() && s.MustQuery(t, "SELECT 0 /*!80300 +1 */") == "1"
}

func (h healable) finished(t *testing.T, kind operation.Kind) operation.Record {
	t.Helper()
	until(t, h.m, healLimit, "the end of a "+string(kind), func(monitor.View) bool {
		return slices.ContainsFunc(h.m.Operations(), func(r operation.Record) bool { return r.Kind == kind && r.EndedAt != nil })
	})
	rec := lastOf(t, h.m, kind)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	return rec
}

func (h healable) notHealed(t testing.TB, why string) {
	t.Helper()
	until(t, h.m, healLimit, why, func(v monitor.View) bool { return strings.Contains(faultText(v, "not_healed"), why) })
}

// healed checks that s1 replicates without its two rows, and that the file which the record names brings them back.
func (h healable) healed(t *testing.T, rec operation.Record) {
	t.Helper()
	const rows = "SELECT GROUP_CONCAT(id, ':', v ORDER BY id) FROM app.h"
	primary := lastOf(t, h.m, operation.Failover).To
	until(t, h.m, healLimit, "s1 replicates", replicates("s1", primary))
	require.Equal(suite.Safety(t), "0:", h.Servers[0].MustQuery(t, rows))
	suite.Eventually(t, func(t testing.TB) bool {
		return h.Servers[1].MustQuery(t, "SELECT value FROM lockstep.state WHERE name='deposed s1'") == `{"deposed":false}`
	}, healLimit, 50*time.Millisecond, "from now on it counts as a replica")
	require.Contains(suite.Safety(t), rec.Reason, "only s1 has (2)")
	files, err := filepath.Glob(filepath.Join(h.dir, "*.binlog"))
	require.NoError(t, err)
	files = slices.DeleteFunc(files, func(file string) bool { return !strings.Contains(rec.Reason, file) })
	require.Len(suite.Safety(t), files, 1, rec.Reason)
	require.Equal(t, files[0], rec.SalvageFile, "the mail names the file")

	p := h.Servers[primary[1]-'1']
	decode := `mariadb-binlog --no-defaults -c "$1" | grep -avE '^/\*M?!100001 SET @@session.(gtid_seq_no|server_id)='`
	if p.MySQL() {
		decode = mysqlbinlog(t) + ` --no-defaults -c --skip-gtids "$1"`
	}
	login, err := mysql.ParseDSN(p.DSN(testdb.RootUser))
	require.NoError(t, err)
	out, err := exec.CommandContext(t.Context(), "sh", "-c", decode+` | mariadb --no-defaults --binary-mode -S "$2" -u "$3" --password="$4"`,
		"sh", files[0], p.Socket(), login.User, login.Passwd).CombinedOutput()
	require.NoError(t, err, "%s", out)
	inSync(t, h.Cluster, primary)
	require.Equal(suite.Safety(t), "0:,1:2,2:2", h.Servers[0].MustQuery(t, rows), "%s", out)
}

// mysqlbinlog returns a shell command for that program, preferably from the installation under test.
func mysqlbinlog(t *testing.T) string {
	t.Helper()
	if base := os.Getenv("LOCKSTEP_BASEDIR"); base != "" && os.Getenv(testdb.VersionEnv) == testdb.MySQL {
		if program, err := exec.LookPath(filepath.Join(base, "bin", "mysqlbinlog")); err == nil {
			return "'" + program + "'"
		}
	}
	dir, err := testdb.Installed(testdb.MySQL)
	require.NoError(t, err)
	return "cd '" + dir + "'/root/usr/lib/*-linux-gnu* && ./ld-linux*.so.* --library-path . ../../bin/mysqlbinlog"
}

func TestHealFrozenPrimary(t *testing.T) {
	t.Parallel()
	c := semiSync(t, 3)
	if s := c.Primary(); s.MySQL() || s.Backend() != testdb.BackendProcess || strings.HasPrefix(s.MustQuery(t, "SELECT VERSION()"), "10.5.") {
		t.Skip("needs a local server that truncates its binary log")
	}
	// An old kill whose commit the replicas have received must not prevent healing.
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP SLAVE IO_THREAD")
	}
	killed := make(chan error, 1)
	go func() { killed <- c.Primary().Exec(t.Context(), "CREATE TABLE app.killed (id INT)") }()
	killWaitingCommit(t, c.Primary())
	require.NoError(t, <-killed, "the KILL confirms it")
	for _, s := range c.Replicas() {
		s.MustExec(t, "START SLAVE IO_THREAD")
	}
	h := newHealable(t, c, func(cfg *monitor.Config) {
		operating(cfg)
		cfg.TLS, cfg.TLSOptional = &tls.Config{InsecureSkipVerify: true}, true //nolint:gosec // tls = "preferred"
	})
	h.freezeAndThaw(t)
	h.healed(t, h.finished(t, operation.Restart))
}

// A KILL confirms a commit that only the former primary has. Neither a restart nor a rebuild may follow, whoever decides.
func TestHealSparesKilledWaits(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	c := semiSync(t, 3)
	s1 := c.Primary()
	if s1.MySQL() || s1.Backend() != testdb.BackendProcess {
		t.Skip("needs a local MariaDB server")
	}
	config := func(cfg *monitor.Config) {
		cloning(cfg)
		cfg.Policy.RebuildCommand = []string{"/bin/false"}
	}
	h := newHealable(t, c, config)
	h.freezeAndThaw(t, func() {
		killWaitingCommit(t, s1)
		until(t, h.m, healLimit, "it is reported", hasFault("unacknowledged_commits", "s1"))
	})
	h.notHealed(suite.Safety(t), "clients may have been told")
	require.False(suite.Safety(t), slices.ContainsFunc(h.m.Operations(), func(r operation.Record) bool {
		return r.Kind == operation.Restart
	}))

	require.NoError(t, s1.Exec(t.Context(), "SET GLOBAL rpl_semi_sync_master_enabled=0")) // so that recovery keeps the rows
	s1.MustExec(t, "FLUSH LOCAL ENGINE LOGS")
	h.m.stop()
	require.NoError(t, s1.Kill())
	require.NoError(t, s1.Restart(t.Context(), "--read-only"))
	h.start(t, config)
	h.notHealed(suite.Safety(t), "clients may have been told")
	require.Empty(suite.Safety(t), h.m.View().Operations.Rebuilding)
	require.Equal(suite.Safety(t), "3", s1.MustQuery(t, "SELECT COUNT(*) FROM app.h"))
}

func killWaitingCommit(t *testing.T, s *testdb.Server) {
	t.Helper()
	const waiting = "SELECT COALESCE(MAX(id), 0) FROM information_schema.PROCESSLIST WHERE STATE LIKE '%semi-sync ACK%'"
	suite.Eventually(t, func(t testing.TB) bool { return s.MustQuery(t, waiting) != "0" }, healLimit, 20*time.Millisecond)
	s.MustExec(t, "KILL QUERY "+s.MustQuery(t, waiting))
}

// MySQL commits the stuck transactions when it starts, so a rebuild follows.
func TestHealFrozenPrimaryMySQL(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	c := cloneable(t, 3, testdb.SemiSyncArgs(testdb.MySQL)...)
	require.NoError(t, c.EnableSemiSync(t.Context()))
	h := newHealable(t, c, cloning)
	h.freezeAndThaw(t)
	restart := h.finished(t, operation.Restart)
	h.finished(t, operation.Rebuild)
	h.healed(t, restart)
}

// Unprepared: the primary has to confirm commits that no replica acknowledges.
func TestHealAsynchronousCrash(t *testing.T) {
	t.Parallel()
	c := rebuiltUnprepared(t, 3)
	x := newSite(t, c)
	h := newHealable(t, c, func(cfg *monitor.Config) {
		operating(cfg)
		x.rebuilding(cfg)
	})
	h.crash(t)
	require.NoError(t, c.Primary().Restart(t.Context()))
	h.healed(t, h.finished(t, operation.Rebuild))
}

// Unprepared: the primary has to confirm commits that no replica acknowledges.
func TestHealAsynchronousCrashMySQL(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	h := newHealable(t, cloneable(t, 3), func(cfg *monitor.Config) {
		cloning(cfg)
		cfg.Policy.ReplicationTLS = true
	})
	h.crash(t)
	supervised(t, h.Primary())
	h.healed(t, h.finished(t, operation.Rebuild))
}

// Unprepared: the primary has to confirm commits that no replica acknowledges.
func TestHealLeavesTheDataAlone(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	write := func(t *testing.T, h healable) { t.Helper(); errantOn(t, h.Primary()) }
	for name, tc := range map[string]struct {
		before, duringCopy func(*testing.T, healable)
		fault              string
	}{
		"save fails": {fault: "could not be saved", before: func(t *testing.T, h healable) {
			t.Helper()
			require.NoError(t, os.WriteFile(h.dir, nil, 0o600))
		}},
		"written after the restart": {fault: "an operator has to decide", before: write},
		"written during the copy":   {fault: "the data of s1 is unchanged", duringCopy: write},
	} {
		t.Run(name, func(t *testing.T) {
			c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true}})
			h := newHealable(t, c, func(cfg *monitor.Config) {
				cloning(cfg)
				cfg.Policy.RebuildCommand = []string{"/bin/cat"} // copies until it is stopped
			})
			h.crash(t)
			accepted(t, h.m, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "on"})
			require.NoError(t, c.Primary().Restart(t.Context()))
			if tc.before != nil {
				tc.before(t, h)
			}
			accepted(t, h.m, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "off"})
			if tc.duringCopy != nil {
				until(t, h.m, healLimit, "copies", func(v monitor.View) bool { return len(v.Operations.Rebuilding) > 0 })
				tc.duringCopy(t, h)
				h.notHealed(t, "heal_interval")
				untilServers(t, h.m, 5*time.Second, "the attempt is recorded", func(t testing.TB) bool {
					return c.Servers[1].MustQuery(t, "SELECT COUNT(*) FROM lockstep.state WHERE name='healing'") == "1"
				})
			}
			h.notHealed(suite.Safety(t), tc.fault)
			require.Empty(suite.Safety(t), h.m.View().Operations.Rebuilding)
		})
	}
}
