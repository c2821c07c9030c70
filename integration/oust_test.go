package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestForceReplacesAFullPrimary: the primary admits no client, and a table lock keeps it from becoming read-only. The clients
// that are connected bypass the monitors, and commit there for as long as a replica acknowledges.
func TestForceReplacesAFullPrimary(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	t.Run("MariaDB", func(t *testing.T) {
		t.Parallel()
		forceFromFull(t, testdb.Options{MaxConnections: 50})
	})
	t.Run("MySQL", func(t *testing.T) {
		t.Parallel()
		forceFromFull(t, testdb.Options{Version: testdb.MySQL, MaxConnections: 50})
	})
}

func forceFromFull(t *testing.T, o testdb.Options) {
	t.Helper()
	c := preparedWith(t, 3, o)
	old := c.Primary()
	old.MustExec(t, testdb.WriterTable(""), "CREATE TABLE app.locked (id INT PRIMARY KEY)",
		"CREATE TABLE app.t (id INT PRIMARY KEY, v INT)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, slower, policy(func(p *operation.Policy) { p.KeepConnections = []string{testdb.RootUser} })))
	secondary := start(t, configOf(c, slower, named("secondary")))
	until(t, secondary, 10*time.Second, "it follows", offers("s1"))
	address := m.View().Primary.Address
	w := testdb.StartWriter(t.Context(), func() (string, bool) { return address, true },
		testdb.WriterOptions{Clients: 4, Every: 10 * time.Millisecond, Timeout: time.Minute})
	t.Cleanup(func() { w.Stop() })
	require.NoError(t, w.WaitAcked(t.Context(), 100))
	forced := monitor.Command{Action: monitor.ActFailover, Force: true}
	refusedAs(t, m, forced, "primary_up", "use switchover")

	clients := []*client{mustConnect(t, old, testdb.RootUser)}
	clients[0].exec("LOCK TABLES app.locked WRITE")
	untilServers(t, m, 15*time.Second, "the primary refuses clients", func(testing.TB) bool {
		for idle, err := connectAs(t, old, testdb.AppUser); err == nil; idle, err = connectAs(t, old, testdb.AppUser) {
			clients = append(clients, idle)
		}
		return hasFault("max_connections", "s1")(m.View())
	})
	reply := accepted(t, m, forced)
	require.Contains(t, reply.Plan.Notes[0], "no confirmed commit is lost")
	rec := endOf(t, m, reply.ID, time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	until(t, secondary, 10*time.Second, "it follows", offers(rec.To))
	commitsOn(t, byName(t, c, rec.To), 1)

	for _, idle := range clients {
		idle.close()
	}
	until(t, m, 30*time.Second, "s1 is healed", replicates("s1", rec.To))
	w.Stop()
	nothingLost(t, w, byName(t, c, rec.To))
}
