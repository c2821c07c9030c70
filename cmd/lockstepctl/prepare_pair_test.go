package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// semiSyncVariable reads a variable of semi-sync by its name on MariaDB.
func semiSyncVariable(t testing.TB, s *testdb.Server, name string) string {
	t.Helper()
	if s.MySQL() {
		name = strings.NewReplacer("master", "source", "slave", "replica").Replace(name)
	}
	return s.MustQuery(t, "SELECT @@rpl_semi_sync_"+name)
}

func (u *unprepared) requireLossless(t *testing.T) {
	t.Helper()
	require.Equal(suite.Safety(t), "1", semiSyncVariable(t, u.Primary(), "master_enabled"))
	require.Equal(suite.Safety(t), "2592000000", semiSyncVariable(t, u.Primary(), "master_timeout"))
}

// replaceInConfig edits the file of init.
func (u *unprepared) replaceInConfig(t *testing.T, old, replacement string) {
	t.Helper()
	text, err := os.ReadFile(u.config)
	require.NoError(t, err)
	require.Contains(t, string(text), old)
	u.file(t, "lockstep.toml", strings.Replace(string(text), old, replacement, 1))
}

// awaitFault waits until the monitor has a fault, or no longer has it.
func (c *rolled) awaitFault(t *testing.T, code string, want bool) {
	t.Helper()
	suite.Eventually(t, func(testing.TB) bool {
		v := c.m.View()
		return v.Primary != nil && slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return f.Code == code }) == want
	}, time.Minute, 50*time.Millisecond, code)
}

func (u *unprepared) requireNoLoss(t *testing.T, w *testdb.Writer) {
	t.Helper()
	report := w.Stop()
	t.Logf("%+v", report)
	require.Empty(t, report.Outages)
	require.NoError(suite.Safety(t), u.WaitSync(t.Context()))
	lost, twice, _, err := w.Check(t.Context(), u.Servers[1])
	require.NoError(t, err)
	require.Empty(suite.Safety(t), append(lost, twice...))
}

func TestPreparePair(t *testing.T)        { testPair(t, "") }
func TestPreparePairOnMySQL(t *testing.T) { testPair(t, testdb.MySQL) }

// testPair takes an asynchronous pair with a monitor and writers to lossless semi-sync, and back.
func testPair(t *testing.T, version string) {
	suite.Extended(t)
	u := newUnpreparedOf(t, 2, version, "--performance-schema=ON")
	u.replaceInConfig(t, "[cluster.main]\n", "[cluster.main]\nmove_semi_sync = false\n")
	u.apply(t) // as an earlier release leaves a pair
	u.replaceInConfig(t, "move_semi_sync = false\n", "")
	c := u.monitored(t)
	c.awaitFault(t, "semi_sync_off", true)

	require.Contains(t, u.apply(t, "--async"), "--async=false")
	c.awaitFault(t, "semi_sync_off", false)
	require.Contains(t, u.apply(t), "Changes made: 0")

	r := u.prepare(t, "--apply", "--async=false")
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Contains(t, r.stderr, "recover")
	u.requireLossless(t)
	require.Contains(t, u.apply(t), "Changes made: 0")

	r = ctl(t, "maintenance", "set", "s2", "--server", c.url)
	require.Equal(t, exitOK, r.code, r.stderr)
	c.awaitFault(t, "semi_sync_suspended", true)
	require.Contains(t, u.apply(t), "s1 confirms commits alone")
	require.Contains(t, u.prepare(t, "--apply", "--async").stdout, "--async has no effect")
	require.Equal(t, "0", semiSyncVariable(t, u.Primary(), "master_enabled"))
	r = ctl(t, "maintenance", "clear", "s2", "--server", c.url)
	require.Equal(t, exitOK, r.code, r.stderr)
	suite.Eventually(t, func(t testing.TB) bool {
		return !slices.ContainsFunc(u.Servers, func(s *testdb.Server) bool {
			return s.MustQuery(t, "SELECT value FROM lockstep.state WHERE name='alone'") != "{}"
		})
	}, time.Minute, 50*time.Millisecond)
	u.requireLossless(t)

	u.apply(t, "--async")
	u.requireNoLoss(t, c.writer)
	suite.Eventually(t, func(t testing.TB) bool { // or a monitor would restore semi-sync after a restart
		return strings.Contains(u.Servers[1].MustQuery(t, "SELECT value FROM lockstep.state WHERE name='semi-sync'"), `"on":false`)
	}, time.Minute, 50*time.Millisecond)
	c.awaitFault(t, "semi_sync_off", false)
	require.Equal(t, "0", semiSyncVariable(t, u.Primary(), "master_enabled"))
}

