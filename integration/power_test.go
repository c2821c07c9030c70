package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func pendingFor(text string) func(monitor.View) bool {
	return func(v monitor.View) bool { return strings.Contains(v.Operations.Pending, text) }
}

// afterPowerFailure returns three crashed servers that start read-only. Only s1 has applied the last commit.
func afterPowerFailure(t *testing.T) *testdb.Cluster {
	t.Helper()
	c := prepared(t, 3)
	p := c.Primary()
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := start(t, configOf(c))
	until(t, m, 10*time.Second, "settles", settled)
	ticksLater(t, m, 2, func(monitor.View) {})
	m.stop()
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP SLAVE SQL_THREAD")
	}
	p.MustExec(t, "INSERT INTO app.t VALUES (1)")
	for _, s := range c.Servers {
		require.NoError(t, s.Kill())
	}
	return c
}

func TestPowerFailureWaitsForThePrimary(t *testing.T) {
	t.Parallel()
	c := afterPowerFailure(t)
	for _, s := range c.Replicas() {
		require.NoError(t, s.Restart(t.Context()))
	}
	m := start(t, configOf(c))
	v := until(suite.Safety(t), m, 30*time.Second, "the failover is refused", pendingFor("discarded its relay log"))
	require.Contains(t, v.Operations.Pending, "bring s1 back")
	require.Empty(suite.Safety(t), m.Operations())

	require.NoError(t, c.Primary().Restart(t.Context()))
	until(t, m, 30*time.Second, "s1 is the primary again", offers("s1"))
	inSync(t, c, "s1")
	for _, s := range c.Servers {
		require.Equal(suite.Safety(t), "1", s.MustQuery(t, "SELECT COUNT(*) FROM app.t"), s.Name())
	}
}

func TestPowerFailureWithoutOneReplica(t *testing.T) {
	t.Parallel()
	c := afterPowerFailure(t)
	for _, s := range c.Servers[:2] {
		require.NoError(t, s.Restart(t.Context()))
	}
	patient := func(cfg *monitor.Config) { cfg.Policy.FailoverTimeout = time.Hour }
	m := start(t, configOf(c, patient))
	until(t, m, 30*time.Second, "s1 waits for s3", func(v monitor.View) bool {
		f, ok := faultOf(v, "read_only_primary", "s1")
		return ok && strings.Contains(f.Text, "until s3 answers")
	})
	m.stop()

	m = start(t, configOf(c, func(cfg *monitor.Config) { cfg.Policy.FailoverTimeout = 10 * time.Second }))
	until(t, m, time.Minute, "s2 takes over", offers("s2"))
	require.True(t, lastOf(t, m, operation.Switchover).Automatic)
	require.Equal(suite.Safety(t), "1", c.Servers[1].MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	require.Equal(t, "1", c.Servers[1].MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled"))

	require.NoError(t, c.Servers[2].Restart(t.Context()))
	oneTopology(t, m, c, "s2")
}
