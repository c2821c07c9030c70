package integration

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestPrimaryDiesWhileItSends kills the primary when its replicas have a part of a large transaction. To
// stop replication there takes until that is rolled back, or a minute where it cannot be.
func TestPrimaryDiesWhileItSends(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"InnoDB", "MyISAM"} {
		t.Run(engine, func(t *testing.T) { diesWhileItSends(t, operated(t, 3, nil), engine) })
	}
}

// TestMySQLPrimaryDiesWhileItSends: with several workers MySQL waits for a minute, whatever the table.
func TestMySQLPrimaryDiesWhileItSends(t *testing.T) {
	t.Parallel()
	needMySQL(t)
	diesWhileItSends(t, testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Version: testdb.MySQL, Operate: true}}), "InnoDB")
}

// Unprepared: the primary has to confirm commits that no replica acknowledges.
func diesWhileItSends(t *testing.T, c *testdb.Cluster, engine string) {
	t.Helper()
	s1 := c.Primary()
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY AUTO_INCREMENT, b LONGBLOB) ENGINE="+engine, "INSERT INTO app.t (b) VALUES (REPEAT('x', 100000))")
	for range 6 {
		s1.MustExec(t, "INSERT INTO app.t (b) SELECT b FROM app.t")
	}
	require.NoError(t, c.WaitSync(t.Context()))
	var links []*link
	for _, s := range c.Replicas() {
		l := newLink(t)
		host, port := splitAddr(t, l.to(t, s1.Addr()))
		n, err := strconv.Atoi(port)
		require.NoError(t, err)
		s.MustExec(t, "STOP REPLICA", s.ChangeSource(host, n), "START REPLICA")
		require.NoError(t, s.WaitReplicating(t.Context()))
		links = append(links, l)
	}
	m := leader(t, configOf(c, operating, policy(trusted), slower))
	for _, l := range links {
		l.dropAfter(3_000_000)
	}
	s1.MustExec(t, "INSERT INTO app.t (b) SELECT b FROM app.t")
	for i, s := range c.Replicas() {
		suite.Eventually(t, func(t testing.TB) bool {
			status := mustStatus(t, s)
			return links[i].drops() && status["Read_Master_Log_Pos"] != status["Exec_Master_Log_Pos"] &&
				contains(status["Slave_SQL_Running_State"], "has read all relay log")
		}, time.Minute, 10*time.Millisecond, "%s waits for the rest", s.Name())
	}
	require.NoError(t, s1.Kill())
	for _, l := range links {
		l.set(linkReset)
	}
	next := until(t, m, 20*time.Second, "another primary", otherThan("s1")).Primary.Name
	other := map[string]string{"s2": "s3", "s3": "s2"}[next]
	require.Equal(suite.Safety(t), "1", byName(t, c, other).MustQuery(t, "SELECT @@read_only"))
	require.Len(t, m.Operations(), 1, "it took one failover")
	until(t, m, 20*time.Second, other+" follows", replicates(other, next))
	until(t, m, 20*time.Second, "it ends", func(v monitor.View) bool { return v.Operations.Running == nil })
	rec := lastOf(t, m, operation.Failover)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	unwarned(t, rec)
	byName(t, c, next).MustExec(t, "CREATE TABLE app.u (id INT PRIMARY KEY)")
	pos, err := byName(t, c, next).GTID(t.Context())
	require.NoError(t, err)
	require.NoError(suite.Safety(t), byName(t, c, other).WaitGTID(t.Context(), pos))
}

// TestPromotionThatHangs: STOP SLAVE waits there for longer than the monitor knows of its locks. What
// follows in that promotion must not open the server when nobody expects it any more.
//
// Unprepared: without semi-sync the failover does not need the blocked replica, and leaves its client alone.
func TestPromotionThatHangs(t *testing.T) {
	t.Parallel()
	c := operated(t, 3, nil)
	s2 := c.Servers[1]
	release := blockApply(t, c, s2)
	m := leader(t, configOf(c, operating, policy(trusted), policy(func(p *operation.Policy) { p.RelayLog = operation.RelayLogProceed }),
		func(cfg *monitor.Config) { cfg.Servers[2].Promotion = topology.MustNot }))
	require.NoError(t, c.Primary().Kill())
	hangs := func(t testing.TB) bool {
		return s2.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'STOP SLAVE%'") != "0"
	}
	suite.Eventually(t, hangs, time.Minute, 10*time.Millisecond)
	until(t, m, 20*time.Second, "it is given up", func(monitor.View) bool {
		return slices.ContainsFunc(m.Operations(), func(r operation.Record) bool { return r.EndedAt != nil })
	})
	time.Sleep(m.Timing().Lease)
	m.stop()
	release()
	suite.Eventually(t, func(t testing.TB) bool {
		return !hangs(t) && mustStatus(t, s2)["Slave_SQL_Running"] != "Yes"
	}, time.Minute, 10*time.Millisecond)
	time.Sleep(500 * time.Millisecond)
	require.Equal(suite.Safety(t), "1", s2.MustQuery(t, "SELECT @@read_only"))
}