func TestPrepareReconnectsPair(t *testing.T)        { testReconnectsPair(t, "") }
func TestPrepareReconnectsPairOnMySQL(t *testing.T) { testReconnectsPair(t, testdb.MySQL) }

// testReconnectsPair changes the connection of the only acknowledger while commits queue up behind it.
func testReconnectsPair(t *testing.T, version string) {
	suite.Extended(t)
	u := newUnpreparedOf(t, 2, version, "--performance-schema=ON")
	u.Primary().MustExec(t, testdb.WriterTable("app.queued"))
	w := testdb.StartWriter(t.Context(), func() (string, bool) { return u.Primary().Addr(), true },
		testdb.WriterOptions{Table: "app.queued", Timeout: time.Minute, Clients: 8})
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	u.apply(t)
	u.requireLossless(t)

	u.replaceInConfig(t, `"lockstep_repl"`, `"second_repl"`)
	require.Regexp(t, `unless\s+lockstepd\s+runs`, u.apply(t))
	c := u.monitored(t)
	c.writer.Stop()
	c.awaitFault(t, "semi_sync_off", false)
	r := u.prepare(t, "--apply")
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Contains(t, r.stderr, "Commits wait while s2 reconnects")
	status, err := u.Servers[1].ReplicaStatus(t.Context())
	require.NoError(t, err)
	require.Equal(t, "second_repl", status["Master_User"]+status["Source_User"])
	u.requireNoLoss(t, w)
	c.awaitFault(t, "semi_sync_suspended", false)
	u.requireLossless(t)
}

func TestPreparePairBesideMaxScale(t *testing.T) {
	suite.Extended(t)
	u := newUnpreparedOf(t, 2, "")
	u.apply(t, "--async")
	cluster, err := (&app{config: u.config}).configuredCluster("")
	require.NoError(t, err)
	conn, err := inspect.Open(t.Context(), inspect.Login{Address: u.Servers[1].Addr()}.As(cluster.User, cluster.Password))
	require.NoError(t, err)
	defer conn.Close()

	require.NoError(t, conn.Exec(t.Context(), "DO GET_LOCK('"+cluster.ServerLock+"', 0)"))
	require.Contains(t, u.prepare(t, "--apply", "--async=false").stdout, "MaxScale may be running")
	require.Equal(suite.Safety(t), "0", semiSyncVariable(t, u.Primary(), "master_enabled"))
	require.NoError(t, conn.Exec(t.Context(), "DO RELEASE_LOCK('"+cluster.ServerLock+"')"))
	u.apply(t)
	u.requireLossless(t)
}

func TestPreparePairWithDelayedReplica(t *testing.T) {
	suite.Extended(t)
	if os.Getenv(testdb.VersionEnv) == testdb.MySQL {
		t.Skip("the options are those of MariaDB")
	}
	u := newUnprepared(t, "", "--rpl-semi-sync-slave-enabled=ON")
	s3 := u.Servers[2]
	s3.MustExec(t, "STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=3600", "START SLAVE")
	require.NoError(t, s3.WaitReplicating(t.Context()))
	u.apply(t)
	u.requireLossless(t)
	const acknowledges = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='Rpl_semi_sync_slave_status'"
	require.Equal(suite.Safety(t), "OFF", s3.MustQuery(t, acknowledges))
	u.restartWithDropIn(t, s3)
	require.Equal(suite.Safety(t), "0", semiSyncVariable(t, s3, "slave_enabled"))
}

func TestCreatePair(t *testing.T)        { testCreatePair(t, "") }
func TestCreatePairOnMySQL(t *testing.T) { testCreatePair(t, testdb.MySQL) }

func testCreatePair(t *testing.T, version string) {
	u := newInstalledOf(t, 2, version, "--performance-schema=ON")
	_, r := u.create(t, true)
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Contains(t, r.stderr, "recover")
	u.requireLossless(t)
	u.requireCreated(t)
}
