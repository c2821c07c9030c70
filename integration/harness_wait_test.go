// Helpers that wait for a condition, and the conditions.

package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// patience is how much longer than it should everything may take on a busy machine. No
// test measures time by the limit of a wait.
const patience = 6

// waitLimit is how long to wait for something that usually takes the given time.
func waitLimit(usually time.Duration) time.Duration { return max(patience*usually, time.Minute) }

// poll is the time between two checks of a condition.
const poll = 20 * time.Millisecond

// until waits for a condition on a view, and fails with the last view. usually is how long that takes on an
// idle machine. It asserts nothing: the limit is waitLimit(usually), which is at least a minute.
func until(t testing.TB, m running, usually time.Duration, what string, ok func(v monitor.View) bool) monitor.View {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit(usually))
	defer cancel()
	var last monitor.View
	for ctx.Err() == nil {
		if last = m.View(); ok(last) && !slices.ContainsFunc(last.Servers, notProbed) {
			return last
		}
		time.Sleep(poll)
	}
	t.Fatalf("not within %v: %s\n%s", waitLimit(usually), what, viewSummary(last))
	return last
}

// untilServers is until for a condition that queries servers. A query that fails is repeated.
func untilServers(t testing.TB, m running, usually time.Duration, what string, ok suite.Condition) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool {
		if !ok(t) {
			t.Fatal(viewSummary(m.View()))
		}
		return true
	}, waitLimit(usually), poll, what)
}

func viewSummary(v monitor.View) string {
	return fmt.Sprintf("role %s (%s)\nprimary %v (%s)\nfaults %v", v.Monitor.Role, v.Monitor.Reason, v.Primary, v.Reason, v.Faults)
}

// never checks for a time that no view has a property.
func never(t testing.TB, m running, d time.Duration, what string, bad func(monitor.View) bool) {
	t.Helper()
	for deadline := time.Now().Add(d); time.Now().Before(deadline); time.Sleep(poll / 4) {
		if v := m.View(); bad(v) {
			t.Fatalf("%s\n%s", what, viewSummary(v))
		}
	}
}

// ticksLater waits for some more ticks, and checks each view.
func ticksLater(t testing.TB, m running, n uint64, check func(v monitor.View)) {
	t.Helper()
	tick := m.View().Tick
	until(t, m, 10*time.Second, "some ticks later", func(v monitor.View) bool {
		check(v)
		return v.Tick > tick+n
	})
}

// inSync waits until all servers have what the primary has.
func inSync(t testing.TB, c *testdb.Cluster, primary string) {
	t.Helper()
	var pos string
	for i, s := range c.Servers {
		if fmt.Sprintf("s%d", i+1) == primary {
			var err error
			pos, err = s.GTID(t.Context())
			require.NoError(t, err)
		}
	}
	for i, s := range c.Servers {
		if fmt.Sprintf("s%d", i+1) != primary {
			require.NoError(suite.Safety(t), s.WaitGTID(t.Context(), pos))
		}
	}
}

// inSyncExcept waits until the servers but one have what the primary has.
func inSyncExcept(t testing.TB, c *testdb.Cluster, primary string, except int) {
	t.Helper()
	var rest testdb.Cluster
	rest.Servers = append(rest.Servers, c.Servers...)
	rest.Servers[except] = nil
	var pos string
	for i, s := range rest.Servers {
		if s != nil && serverName(i) == primary {
			pos = s.MustQuery(t, "SELECT @@gtid_binlog_pos")
		}
	}
	for i, s := range rest.Servers {
		if s != nil && serverName(i) != primary {
			require.NoError(suite.Safety(t), s.WaitGTID(t.Context(), pos))
		}
	}
}

