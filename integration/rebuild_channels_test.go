package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const persistedVariables = "SELECT COUNT(*) FROM performance_schema.persisted_variables"

// TestUnfinishedCloneReceivesNothing starts the target of a clone while no monitor runs, and then repeats the rebuild.
func TestUnfinishedCloneReceivesNothing(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := cloneable(t, 3)
	s3, rebuild := c.Servers[2], monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s2"}
	m := patient(t, configOf(c, cloning))
	accepted(t, m, rebuild)
	require.Eventually(t, func() bool { return !s3.Running() }, 3*time.Minute, 20*time.Millisecond, "the clone ends")
	m.stop()
	require.NoError(t, s3.Restart(t.Context()))
	require.Equal(suite.Safety(t), "OFF", s3.MustQuery(t, "SELECT SERVICE_STATE FROM performance_schema.replication_connection_status"))

	m = patient(t, configOf(c, cloning, named("next")))
	until(t, m, 40*time.Second, "the fault is stated", hasFault("rebuild_unfinished", "s3"))
	s3.MustExec(t, "START REPLICA")
	suite.Eventually(t, func(t testing.TB) bool { return mustStatus(t, s3)["Slave_IO_Running"] == "No" },
		40*time.Second, 50*time.Millisecond, "the monitor stops the IO thread")

	supervised(t, s3)
	rec := ended(t, m, accepted(t, m, rebuild).ID, 3*time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	until(t, m, 40*time.Second, "s3 replicates", replicates("s3", "s1"))
	require.Equal(t, "0", s3.MustQuery(t, persistedVariables))
}

// TestCloneLeavesSkipReplicaStartAsItWas covers an operator's own setting, and a monitor that may not persist it.
func TestCloneLeavesSkipReplicaStartAsItWas(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := cloneable(t, 3)
	s3 := c.Servers[2]
	m := patient(t, configOf(c, cloning))
	supervised(t, s3)
	rebuild := func() (warnings string) {
		rec := ended(t, m, accepted(t, m, monitor.Command{Action: monitor.ActRebuild, Server: "s3", From: "s2"}).ID, 3*time.Minute)
		require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
		until(t, m, 40*time.Second, "s3 replicates", replicates("s3", "s1"))
		return strings.Join(rec.Warnings, "; ")
	}
	s3.MustExec(t, "SET PERSIST_ONLY skip_replica_start=1")
	require.NotContains(t, rebuild(), "PERSIST")
	require.Equal(t, "ON", s3.MustQuery(t,
		"SELECT VARIABLE_VALUE FROM performance_schema.persisted_variables WHERE VARIABLE_NAME='skip_replica_start'"))

	s3.MustExec(t, "RESET PERSIST")
	c.Primary().MustExec(t, "REVOKE PERSIST_RO_VARIABLES_ADMIN ON *.* FROM monitor")
	require.NoError(t, c.WaitSync(t.Context()))
	require.Contains(t, rebuild(), "PERSIST_RO_VARIABLES_ADMIN")
	require.Equal(t, "0", s3.MustQuery(t, persistedVariables))
}
