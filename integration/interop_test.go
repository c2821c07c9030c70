package integration

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// TestFollowsAnotherProgram has a program that knows only the two lock names, as
// a MaxScale does, be the primary monitor.
func TestFollowsAnotherProgram(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	program := []*client{
		mustConnect(t, c.Servers[0], testdb.MonitorUser).lock(locks.DefaultServerLock, locks.DefaultPrimaryLock),
		mustConnect(t, c.Servers[1], testdb.MonitorUser).lock(locks.DefaultServerLock),
	}
	m := start(t, configOf(c))
	v := until(t, m, 5*time.Second, "the program is followed", allOf(offers("s1"), noFaults))
	require.Equal(suite.Safety(t), election.Secondary, v.Monitor.Role)
	require.Contains(t, strings.Join(v.Notes, "\n"), "server s1: the server lock is held by a program other than Lockstep (monitor@")
	require.Equal(t, "other program", serverOf(t, v, "s1").LockOwner.Kind)
	require.Equal(t, program[0].id, serverOf(t, v, "s1").PrimaryLockOwner.ConnectionID)
	// With the majority gone, it does not take the free lock. For gaps, see TestNoGapInTheOffer in the simulation.
	never(suite.Safety(t), m, 5*fastInterval, "the monitor does not follow", func(v monitor.View) bool {
		return otherThan("s1")(v) || v.Monitor.Role != election.Secondary || v.Monitor.Majority.Held != 0
	})
	until(t, m, 5*time.Second, "the program is still followed", offers("s1"))
	require.Empty(suite.Safety(t), holder(t, c.Servers[2], locks.DefaultServerLock))

	// The program moves the primary lock off s1: nothing is published.
	var released int
	require.NoError(t, program[0].conn.QueryRowContext(t.Context(), "SELECT RELEASE_LOCK(?)", locks.DefaultPrimaryLock).Scan(&released))
	require.Equal(t, 1, released)
	until(t, m, 5*time.Second, "nothing is published", func(v monitor.View) bool {
		return v.Primary == nil && strings.Contains(v.Reason, "no primary is published")
	})
	program[0].lock(locks.DefaultPrimaryLock)
	until(t, m, 5*time.Second, "the program is followed again", offers("s1"))

	left := time.Now()
	var closing sync.WaitGroup
	for _, cl := range program {
		closing.Go(cl.close)
	}
	closing.Wait()
	until(t, m, 5*time.Second, "the monitor takes over", func(v monitor.View) bool {
		return v.Monitor.Primary && v.Monitor.PrimaryLockHeld && offers("s1")(v)
	})
	t.Logf("took over %v after the program left", time.Since(left).Round(time.Millisecond))
	until(t, m, 5*time.Second, "the monitor settles", func(v monitor.View) bool { return v.Monitor.Role == election.Primary })
}

// locksOfTwoConnections has the two locks of a server on two connections:
// that is no publication, whoever they belong to.
func locksOfTwoConnections(t *testing.T, c *testdb.Cluster) {
	voter := mustConnect(t, c.Servers[0], testdb.MonitorUser).lock(locks.DefaultServerLock)
	mustConnect(t, c.Servers[1], testdb.MonitorUser).lock(locks.DefaultServerLock)
	stray := mustConnect(t, c.Servers[0], testdb.MonitorUser).lock(locks.DefaultPrimaryLock)
	m := start(t, configOf(c, watchOnly))
	v := until(t, m, 5*time.Second, "the reason is given", func(v monitor.View) bool {
		require.Nil(suite.Safety(t), v.Primary)
		return strings.Contains(v.Reason, "the primary lock on s1 is held by monitor@")
	})
	require.Contains(t, v.Reason, "the server lock by monitor@")
	require.Equal(t, stray.id, serverOf(t, v, "s1").PrimaryLockOwner.ConnectionID)
	require.Equal(t, voter.id, serverOf(t, v, "s1").LockOwner.ConnectionID)
	never(suite.Safety(t), m, time.Second, "it was followed", func(v monitor.View) bool { return v.Primary != nil || v.Monitor.Primary })
	stray.close()
	suite.Eventually(t, func(t testing.TB) bool {
		return holder(t, c.Servers[0], locks.DefaultPrimaryLock) == ""
	}, time.Minute, 5*time.Millisecond)
	voter.lock(locks.DefaultPrimaryLock)
	until(t, m, 5*time.Second, "now it is followed", offers("s1"))
}

// Unprepared: MaxScale still operates the cluster.
func TestMaxScaleSwitchesOverBesideLockstep(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true}})
	x := &maxScale{t: t, servers: c.Servers}
	x.takeLocks()
	m := start(t, configOf(c, operating, trusting(maxScaleUser)))
	until(t, m, 5*time.Second, "MaxScale is followed", offers("s1"))
	x.switchOver()
	oneTopology(t, m, c, "s2")
	require.Empty(suite.Safety(t), m.Operations())
}

// TestMaxScaleRunbook follows docs/setup/migrating.md, after the mistake of starting neither passive nor with auto_failover.
func TestMaxScaleRunbook(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	x := &maxScale{t: t, servers: c.Servers}
	x.takeLocks()
	cfg := configOf(c, trusting(maxScaleUser))
	cfg.Policy.AutoFailover, cfg.Servers[1].Maintenance = false, true
	m := start(t, cfg)
	until(t, m, 5*time.Second, "MaxScale is followed", offers("s1"))
	x.releaseLocks()
	until(t, m, 5*time.Second, "it is reported that nobody can fail over", hasFault("displaced_monitor", ""))

	cfg.Policy.AutoFailover, cfg.Passive = true, true
	require.NoError(t, m.Reconfigure(cfg))
	x.takeLocks()
	x.releaseLocks()
	never(suite.Safety(t), m, 3*fastInterval, "a passive monitor took the locks", func(v monitor.View) bool { return v.Monitor.Primary })
	x.takeLocks()

	cfg.Passive = false
	require.NoError(t, m.Reconfigure(cfg))
	until(t, m, 5*time.Second, "MaxScale is not assumed to fail over", func(v monitor.View) bool {
		unknown := func(b readiness.Blocker) bool { return b.Code == readiness.CodeHolderUnknown }
		return !v.Monitor.Passive && slices.ContainsFunc(v.Readiness.Blockers, unknown)
	})
	x.releaseLocks()
	require.Empty(t, faultText(until(t, m, 5*time.Second, "Lockstep takes over", settled), "displaced_monitor"))
	require.NoError(t, c.Primary().Kill())
	offersNoOther(t, until(t, m, 10*time.Second, "the server in maintenance is passed over", otherThan("s1")), "s3")
}
