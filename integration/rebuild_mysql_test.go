package integration

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestRebuildByClone clones a replica onto one with a transaction of its own, while
// writes go on. There is only an administrator's login: no plugin, no grants and no rebuild_user.
func TestRebuildByClone(t *testing.T) {
	t.Parallel() // most of it is waiting
	needMySQL(t)
	admin := &operation.Login{User: backupUser, Password: backupPassword}
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Version: testdb.MySQL, Operate: true,
		Accounts:  []testdb.Account{{User: admin.User, Password: admin.Password, Grants: []string{"ALL ON *.*"}}},
		ExtraArgs: []string{"--performance-schema=ON"}}})
	m := patient(t, configOf(c, cloning, policy(func(p *operation.Policy) { p.RebuildUser, p.RebuildPassword = "", "" })))
	w := writing(t, c, m)
	s3 := c.Servers[2]
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"}) // it is not joined before all is done
	s3.MustExec(t, "STOP REPLICA", "SET GLOBAL super_read_only=0", "SET GLOBAL read_only=0", "CREATE TABLE app.errant (id INT PRIMARY KEY)", "SET GLOBAL super_read_only=1", "RESET REPLICA ALL")
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "off"})
	until(suite.Safety(t), m, 40*time.Second, "a rejoin is refused", hasFault("not_joined", "s3"))
	refusedAs(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Login: admin}, "only_there", "they are deleted")
	supervised(t, s3)
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true, Login: admin})
	t.Log(reply.Plan.String())
	seen := map[string]bool{}
	for rec, _ := m.Operation(reply.ID); rec.EndedAt == nil; rec, _ = m.Operation(reply.ID) {
		for _, b := range m.View().Operations.Rebuilding {
			seen[b.Doing] = true
		}
		time.Sleep(5 * time.Millisecond)
	}
	rec := ended(t, m, reply.ID, time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	t.Logf("rebuilt in %v: %v", rec.EndedAt.Sub(rec.StartedAt), seen)
	until(t, m, 40*time.Second, "s3 replicates", replicates("s3", "s1"))
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	report := w.Stop()
	inSync(t, c, "s1")
	nothingLost(t, w, c.Servers...)
	sealed(t, m, c, "s1")
	require.Equal(suite.Safety(t), "0",
		s3.MustQuery(t, "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA='app' AND TABLE_NAME='errant'"))
	require.Empty(t, report.Outages)
}

