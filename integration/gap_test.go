package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// unlogged is a cluster in which one server lacks log_slave_updates until it is restarted with it.
//
// Unprepared: a server lacks log_slave_updates.
func unlogged(t *testing.T, server int) *testdb.Cluster {
	t.Helper()
	c := operated(t, 3, func(i int, o *testdb.Options) {
		if i == server {
			o.ExtraArgs = []string{"--skip-log-slave-updates"}
		}
	})
	if c.Primary().MySQL() {
		t.Skip("MySQL counts a gap as purged")
	}
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	return c
}

func insertRows(t *testing.T, s *testdb.Server, n int) {
	t.Helper()
	s.MustExec(t, slices.Repeat([]string{"INSERT INTO app.t VALUES ()"}, n)...)
}

func TestSwitchoverLeavesNoGap(t *testing.T) {
	t.Parallel()
	c := unlogged(t, 0)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	m := leader(t, configOf(c, operating, slower))
	s3.MustExec(t, "STOP SLAVE")
	accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"})
	moveTo(t, m, "s2")
	insertRows(t, s2, 20)
	v := until(suite.Safety(t), m, 20*time.Second, "s1 is not joined", hasFault("not_joined", "s1"))
	f, _ := faultOf(v, "not_joined", "s1")
	require.Contains(t, f.Remedy, "log_slave_updates=ON")
	require.True(suite.Safety(t), alone(t, s1))

	require.NoError(t, s1.Restart(t.Context(), "--log-slave-updates", "--read-only"))
	insertRows(t, s2, 1)
	until(t, m, 20*time.Second, "s1 rejoins", replicates("s1", "s2"))
	inSyncExcept(t, c, "s2", 2)
	s3.MustExec(t, "START SLAVE") // from s1, and from before the switchover
	inSync(t, c, "s2")
	require.Equal(suite.Safety(t), "21", s3.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
}

// TestNoReplicaSkipsAGap makes the gap by hand, before there is a monitor.
func TestNoReplicaSkipsAGap(t *testing.T) {
	t.Parallel()
	c := unlogged(t, 0)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	switchOver := func(from, to *testdb.Server) {
		to.MustExec(t, "STOP SLAVE", "RESET SLAVE ALL", "SET GLOBAL read_only=0")
		from.MustExec(t, "SET GLOBAL read_only=1", "SET GLOBAL gtid_slave_pos=@@gtid_current_pos")
		require.NoError(t, c.Replicate(t.Context(), to, from))
	}
	s3.MustExec(t, "STOP SLAVE", "RESET SLAVE ALL")
	switchOver(s1, s2)
	insertRows(t, s2, 20)
	inSyncExcept(t, c, "s2", 2)
	end := s2.MustQuery(t, "SELECT SUBSTRING_INDEX(@@gtid_binlog_pos, '-', -1)")
	require.NoError(t, s1.Restart(t.Context(), "--log-slave-updates", "--read-only"))
	for range 45 { // the gap ends in the third query for the files
		s1.MustExec(t, "FLUSH LOCAL BINARY LOGS")
	}
	insertRows(t, s2, 1)
	inSyncExcept(t, c, "s2", 2)
	switchOver(s2, s1)

	// A jump at a rotation is that of a filter.
	s1.MustExec(t, "FLUSH LOCAL BINARY LOGS", "SET gtid_seq_no=1000", "INSERT INTO app.t VALUES ()")

	m := leader(t, configOf(c, operating, slower))
	refusal := fmt.Sprintf("lack transactions of domain 0 up to sequence number %s,", end)
	v := until(t, m, 20*time.Second, "s3 is joined or refused", func(v monitor.View) bool {
		f, _ := faultOf(v, "not_joined", "s3")
		return replicates("s3", "s1")(v) || strings.HasPrefix(f.Remedy, "rebuild")
	})
	f, _ := faultOf(v, "not_joined", "s3")
	require.Contains(suite.Safety(t), f.Text, refusal, "s3 has %s of 22 rows", s3.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	refusedAs(suite.Safety(t), m, monitor.Command{Action: monitor.ActRejoin, Server: "s3", Force: true}, "gtid", refusal)
	require.True(suite.Safety(t), alone(t, s3))
}

// TestLateLoggerMakesNobodyErrant promotes a server whose binary log has no record of the first primary.
func TestLateLoggerMakesNobodyErrant(t *testing.T) {
	t.Parallel()
	c := unlogged(t, 2)
	s2, s3 := c.Servers[1], c.Servers[2]
	m := leader(t, configOf(c, operating, slower))
	moveTo(t, m, "s2")
	insertRows(t, s2, 1)
	oneTopology(t, m, c, "s2")
	require.NoError(t, s3.Restart(t.Context(), "--log-slave-updates", "--read-only"))
	insertRows(t, s2, 1)
	oneTopology(t, m, c, "s2")
	m.stop()

	m = leader(t, configOf(c, operating, slower))
	moveTo(t, m, "s3")
	oneTopology(t, m, c, "s3")
	duringMaintenance(t, m, c, "s2", "STOP SLAVE", "RESET SLAVE ALL")
	insertRows(t, s3, 1)
	inSync(t, c, "s3") // after a rejoin
	oneTopology(t, m, c, "s3")
	require.False(t, hasFault("errant", "s1")(m.View()))
	moveTo(t, m, "s1")
}

func TestDeadReplicaHidesNoAcknowledger(t *testing.T) {
	t.Parallel()
	c := prepared(t, 4)
	stranger := c.Servers[3]
	stranger.MustExec(t, "STOP REPLICA")
	m := leader(t, configOf(&testdb.Cluster{Servers: c.Servers[:3]}, slower))
	until(t, m, 20*time.Second, "ready", func(v monitor.View) bool { return v.Readiness.State == readiness.Ready })
	require.NoError(t, c.Servers[2].Stop(t.Context()))
	until(t, m, 20*time.Second, "s3 is down", func(v monitor.View) bool { return serverOf(t, v, "s3").Evidence != "answered" })
	stranger.MustExec(t, "START REPLICA")
	until(t, m, 20*time.Second, "the stranger is noticed", func(v monitor.View) bool {
		return slices.ContainsFunc(v.Readiness.Blockers, func(b readiness.Blocker) bool { return b.Code == "unknown_acknowledger" })
	})
}
