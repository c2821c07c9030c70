package integration

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestFailoverStalledWrites has a primary that answers every query and writes
// nothing: only the write probe can tell.
func TestFailoverStalledWrites(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := start(t, configOf(c, func(cfg *monitor.Config) {
		cfg.Policy.KeepConnections = []string{testdb.RootUser} // what stalls the writes is not to be ended
	}))
	healthy := func(v monitor.View) bool { return settled(v) && offers("s1")(v) && noFaults(v) }
	until(t, m, 10*time.Second, "settles without a fault", healthy)

	probes := func(t testing.TB) int {
		const count = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='Com_insert_select'"
		n, err := strconv.Atoi(c.Primary().MustQuery(t, count))
		require.NoError(t, err)
		return n
	}
	before, began := probes(t), time.Now()
	// That s1 is offered throughout depends on the clock: see TestProbedPrimaryStaysOffered in the simulation.
	never(suite.Safety(t), m, 13*m.Timing().Interval, "another primary", otherThan("s1"))
	suite.Eventually(t, func(t testing.TB) bool { return probes(t) > before }, time.Minute, poll, "s1 is probed")
	until(t, m, 10*time.Second, "there is no fault", healthy)
	require.Empty(t, m.Operations())
	wrote := probes(t) - before
	require.LessOrEqual(t, wrote, 10+2*int(time.Since(began)/m.Timing().Interval), "an idle primary is probed about once an interval")

	conn, err := c.Primary().Root().Connx(t.Context())
	require.NoError(t, err)
	backUpThenStall(t, m, conn)
	v := until(t, m, 20*time.Second, "another primary", otherThan("s1"))
	rec := lastOf(t, m, operation.Failover)
	require.Contains(t, rec.Reason, "write probe failed")
	t.Logf("%s: %s", rec.To, rec.Reason)
	_, err = conn.ExecContext(t.Context(), "ROLLBACK")
	require.NoError(t, err)
	require.NoError(t, conn.Close())
	until(t, m, 20*time.Second, "the former primary follows", replicates("s1", v.Primary.Name))
}

// backUpThenStall locks s1 as a backup does, which is named and is no failure. Then it stalls the write probe
// with a transaction.
func backUpThenStall(t *testing.T, m running, conn *sqlx.Conn) {
	t.Helper()
	var id string
	require.NoError(t, conn.GetContext(t.Context(), &id, "SELECT CONNECTION_ID()"))
	_, err := conn.ExecContext(t.Context(), readLock)
	require.NoError(t, err)
	v := until(t, m, 20*time.Second, "the lock is named", hasFault("writes_locked", "s1"))
	f, _ := faultOf(v, "writes_locked", "s1")
	require.Contains(t, f.Remedy, "(KILL "+id+")")
	never(t, m, 3*m.Timing().Timeout, "s1 has failed", func(v monitor.View) bool {
		return serverOf(t, v, "s1").Evidence == topology.WriteFailed.String()
	})
	for _, sql := range []string{"UNLOCK TABLES", "BEGIN", "SELECT id FROM lockstep.heartbeat FOR UPDATE"} {
		_, err = conn.ExecContext(t.Context(), sql)
		require.NoError(t, err)
	}
}

// TestWriteProbeWithoutTable names what is wrong with the probe, and does nothing.
//
// Unprepared: Lockstep's tables must not exist yet.
func TestWriteProbeWithoutTable(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: testdb.Options{Operate: true, Flashback: true}})
	m := start(t, configOf(c, asInit(t)))
	v := until(t, m, 10*time.Second, "it says so", hasFault("write_probe", "s1"))
	f, _ := faultOf(v, "write_probe", "s1")
	require.Contains(t, f.Remedy, "CREATE TABLE IF NOT EXISTS `lockstep`.`heartbeat`")
	until(t, m, 10*time.Second, "s1 is offered", offers("s1"))
	never(t, m, 4*m.Timing().Interval, "a failure", func(v monitor.View) bool {
		require.False(suite.Safety(t), otherThan("s1")(v))
		return !offers("s1")(v) || v.Operations.Failed
	})
}

