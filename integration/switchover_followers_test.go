package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestSwitchoverNeedsAFollower(t *testing.T) {
	t.Parallel()
	switchoverNeedsAFollower(t, prepared(t, 3))
}

func TestMySQLSwitchoverNeedsAFollower(t *testing.T) {
	t.Parallel()
	switchoverNeedsAFollower(t, preparedMySQL(t, 3))
}

func switchoverNeedsAFollower(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	old, next, third := c.Servers[0], c.Servers[1], c.Servers[2]
	firewall := newLink(t)
	private := firewall.to(t, next.Addr())
	m := leader(t, configOf(c, byHand, slower, func(cfg *monitor.Config) { cfg.Servers[1].PrivateAddress = private }))

	firewall.set(linkDrop)
	_, err := m.Command(t.Context(), to("s2"))
	require.NoError(t, err)
	rec := endOfLast(t, m, operation.Switchover)
	require.Equal(t, operation.Undone, rec.Outcome, rec.Detail)
	require.Contains(t, rec.Detail, "s3 has had no answer from s2 at "+private)
	old.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")

	firewall.set(linkPass)
	until(t, m, time.Minute, "s3 has returned", func(v monitor.View) bool { return v.Servers[2].Source == "s1" && offers("s1")(v) })
	require.NoError(t, third.WaitReplicating(t.Context()))
	require.NoError(t, c.WaitSync(t.Context()))
	done(t, m, to("s2"))

	// s3 has connected before s2 turned semi-sync on, and must acknowledge all the same.
	old.MustExec(t, "STOP REPLICA")
	next.MustExec(t, "INSERT INTO app.t VALUES (1)")
}
