package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// lockAll has a session take a lock on a server, and keep it.
func lockAll(t *testing.T, s *testdb.Server, statement string) {
	t.Helper()
	conn, err := s.Root().Connx(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	_, err = conn.ExecContext(t.Context(), statement)
	require.NoError(t, err)
}

// TestFailoverDuringBackup: the server that would be promoted is being backed up. Another
// one that has the same takes its place, and the first follows it though it is still locked;
// where there is none the backup ends.
func TestFailoverDuringBackup(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	for name, x := range map[string]struct {
		cluster func(testing.TB, int) *testdb.Cluster
		lock    string
		locked  []int
		want    string
	}{
		"of one":             {prepared, readLock, []int{1}, "s3"},
		"of all":             {prepared, readLock, []int{1, 2}, "s2"},
		"of one, MySQL":      {preparedMySQL, readLock, []int{1}, "s3"},
		"of all, MySQL":      {preparedMySQL, readLock, []int{1, 2}, "s2"},
		"hot, of one, MySQL": {preparedMySQL, hotLock, []int{1}, "s3"},
		"hot, of all, MySQL": {preparedMySQL, hotLock, []int{1, 2}, "s2"},
	} {
		t.Run(name, func(t *testing.T) {
			c := x.cluster(t, 3)
			c.Primary().MustExec(t, "CREATE DATABASE shop", "CREATE TABLE shop.orders (id INT PRIMARY KEY)")
			require.NoError(t, c.WaitSync(t.Context()))
			m := start(t, configOf(c, slower))
			until(t, m, 15*time.Second, "settles", settled)
			for _, i := range x.locked {
				lockAll(t, c.Servers[i], x.lock)
			}
			require.NoError(t, c.Servers[0].Kill())
			until(t, m, 20*time.Second, x.want+" is the primary", offers(x.want))
			byName(t, c, x.want).MustExec(t, "SET SESSION lock_wait_timeout=60", "INSERT INTO shop.orders VALUES (1)")
			other := map[string]string{"s2": "s3", "s3": "s2"}[x.want]
			if x.lock == hotLock {
				until(t, m, 10*time.Second, other+" follows", replicates(other, x.want))
			}
		})
	}
}

// tableLock is what a dump takes; rowLock, an open transaction.
const (
	tableLock = "LOCK TABLES app.t READ"
	rowLock   = "SELECT * FROM app.t LOCK IN SHARE MODE"
)

// held has clients of both replicas take a lock, and changes what it is for.
func held(t *testing.T, version, lock string) (*testdb.Cluster, []*client) {
	t.Helper()
	o := testdb.Options{Version: version, Accounts: []testdb.Account{{User: "dump", Password: "d", Grants: []string{"SELECT, UPDATE, LOCK TABLES ON app.*"}}}}
	c := preparedWith(t, 3, o)
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT)", "INSERT INTO app.t VALUES (1,1)")
	require.NoError(t, c.WaitSync(t.Context()))
	var clients []*client
	for _, s := range c.Servers[1:] {
		a := mustConnect(t, s, "dump")
		a.exec("BEGIN", lock)
		clients = append(clients, a)
	}
	return c, clients
}

// TestFailoverFreesApplier: clients of all replicas hold a lock for which their SQL threads wait.
func TestFailoverFreesApplier(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct{ version, lock string }{
		"table": {"", tableLock}, "row": {"", rowLock}, "row, MySQL": {testdb.MySQL, rowLock},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, clients := held(t, x.version, x.lock)
			m := leader(t, configOf(c, slower))
			c.Primary().MustExec(t, "UPDATE app.t SET v=2")
			for _, s := range c.Replicas() {
				untilServers(t, m, time.Second, "the replicas have received it", func(t testing.TB) bool {
					position, err := c.Primary().GTID(t.Context())
					require.NoError(t, err)
					if s.MySQL() {
						const has = "SELECT GTID_SUBSET(GTID_SUBTRACT(?, @@global.gtid_executed), ?)"
						return s.MustQuery(t, has, position, mustStatus(t, s)["Retrieved_Gtid_Set"]) == "1"
					}
					return mustStatus(t, s)["Gtid_IO_Pos"] == position
				})
			}
			require.NoError(t, c.Servers[0].Kill())
			until(t, m, 20*time.Second, "s2 is the primary", offers("s2"))
			require.Equal(suite.Safety(t), "2", c.Servers[1].MustQuery(t, "SELECT v FROM app.t"))
			warnings := fmt.Sprint(m.Operations()[0].Warnings)
			require.Contains(t, warnings, "s2: its SQL thread waited for a lock of a client")
			require.Contains(t, warnings, "s2: ended dump@127.0.0.1:")
			require.Contains(t, warnings, fmt.Sprintf("connection %d", clients[0].id))
			clients[1].close()
			until(t, m, 30*time.Second, "s3 follows", replicates("s3", "s2"))
		})
	}
}