// oneTopology waits until a server is the primary and all others are its replicas,
// and checks that the servers themselves say so.
func oneTopology(t testing.TB, m running, c *testdb.Cluster, primary string) {
	t.Helper()
	until(t, m, 10*time.Second, primary+" is offered", offers(primary))
	for i, s := range c.Servers {
		if name := serverName(i); name != primary {
			until(t, m, 10*time.Second, name+" replicates from "+primary, replicates(name, primary))
			require.Equal(suite.Safety(t), "1", s.MustQuery(t, "SELECT @@read_only"), name)
		} else {
			require.Equal(suite.Safety(t), "0", s.MustQuery(t, "SELECT @@read_only"), name)
			require.True(t, alone(t, s), name)
		}
	}
	inSync(t, c, primary)
}

// noLocks waits until no lock is held on any server, and checks that none comes.
func noLocks(t testing.TB, within time.Duration, servers ...*testdb.Server) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool {
		for _, s := range servers {
			if holder(t, s, locks.DefaultServerLock)+holder(t, s, locks.DefaultPrimaryLock) != "" {
				return false
			}
		}
		return true
	}, waitLimit(within), poll, "no lock is left")
}

// notProbed is true of a server whose first answer was too late for the first tick.
func notProbed(s monitor.ServerView) bool { return s.Evidence == topology.NotAsked.String() }

func offers(name string) func(monitor.View) bool {
	return func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name == name }
}

// otherThan accepts a view that offers a server, but not the named one.
func otherThan(name string) func(monitor.View) bool {
	return func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != name }
}

// offersNoOther requires that a view offers one of the named servers, or none.
func offersNoOther(t testing.TB, v monitor.View, names ...string) {
	t.Helper()
	if v.Primary != nil {
		require.Contains(suite.Safety(t), names, v.Primary.Name, "a wrong primary is offered")
	}
}

// allOf accepts a view that meets every condition.
func allOf(conditions ...func(monitor.View) bool) func(monitor.View) bool {
	return func(v monitor.View) bool {
		return !slices.ContainsFunc(conditions, func(ok func(monitor.View) bool) bool { return !ok(v) })
	}
}

func holdsVotes(n int) func(monitor.View) bool {
	return func(v monitor.View) bool { return v.Monitor.Majority.Held == n }
}

func settled(v monitor.View) bool { return v.Monitor.Role == election.Primary && v.Primary != nil }

func replicates(server, source string) func(monitor.View) bool {
	return func(v monitor.View) bool {
		for _, s := range v.Servers {
			if s.Name == server {
				return s.Source == source && len(s.Replication) == 1 && s.Replication[0].IO == "Yes" && s.Replication[0].SQL == "Yes" &&
					s.ReadOnly != nil && *s.ReadOnly
			}
		}
		return false
	}
}

func hasFault(code, server string) func(monitor.View) bool {
	return func(v monitor.View) bool { _, ok := faultOf(v, code, server); return ok }
}

// hasRemedy accepts a view with a fault whose remedy contains a text.
func hasRemedy(code, server, text string) func(monitor.View) bool {
	return func(v monitor.View) bool { f, _ := faultOf(v, code, server); return strings.Contains(f.Remedy, text) }
}

func noFaults(v monitor.View) bool { return len(v.Faults) == 0 }

func faultOf(v monitor.View, code, server string) (monitor.FaultView, bool) {
	i := slices.IndexFunc(v.Faults, func(f monitor.FaultView) bool { return f.Code == code && f.Server == server })
	if i < 0 {
		return monitor.FaultView{}, false
	}
	return v.Faults[i], true
}

// faultText is that of the first fault with a code, "" for none.
func faultText(v monitor.View, code string) string {
	for _, f := range v.Faults {
		if f.Code == code {
			return f.Text
		}
	}
	return ""
}

func serverOf(t testing.TB, v monitor.View, name string) monitor.ServerView {
	t.Helper()
	i := slices.IndexFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == name })
	require.GreaterOrEqual(t, i, 0, "no server %s", name)
	return v.Servers[i]
}

func contains(s string, parts ...string) bool {
	for _, p := range parts {
		if !strings.Contains(s, p) {
			return false
		}
	}
	return true
}