// TestPrimaryReturnsWithLess restarts the primary within the delay, without what
// its replicas have: it must not go on, and is replaced.
func TestPrimaryReturnsWithLess(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := start(t, configOf(c, lateFailover, func(cfg *monitor.Config) { cfg.Policy.DeadPrimaryDelay = 5 * time.Minute }))
	until(t, m, 10*time.Second, "settles", settled)
	time.Sleep(2 * time.Second) // the server's uptime counts in seconds
	require.NoError(t, c.Servers[0].Kill())
	until(t, m, 5*time.Second, "it is missed", func(v monitor.View) bool { return v.Primary == nil })
	require.NoError(t, c.Servers[0].Restart(t.Context(), "--skip-log-bin"))
	v := until(suite.Safety(t), m, 15*time.Second, "another primary", func(v monitor.View) bool {
		require.False(suite.Safety(t), offers("s1")(v) && v.Operations.Running == nil && len(m.Operations()) > 0)
		return otherThan("s1")(v)
	})
	require.Contains(t, lastOf(t, m, operation.Failover).Reason, "lacks transactions")
	until(suite.Safety(t), m, 10*time.Second, "it is read-only", func(v monitor.View) bool {
		s := serverOf(t, v, "s1")
		return s.ReadOnly != nil && *s.ReadOnly
	})
	require.NotEqual(suite.Safety(t), "s1", v.Primary.Name)
}

// TestWriteProbeWithoutReplica: after a failover nobody is left to acknowledge what the new primary
// writes. That is no reason to give it up: the former one is joined to it when it is back.
//
// Unprepared: a pair whose semi-sync was set up by hand.
func TestWriteProbeWithoutReplica(t *testing.T) {
	t.Parallel()
	c := semiSync(t, 2)
	c.Primary().MustExec(t, "CREATE DATABASE lockstep", "CREATE TABLE lockstep.heartbeat (id INT PRIMARY KEY, at DATETIME(6))")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, operating, slower, quorum(election.MajorityOfRunning), policy(func(p *operation.Policy) {
		p.WriteProbe, p.NoAcknowledger = "lockstep.heartbeat", operation.NoAcknowledgerWait
	})))
	require.NoError(t, c.Servers[0].Kill())
	until(t, m, 20*time.Second, "s2 is the primary", offers("s2"))
	until(t, m, 20*time.Second, "nobody acknowledges", hasFault("commits_wait", "s2"))
	operations := len(m.Operations())
	// The second and third commit wait with the lock on the binary log.
	committed := make(chan error, 3)
	for id := range cap(committed) {
		go func() {
			committed <- c.Servers[1].Exec(t.Context(), fmt.Sprintf("INSERT INTO lockstep.heartbeat VALUES (%d, NOW())", id+2))
		}()
		time.Sleep(100 * time.Millisecond)
	}
	// That s2 is offered throughout depends on the clock: see TestProbedPrimaryWithoutReplicaStaysOffered in the simulation.
	never(t, m, 5*m.Timing().Timeout, "s2 is given up", func(v monitor.View) bool { // after more than two write probes
		require.False(suite.Safety(t), otherThan("s2")(v))
		return serverOf(t, v, "s2").Evidence == topology.WriteFailed.String()
	})
	until(t, m, 20*time.Second, "s2 is still offered", offers("s2"))
	require.Len(t, m.Operations(), operations)
	require.NoError(t, c.Servers[0].Restart(t.Context()))
	oneTopology(t, m, c, "s2")
	for range cap(committed) {
		require.NoError(t, <-committed)
	}
	until(t, m, 20*time.Second, "all is well", func(v monitor.View) bool { return offers("s2")(v) && !hasFault("commits_wait", "s2")(v) })
}