// TestBlockedApplierIsNamed: what is not ended, since it is to be kept or nothing has failed, is named.
func TestBlockedApplierIsNamed(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	c, clients := held(t, "", tableLock)
	m := leader(t, configOf(c, slower, func(cfg *monitor.Config) { cfg.Policy.KeepConnections = []string{"dump"} }))
	named := func(v monitor.View) bool {
		return v.Operations.Running != nil && contains(v.Operations.Running.Detail, "the SQL thread of s2 waits for a lock", fmt.Sprintf("(KILL %d)", clients[0].id))
	}
	c.Primary().MustExec(t, "UPDATE app.t SET v=2")
	accepted(t, m, monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
	until(t, m, 10*time.Second, "a switchover says who holds it up", named)
	until(t, m, 20*time.Second, "it is given up", func(v monitor.View) bool { return v.Operations.Running == nil })
	require.Contains(t, m.Operations()[0].Detail, fmt.Sprintf("(KILL %d)", clients[0].id))

	require.NoError(t, c.Servers[0].Kill())
	until(t, m, 20*time.Second, "a failover does", named)
	c.Servers[1].MustExec(t, fmt.Sprintf("KILL %d", clients[0].id))
	until(t, m, 10*time.Second, "s2 is the primary", offers("s2"))
	until(t, m, 40*time.Second, "so does a replica that cannot follow it", func(v monitor.View) bool {
		return contains(faultText(v, "not_joined"), "the SQL thread of s3 waits for a lock", fmt.Sprintf("(KILL %d)", clients[1].id))
	})
	clients[1].close()
	until(t, m, 30*time.Second, "s3 follows", replicates("s3", "s2"))
}

// TestWorkersThatWaitForOneAnother are no reason to end a client, whatever it has locked.
//
// Unprepared: binlog_format is STATEMENT.
func TestWorkersThatWaitForOneAnother(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true,
		ExtraArgs: []string{"--slave-parallel-threads=4", "--slave-parallel-mode=optimistic", "--binlog-format=STATEMENT"}}})
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT) ENGINE=InnoDB", "INSERT INTO app.t VALUES (1,1)",
		"CREATE TABLE app.other (id INT PRIMARY KEY) ENGINE=InnoDB", "INSERT INTO app.other VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	for _, s := range c.Servers[1:] {
		mustConnect(t, s, testdb.AppUser).exec("BEGIN", "SELECT * FROM app.other LOCK IN SHARE MODE")
	}
	m := leader(t, configOf(c, operating, slower))
	for _, s := range c.Servers[1:] {
		s.MustExec(t, "STOP SLAVE SQL_THREAD")
	}
	c.Primary().MustExec(t, "UPDATE app.t SET v=v+1+SLEEP(IF(@@global.read_only,8,0)) WHERE id=1", "UPDATE app.t SET v=9 WHERE id=1")
	suite.Eventually(t, func(t testing.TB) bool {
		return c.Servers[1].MustQuery(t, "SELECT @@gtid_slave_pos") != c.Primary().MustQuery(t, "SELECT @@gtid_binlog_pos")
	}, time.Minute, 10*time.Millisecond)
	for _, s := range c.Servers[1:] {
		s.MustExec(t, "START SLAVE SQL_THREAD")
	}
	require.NoError(t, c.Servers[0].Kill())
	until(t, m, time.Minute, "another one is the primary", otherThan("s1"))
	for _, warning := range m.Operations()[0].Warnings {
		require.NotContains(t, warning, "a lock of a client")
	}
}

// TestFailoverFreesAcknowledger has a backup on s3, without which the new primary cannot commit. The backup is killed
// only if the SQL thread that waits for it cannot be interrupted.
func TestFailoverFreesAcknowledger(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	for name, x := range map[string]struct {
		lock, change string
		survives     bool
	}{
		"read lock": {readLock, "UPDATE app.t SET v=2", false},
		"snapshot":  {"SELECT * FROM app.t", "ALTER TABLE app.t ADD w INT", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := prepared(t, 3)
			c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT)", "INSERT INTO app.t VALUES (1,1)")
			require.NoError(t, c.WaitSync(t.Context()))
			m := leader(t, configOf(c, slower))
			backup := mustConnect(t, c.Servers[2], testdb.RootUser)
			backup.exec("BEGIN", x.lock)
			c.Primary().MustExec(t, x.change)
			suite.Eventually(t, func(t testing.TB) bool {
				const waiting = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER='system user' AND STATE LIKE 'Waiting for % lock'"
				const applied = "SELECT @@gtid_binlog_pos"
				return c.Servers[2].MustQuery(t, waiting) == "1" && c.Servers[1].MustQuery(t, applied) == c.Primary().MustQuery(t, applied)
			}, time.Minute, 50*time.Millisecond)

			require.NoError(t, c.Servers[0].Kill())
			until(t, m, 20*time.Second, "s2 is the primary", offers("s2"))
			until(t, m, 20*time.Second, "s3 follows", replicates("s3", "s2"))
			c.Servers[1].MustExec(t, "INSERT INTO app.t (id) VALUES (2)")
			require.Equal(t, x.survives, backup.conn.PingContext(t.Context()) == nil)

			backup.close()
			suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
				const checksum = "SELECT CONCAT(@@gtid_binlog_pos, ' ', SUM(id), ' ', SUM(v)) FROM app.t"
				return c.Servers[2].MustQuery(t, checksum) == c.Servers[1].MustQuery(t, checksum)
			}, time.Minute, 50*time.Millisecond)
		})
	}
}
