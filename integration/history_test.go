package integration

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestHistoryIsShared(t *testing.T) {
	t.Parallel()
	sharesHistory(t, prepared(t, 3), "--read-only")
}

func TestMySQLHistoryIsShared(t *testing.T) {
	t.Parallel()
	sharesHistory(t, preparedMySQL(t, 3), "--super-read-only")
}

func sharesHistory(t *testing.T, c *testdb.Cluster, readOnlyFlag string) {
	t.Helper()
	const who = `o'neil\ 🐬`
	berlin := patient(t, configOf(c, noRejoin, slower, named("berlin")))
	watcher := start(t, configOf(c, slower, named("watcher"), func(cfg *monitor.Config) { cfg.Passive = true }))
	shows := func(m running) {
		t.Helper()
		until(t, m, 20*time.Second, "shows the history", func(monitor.View) bool { return reflect.DeepEqual(m.History(), berlin.History()) })
		require.Empty(t, m.Operations(), "hooks and traces follow this list")
	}
	only := func(i int) monitor.Config {
		return configOf(c, slower, func(cfg *monitor.Config) { cfg.Servers = cfg.Servers[i : i+1] })
	}
	stored := func(primary string, servers ...int) {
		t.Helper()
		for _, i := range servers {
			if c.Primary().MySQL() && serverName(i) != primary {
				continue
			}
			until(t, berlin, 20*time.Second, serverName(i)+" has the history", func(monitor.View) bool {
				list, err := monitor.ReadHistory(t.Context(), only(i))
				return err == nil && reflect.DeepEqual(list, berlin.History())
			})
		}
	}
	before, err := c.Primary().GTID(t.Context())
	require.NoError(t, err)

	reply, err := berlin.Command(monitor.ContextWithRequester(t.Context(), who), to("s2"))
	require.NoError(t, err)
	own := endOf(t, berlin, reply.ID, 15*time.Second)
	stored("s2", 0, 1, 2)
	shows(watcher)
	got := watcher.History()[0]
	require.Equal(t, []string{reply.ID, operation.Done, "berlin", who}, []string{got.ID, got.Outcome, got.Monitor, got.RequestedBy})
	require.Len(t, got.Steps, len(own.Steps))
	_, err = watcher.Command(t.Context(), to("s1"))
	require.ErrorContains(t, err, "the primary monitor is berlin")

	// A MariaDB server that is down during a failover gets the record later.
	require.NoError(t, c.Servers[1].Kill())
	v := until(t, berlin, 30*time.Second, "fails over", func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != "s2" })
	endOfLast(t, berlin, operation.Failover)
	stored(v.Primary.Name, 0, 2)
	direct, err := monitor.ReadHistory(t.Context(), configOf(c, slower))
	require.NoError(t, err)
	require.Equal(t, operation.Failover, direct[0].Kind)
	require.Equal(t, reply.ID, direct[len(direct)-1].ID, "the switchover outlives the primary that it made")
	require.NoError(t, c.Servers[1].Restart(t.Context(), readOnlyFlag))
	stored(v.Primary.Name, 1)
	for _, s := range c.Servers {
		after, err := s.GTID(t.Context())
		require.NoError(t, err)
		require.Equal(suite.Safety(t), before, after, "nothing is written to the binary log")
	}
	if c.Primary().MySQL() {
		sealed(t, berlin, c, v.Primary.Name)
		bystander := map[string]int{"s1": 2, "s3": 0}[v.Primary.Name]
		list, err := monitor.ReadHistory(t.Context(), only(bystander))
		require.NoError(t, err)
		require.Empty(t, list, "super_read_only is never turned off for the history")
	}

	berlin.stop()
	shows(start(t, configOf(c, noRejoin, slower, named("berlin"))))

	_, err = monitor.ReadHistory(t.Context(), configOf(c, slower, func(cfg *monitor.Config) {
		cfg.User, cfg.Password = testdb.AppUser, testdb.AppPassword
	}))
	require.ErrorContains(t, err, "grant it SELECT ON `lockstep`.*")
}

// TestMySQLReplicaGetsTheHistoryTable: a logged statement that reads the primary's table would stop a replica without one.
func TestMySQLReplicaGetsTheHistoryTable(t *testing.T) {
	t.Parallel()
	c := preparedMySQL(t, 3)
	c.Primary().MustExec(t, "DROP DATABASE lockstep")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, slower))
	untilServers(t, m, 20*time.Second, "s2 has the table", func(t testing.TB) bool {
		const tables = "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA='lockstep' AND TABLE_NAME='history'"
		return c.Servers[1].MustQuery(t, tables) == "1"
	})
}
