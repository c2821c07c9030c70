package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// The block on commits ends with the monitor's connection. Without it a privileged account could commit
// between the last comparison and the promotion.
func TestSwitchoverIsUndoneWhenItsCommitBlockEnds(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	s1, s2 := c.Servers[0], c.Servers[1]
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand, policy(func(p *operation.Policy) { p.KeepConnections = []string{"root"} })))

	obstacle, err := s2.Root().BeginTx(t.Context(), nil)
	require.NoError(t, err)
	_, err = obstacle.ExecContext(t.Context(), "SELECT * FROM app.t FOR UPDATE")
	require.NoError(t, err)
	s1.MustExec(t, "INSERT INTO app.t VALUES (1)")
	s1.MustExec(t, "SET GLOBAL read_only=1") // so that the switchover does not wait for s2 beforehand
	until(t, m, time.Minute, "s1 is read-only", func(v monitor.View) bool { return v.Primary == nil })
	id := accepted(t, m, to("s2")).ID
	until(t, m, time.Minute, "s2 is catching up", func(v monitor.View) bool {
		return v.Operations.Running != nil && v.Operations.Running.Step == "s2: catch up"
	})
	s1.MustExec(t, "KILL "+holder(t, s1, locks.DefaultServerLock))
	require.NoError(t, obstacle.Rollback())

	rec := endOf(t, m, id, time.Minute)
	require.Nil(suite.Safety(t), rec.TurnedAt, "%+v", rec)
	require.Regexp(t, "connection that block(s|ed) commits on s1", rec.Detail)
	s1.MustExec(t, "SET GLOBAL read_only=0")
	until(t, m, time.Minute, "s1 is the primary again", offers("s1"))
}