// TestCloneOntoAPartialTransaction rebuilds a replica that has received half of a transaction. A plain STOP REPLICA
// waits a minute for the other half.
func TestCloneOntoAPartialTransaction(t *testing.T) {
	t.Parallel() // most of it is waiting
	c := cloneable(t, 3)
	s1, s3 := c.Primary(), c.Servers[2]
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY AUTO_INCREMENT, b LONGBLOB)", "INSERT INTO app.t (b) VALUES (REPEAT('x', 100000))")
	for range 5 {
		s1.MustExec(t, "INSERT INTO app.t (b) SELECT b FROM app.t")
	}
	require.NoError(t, c.WaitSync(t.Context()))
	l := newLink(t)
	host, port := splitAddr(t, l.to(t, s1.Addr()))
	n, err := strconv.Atoi(port)
	require.NoError(t, err)
	s3.MustExec(t, "STOP REPLICA", s3.ChangeSource(host, n), "START REPLICA")
	require.NoError(t, s3.WaitReplicating(t.Context()))
	m := patient(t, configOf(c, cloning))
	l.dropAfter(1_500_000)
	s1.MustExec(t, "INSERT INTO app.t (b) SELECT b FROM app.t")
	suite.Eventually(t, func(t testing.TB) bool {
		status := mustStatus(t, s3)
		return l.drops() && status["Read_Master_Log_Pos"] != status["Exec_Master_Log_Pos"] &&
			contains(status["Slave_SQL_Running_State"], "has read all relay log")
	}, time.Minute, 10*time.Millisecond, "s3 waits for the rest")

	supervised(t, s3)
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s2"})
	rec := ended(t, m, reply.ID, 3*time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	inSync(t, c, "s1")
	require.Equal(suite.Safety(t), "64", s3.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
}

// hangsCopying freezes the donor of a clone between the deletion of the target's data and
// the first file that is copied, and waits until the monitor reports that files are copied.
// The target must not replicate then: what it applies and the deletion can wait for each other.
func hangsCopying(t *testing.T, m running, donor, target *testdb.Server) {
	t.Helper()
	require.Eventually(t, func() bool {
		var state string
		return target.Root().GetContext(t.Context(), &state, "SELECT STATE FROM performance_schema.clone_progress WHERE STAGE='DROP DATA'") == nil && state == "Completed"
	}, 3*time.Minute, 20*time.Millisecond, "the data are deleted")
	require.NoError(t, donor.Freeze())
	require.Equal(t, "OFF OFF", target.MustQuery(t, "SELECT CONCAT((SELECT SERVICE_STATE FROM performance_schema.replication_connection_status),' ',(SELECT SERVICE_STATE FROM performance_schema.replication_applier_status))"))
	until(t, m, 40*time.Second, "files are copied", func(v monitor.View) bool {
		if len(v.Operations.Rebuilding) == 0 {
			return false
		}
		leftOut(t, v, "s3")
		return v.Operations.Rebuilding[0].Doing == "file copy"
	})
}

// pausesBeforeCopying makes a server wait between the deletion of its data and the first
// file that is copied.
func pausesBeforeCopying(t *testing.T, s *testdb.Server) {
	t.Helper()
	s.MustExec(t, "SET GLOBAL clone_delay_after_data_drop=3")
}

// TestCloneIsRefused gives a password that the donor does not accept: nothing is deleted.
func TestCloneIsRefused(t *testing.T) {
	t.Parallel() // most of it is waiting
	c := cloneable(t, 3)
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	c.Servers[1].MustExec(t, "SET GLOBAL super_read_only=0", "UNINSTALL PLUGIN clone", "SET GLOBAL super_read_only=1")
	m := patient(t, configOf(c, cloning, policy(func(p *operation.Policy) { p.RebuildPassword = "wrong" })))
	refusedAs(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3"}, "no_clone_plugin", "on s2: it is not installed")
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s1"})
	rec := ended(t, m, reply.ID, 60*time.Second)
	require.Equal(t, operation.Failed, rec.Outcome)
	require.Contains(t, rec.Detail, "the data of s3 is unchanged")
	require.Contains(t, rec.Detail, "CLONE INSTANCE")
	require.NotContains(t, rec.Detail, "IDENTIFIED")
	t.Log(rec.Detail)
	require.Equal(suite.Safety(t), "0", c.Servers[2].MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	require.Equal(t, "0", c.Servers[2].MustQuery(t, persistedVariables))
	until(t, m, 40*time.Second, "s3 replicates again", replicates("s3", "s1"))
	sealed(t, m, c, "s1")
}

// TestCloneDonorDies kills the donor while it is cloned. The target tries to reach it for
// minutes, until that is cancelled, and is left out until it is cloned from another.
func TestCloneDonorDies(t *testing.T) {
	t.Parallel() // most of it is waiting
	c := cloneable(t, 3)
	m := patient(t, configOf(c, cloning))
	w := writing(t, c, m)
	pausesBeforeCopying(t, c.Servers[2])
	supervised(t, c.Servers[2])
	reply := accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s2"})
	hangsCopying(t, m, c.Servers[1], c.Servers[2])
	require.NoError(t, c.Servers[1].Kill())
	time.Sleep(2 * time.Second)
	require.Equal(t, reply.ID, accepted(t, m, monitor.Command{Action: monitor.ActCancel}).ID)
	rec := ended(t, m, reply.ID, 40*time.Second)
	require.Equal(t, operation.Cancelled, rec.Outcome, "%+v", rec)
	require.Eventually(t, func() bool {
		var state string
		return c.Servers[2].Root().GetContext(t.Context(), &state, "SELECT STATE FROM performance_schema.clone_status") == nil && state == "Failed"
	}, 3*time.Minute, 50*time.Millisecond)
	require.Contains(t, rec.Detail, "may have incomplete data")
	t.Log(rec.Detail)
	v := until(t, m, 20*time.Second, "the fault is stated", hasFault("rebuild_unfinished", "s3"))
	leftOut(t, v, "s3")
	require.NoError(t, c.Servers[1].Restart(t.Context()))
	until(t, m, 40*time.Second, "s3 has a lock again", func(v monitor.View) bool { return v.Monitor.Majority.Held == 3 && replicates("s2", "s1")(v) })
	reply = accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s1"})
	rec = ended(t, m, reply.ID, 90*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	w.Stop()
	inSync(t, c, "s1")
	nothingLost(t, w, c.Servers...)
	sealed(t, m, c, "s1")
}

// TestCloneMonitorStops stops the monitor while a server is cloned; the next one leaves
// the server out, and goes on when it is told to.
func TestCloneMonitorStops(t *testing.T) {
	t.Parallel() // most of it is waiting
	c := cloneable(t, 3)
	m := patient(t, configOf(c, cloning))
	pausesBeforeCopying(t, c.Servers[2])
	supervised(t, c.Servers[2])
	accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s2"})
	hangsCopying(t, m, c.Servers[1], c.Servers[2])
	m.stop()
	require.NoError(t, c.Servers[1].Thaw())
	require.Equal(t, operation.Abandoned, lastOf(t, m, operation.Rebuild).Outcome)
	m = patient(t, configOf(c, cloning, named("next")))
	v := until(t, m, 40*time.Second, "the fault is stated", hasFault("rebuild_unfinished", "s3"))
	leftOut(t, v, "s3")
	var reply monitor.Reply
	suite.Eventually(t, func(t testing.TB) bool { // it may be restarting
		var err error
		reply, err = m.Command(t.Context(), monitor.Command{Action: monitor.ActRebuild, Server: "s3"})
		require.NoError(t, err)
		return true
	}, 3*time.Minute, 500*time.Millisecond)
	rec := ended(t, m, reply.ID, 90*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	t.Logf("%+v", rec.Progress)
	until(t, m, 40*time.Second, "s3 replicates", replicates("s3", "s1"))
	sealed(t, m, c, "s1")
}
