package integration

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func readyToFailOver(v monitor.View) bool { return settled(v) && v.Readiness.Ready }

// failOverTo kills the primary and requires that server i takes writes and has every acknowledged row.
func failOverTo(t *testing.T, c *testdb.Cluster, m running, w *testdb.Writer, i int) {
	t.Helper()
	require.NoError(t, c.Servers[0].Kill())
	until(t, m, time.Minute, "the failover ends", func(v monitor.View) bool { return offers(serverName(i))(v) && v.Operations.Running == nil })
	record := lastOf(t, m, operation.Failover)
	require.False(t, record.CommitsHang, "%v", record.Warnings)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, w.WaitAcked(ctx, 20))
	w.Stop()
	nothingLost(t, w, c.Servers[i])
}

func TestSuccessorCatchesUpFromWitness(t *testing.T) {
	t.Parallel()
	for name, version := range map[string]string{"default": "", "MySQL": "mysql-9.7"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := preparedWith(t, 3, testdb.Options{Version: version})
			m := start(t, configOf(c, noRejoin, func(c *monitor.Config) { c.Servers[2].Promotion = topology.MustNot }))
			until(t, m, time.Minute, "it is ready", readyToFailOver)
			w := writing(t, c, m)
			c.Servers[1].MustExec(t, "STOP REPLICA IO_THREAD")
			require.NoError(t, w.WaitAcked(t.Context(), 20))
			failOverTo(t, c, m, w, 1)
		})
	}
}

// The replica that has to acknowledge stands at a transaction that the new primary has filtered out.
func TestSharedFilterThatIsUsed(t *testing.T) {
	t.Parallel()
	t.Run("filtered while monitored", func(t *testing.T) { sharedFilter(t, false) })
	t.Run("filtered before the monitor starts", func(t *testing.T) { sharedFilter(t, true) })
}

func sharedFilter(t *testing.T, beforeStart bool) {
	t.Helper()
	t.Parallel()
	c := preparedWith(t, 3, testdb.Options{ExtraArgs: []string{"--replicate-wild-ignore-table=scratch.%"}})
	writeFiltered := func() {
		c.Primary().MustExec(t, testdb.WriterTable(""), "CREATE DATABASE scratch", "CREATE TABLE scratch.t (id INT)", "INSERT INTO scratch.t VALUES (1)")
		require.NoError(t, c.WaitSync(t.Context()))
	}
	if beforeStart {
		writeFiltered()
	}
	m := start(t, configOf(c, noRejoin))
	until(t, m, time.Minute, "it is ready", readyToFailOver)
	if !beforeStart {
		writeFiltered()
	}
	filtered, err := c.Primary().GTID(t.Context())
	require.NoError(t, err)
	until(t, m, time.Minute, "s3 has passed it", func(v monitor.View) bool { return v.Servers[2].CurrentPos == filtered })
	c.Servers[2].MustExec(t, "STOP REPLICA IO_THREAD")
	w := testdb.StartWriter(t.Context(), func() (string, bool) {
		p, _, ok := m.Primary()
		return p.Address, ok
	}, testdb.WriterOptions{Clients: 1, Every: 10 * time.Millisecond})
	t.Cleanup(func() { w.Stop() })
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	failOverTo(t, c, m, w, 1)
}

// Unprepared: a pair whose semi-sync was set up by hand.
func TestTwoServersGoAsynchronousAndBack(t *testing.T) {
	t.Parallel()
	c := semiSync(t, 2)
	m := start(t, configOf(c, operating, func(c *monitor.Config) {
		c.Quorum, c.Policy.NoAcknowledger = election.MajorityOfRunning, operation.NoAcknowledgerAsync
	}))
	until(t, m, time.Minute, "it is ready", readyToFailOver)
	c.Primary().MustExec(t, "CREATE DATABASE earlier")
	require.NoError(t, c.Servers[0].Kill())
	suspended := func(v monitor.View) bool {
		return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return f.Code == "semi_sync_suspended" })
	}
	until(t, m, time.Minute, "s2 is promoted without semi-sync", suspended)
	c.Servers[1].MustExec(t, "CREATE DATABASE meanwhile")

	require.NoError(t, c.Servers[0].Restart(t.Context()))
	until(t, m, time.Minute, "semi-sync is lossless again", func(v monitor.View) bool { return !suspended(v) && v.Readiness.Loss == "none" })
	c.Servers[1].MustExec(t, "CREATE DATABASE afterwards")
	inSync(t, c, "s2")
}
