package integration

import (
	"fmt"
	"slices"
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

// TestServerHangs stops a server's process, so that its connections stay and it
// says nothing. The simulation checks the time bounds (TestFrozenServerIsNoticedAndDelaysNoTick), and that the monitor
// keeps its role and the other votes throughout (TestNoGapInTheOffer).
func TestServerHangs(t *testing.T) {
	t.Parallel()
	inTurn(t, prepared(t, 3),
		clusterCase{"replica", func(t *testing.T, c *testdb.Cluster) { hang(t, c, 3) }},
		clusterCase{"primary", func(t *testing.T, c *testdb.Cluster) { hang(t, c, 1) }})
}

func hang(t *testing.T, c *testdb.Cluster, number int) {
	t.Helper()
	const interval, timeout = 500 * time.Millisecond, fastTimeout
	m := start(t, configOf(c, byHand, func(cfg *monitor.Config) { cfg.Interval, cfg.Timeout = interval, timeout }))
	until(t, m, 20*time.Second, "the monitor settles", func(v monitor.View) bool {
		return v.Monitor.Role == election.Primary && v.Monitor.Majority.Held == 3
	})
	server, name := c.Servers[number-1], fmt.Sprintf("s%d", number)
	var others []*testdb.Server
	holders := map[string]string{}
	for _, s := range c.Servers {
		if s != server {
			others = append(others, s)
			holders[s.Name()] = holder(t, s, locks.DefaultServerLock)
			require.NotEmpty(t, holders[s.Name()])
		}
	}
	require.NoError(t, server.Freeze())
	frozen := time.Now()
	var slowest float64
	var noticed time.Duration
	check := func(v monitor.View) {
		offersNoOther(t, v, "s1")
		slowest = max(slowest, v.TickMS)
	}
	tm := m.Timing()
	for time.Since(frozen) < tm.StaleAfter()+tm.Interval || noticed == 0 && time.Since(frozen) < time.Minute {
		v := m.View()
		check(v)
		sv := serverOf(t, v, name)
		if slices.Contains(sv.State, "Down") && noticed == 0 {
			noticed = time.Since(frozen)
			require.Equal(t, topology.TimedOut.String(), sv.Evidence)
			if number == 1 {
				require.Nil(suite.Safety(t), v.Primary)
				require.Contains(t, v.Reason, "s1 cannot take writes: timed out")
			}
		}
		time.Sleep(2 * time.Millisecond)
	}
	until(t, m, 5*time.Second, "the monitor has the other votes", func(v monitor.View) bool {
		return v.Monitor.Role == election.Primary && holdsVotes(2)(v) && (number == 1 || offers("s1")(v))
	})
	for _, s := range others {
		require.Equal(t, holders[s.Name()], holder(t, s, locks.DefaultServerLock), "another connection holds the lock of %s", s.Name())
	}
	t.Logf("down after %v (interval %v, timeout %v); the slowest tick took %.0f ms", noticed.Round(time.Millisecond), interval, timeout, slowest)
	require.NotZero(t, noticed)

	require.NoError(t, server.Thaw())
	thawed := time.Now()
	until(t, m, 10*time.Second, "the server returns", func(v monitor.View) bool {
		check(v)
		return offers("s1")(v) && v.Monitor.Majority.Held == 3 && slices.Contains(serverOf(t, v, name).State, "Running")
	})
	require.Empty(t, m.Operations())
	t.Logf("back %v after it went on", time.Since(thawed).Round(time.Millisecond))
}

// The interval is longer than the test waits, so no regular tick can notice the crash.
func TestBrokenConnectionStartsATick(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	m := start(t, configOf(c, at(10*time.Minute, time.Minute)))
	until(t, m, time.Second, "s1 answers", func(v monitor.View) bool { return v.Monitor.Primary })
	require.NoError(t, c.Primary().Kill())
	until(t, m, time.Second, "s1 is down", func(v monitor.View) bool { return slices.Contains(v.Servers[0].State, "Down") })
}
