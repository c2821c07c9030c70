package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func trusting(users ...string) func(*monitor.Config) {
	return func(cfg *monitor.Config) { cfg.TrustedLockUsers = users }
}

// killsIt checks that a fault says how to end a connection.
func killsIt(t *testing.T, v monitor.View, code, server string, c *client) {
	t.Helper()
	f, ok := faultOf(v, code, server)
	require.True(t, ok, "%v", v.Faults)
	require.Contains(t, f.Text, "app@127.0.0.1:")
	require.Contains(t, f.Text, fmt.Sprintf("connection %d", c.id))
	require.Contains(t, f.Remedy, fmt.Sprintf("KILL %d on %s", c.id, server))
}

// TestLocksOfOthers has applications hold the locks. The monitors only watch, because others would end those connections.
func TestLocksOfOthers(t *testing.T) {
	t.Parallel()
	inTurn(t, preparedWith(t, 3, testdb.Options{Accounts: []testdb.Account{account("blind", "REPLICA MONITOR ON *.*")}}),
		clusterCase{"server lock", forgedServerLock},
		clusterCase{"primary lock", forgedPrimaryLock},
		clusterCase{"server lock of the primary", forgedServerLockOfPrimary},
		clusterCase{"trusted account", trustedLockUsers},
		clusterCase{"two connections", locksOfTwoConnections},
		clusterCase{"holder that cannot be seen", missingProcessPrivilege},
		clusterCase{"publication", forgedPublication})
}

func forgedServerLock(t *testing.T, c *testdb.Cluster) {
	forger := mustConnect(t, c.Servers[2], testdb.AppUser).lock(locks.DefaultServerLock)
	m := start(t, configOf(c, watchOnly, named("a")))
	until(t, m, 5*time.Second, "s1 is offered", allOf(offers("s1"), holdsVotes(2)))
	v := until(t, m, 5*time.Second, "the fault", hasFault("forged_server_lock", "s3"))
	killsIt(t, v, "forged_server_lock", "s3", forger)
	owner := serverOf(t, v, "s3").LockOwner
	require.NotNil(t, owner)
	require.Equal(t, "app", owner.User)
	require.False(t, owner.Trusted)

	other := start(t, configOf(c, watchOnly, named("b")))
	v = until(t, other, 5*time.Second, "the secondary follows", offers("s1"))
	require.Equal(suite.Safety(t), election.Secondary, v.Monitor.Role)

	// The remedy works.
	c.Servers[2].MustExec(t, fmt.Sprintf("KILL %d", forger.id))
	until(t, m, 5*time.Second, "the vote is got", func(v monitor.View) bool { return v.Monitor.Majority.Held == 3 && noFaults(v) })
}

// forgedPrimaryLock takes the primary lock of the primary server, alone and
// with the server lock, before the monitors come.
func forgedPrimaryLock(t *testing.T, c *testdb.Cluster) {
	forger := mustConnect(t, c.Servers[0], testdb.AppUser).lock(locks.DefaultPrimaryLock)
	m := start(t, configOf(c, watchOnly, named("a")))
	v := until(t, m, 5*time.Second, "the majority is held", allOf(holdsVotes(3), hasFault("forged_primary_lock", "s1")))
	killsIt(t, v, "forged_primary_lock", "s1", forger)
	v = until(t, m, 5*time.Second, "the monitor settles", settled)
	offersNoOther(t, v, "s1")
	require.False(t, v.Monitor.PrimaryLockHeld)

	other := start(t, configOf(c, watchOnly, named("b")))
	v = until(t, other, 5*time.Second, "the fault", hasFault("forged_primary_lock", "s1"))
	killsIt(t, v, "forged_primary_lock", "s1", forger)
	require.Contains(t, v.Reason, "not trusted")
	never(suite.Safety(t), other, time.Second, "a forged lock was followed", func(v monitor.View) bool { return v.Primary != nil })

	c.Servers[0].MustExec(t, fmt.Sprintf("KILL %d", forger.id))
	until(t, other, 5*time.Second, "the secondary follows", offers("s1"))
}

// forgedPublication has an application hold both locks of a replica, on one
// connection, while there are monitors.
func forgedPublication(t *testing.T, c *testdb.Cluster) {
	forger := mustConnect(t, c.Servers[1], testdb.AppUser).lock(locks.DefaultServerLock, locks.DefaultPrimaryLock)
	c.Servers[1].MustExec(t, "SET GLOBAL read_only=0")
	defer c.Servers[1].MustExec(t, "SET GLOBAL read_only=1")
	m := start(t, configOf(c, watchOnly, named("a")))
	other := start(t, configOf(c, watchOnly, named("b")))
	both := []running{m, other}
	for _, x := range both {
		v := until(t, x, 5*time.Second, "s1 is offered", func(v monitor.View) bool {
			require.False(suite.Safety(t), offers("s2")(v), "the forged lock was followed")
			return offers("s1")(v) && hasFault("forged_primary_lock", "s2")(v) && hasFault("forged_server_lock", "s2")(v)
		})
		killsIt(t, v, "forged_server_lock", "s2", forger)
		killsIt(t, v, "forged_primary_lock", "s2", forger)
	}
	for _, x := range both {
		never(t, x, time.Second, "s1 is no longer offered", func(v monitor.View) bool {
			offersNoOther(t, v, "s1")
			return !offers("s1")(v)
		})
	}
	roles := []election.Role{m.View().Monitor.Role, other.View().Monitor.Role}
	require.Contains(suite.Safety(t), roles, election.Secondary)
	require.NotEqual(t, roles[0], roles[1])

	// On a majority it keeps the monitors from electing, and is still not followed.
	m.stop()
	other.stop()
	mustConnect(t, c.Servers[0], testdb.AppUser).lock(locks.DefaultServerLock, locks.DefaultPrimaryLock)
	m = start(t, configOf(c, watchOnly, named("c")))
	v := until(t, m, 5*time.Second, "the fault", hasFault("forged_server_lock", "s1"))
	require.Nil(suite.Safety(t), v.Primary)
	never(suite.Safety(t), m, time.Second, "a forged lock was followed", func(v monitor.View) bool {
		return v.Primary != nil || v.Monitor.Primary
	})
}

// forgedServerLockOfPrimary takes the vote of the primary server itself.
func forgedServerLockOfPrimary(t *testing.T, c *testdb.Cluster) {
	forger := mustConnect(t, c.Servers[0], testdb.AppUser).lock(locks.DefaultServerLock)
	m := start(t, configOf(c, watchOnly))
	v := until(t, m, 5*time.Second, "the monitor settles", func(v monitor.View) bool { return v.Monitor.Role == election.Primary })
	require.Equal(t, 2, v.Monitor.Majority.Held)
	killsIt(t, v, "forged_server_lock", "s1", forger)
	t.Logf("while the server lock of s1 is forged: primary %v (%s)", v.Primary, v.Reason)
	if v.Primary == nil {
		require.Contains(t, v.Reason, "s1")
	}
	c.Servers[0].MustExec(t, fmt.Sprintf("KILL %d", forger.id))
	until(t, m, 5*time.Second, "s1 is offered and published", func(v monitor.View) bool { return offers("s1")(v) && v.Monitor.PrimaryLockHeld })
}

func trustedLockUsers(t *testing.T, c *testdb.Cluster) {
	app := mustConnect(t, c.Servers[0], testdb.AppUser).lock(locks.DefaultServerLock, locks.DefaultPrimaryLock)
	app2 := mustConnect(t, c.Servers[1], testdb.AppUser).lock(locks.DefaultServerLock)
	m := start(t, configOf(c, watchOnly, trusting("someone", testdb.AppUser)))
	v := until(t, m, 5*time.Second, "the trusted account is followed", allOf(offers("s1"), noFaults))
	require.Equal(suite.Safety(t), election.Secondary, v.Monitor.Role)
	require.Equal(t, 2, v.Monitor.Majority.Others)
	require.True(t, serverOf(t, v, "s1").PrimaryLockOwner.Trusted)
	app.close()
	app2.close()
	until(t, m, 5*time.Second, "the monitor takes over", func(v monitor.View) bool { return v.Monitor.Primary && offers("s1")(v) })
}

// TestForgedPrimaryLockOfCandidate: an application has the primary lock of replicas. One of them becomes the
// primary only where there is no other, and without that lock, so that every monitor follows.
func TestForgedPrimaryLockOfCandidate(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		forged []int
		want   string
	}{"of one": {[]int{1}, "s3"}, "of all": {[]int{1, 2}, "s2"}} {
		t.Run(name, func(t *testing.T) {
			c := prepared(t, 3)
			kept := policy(func(p *operation.Policy) { p.KeepConnections = append(p.KeepConnections, testdb.AppUser) }) // or they end at once
			m := leader(t, configOf(c, kept, named("a")))
			other := start(t, configOf(c, kept, named("b")))
			var forgers []*client
			for _, i := range x.forged {
				forgers = append(forgers, mustConnect(t, c.Servers[i], testdb.AppUser).lock(locks.DefaultPrimaryLock))
				until(t, m, 5*time.Second, "the fault", hasFault("forged_primary_lock", serverName(i)))
			}
			until(t, other, 10*time.Second, "the other monitor follows", offers("s1"))
			refusedAs(t, m, monitor.Command{Action: monitor.ActSwitchover, Server: "s2"}, "forged_primary_lock", fmt.Sprintf("KILL %d on s2", forgers[0].id))
			require.NoError(t, c.Servers[0].Kill())
			for _, each := range []running{m, other} {
				until(t, each, 20*time.Second, x.want+" is the primary", offers(x.want))
			}
		})
	}
}
