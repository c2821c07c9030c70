package sim

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// slowChecks shows each query on a side connection to a function, which can make it time out.
type slowChecks struct {
	*instance
	timesOut func(m *instance, server, sql string) bool
}

func (f slowChecks) Look(ctx context.Context, server, sql string) ([]sqlrows.Table, error) {
	if f.timesOut(f.instance, server, sql) {
		return nil, context.DeadlineExceeded
	}
	return f.instance.Look(ctx, server, sql)
}

func withSlowChecks(t *testing.T, timesOut func(m *instance, server, sql string) bool) *cluster {
	t.Helper()
	c := scripted(t, func(o *Options) { o.Flashback, o.WriteEvery = true, time.Hour })
	c.configure = func(m *instance, _ *monitor.Config) []monitor.Option {
		return []monitor.Option{withFleet(slowChecks{m, timesOut})}
	}
	c.replaceMonitors()
	c.rest()
	return c
}

func TestCrashedPrimaryStaysOutUntilItsTablesAreExamined(t *testing.T) {
	t.Parallel()
	slow := true
	c := withSlowChecks(t, func(_ *instance, _, sql string) bool { return slow && strings.Contains(sql, "'MyISAM'") })
	old := c.servers[0]
	c.commitOn(old)
	c.crash(old, false, time.Hour)
	c.rest()
	old.boot()
	for range 2 {
		c.rest()
		require.False(t, old.follows(c.primary()))
		require.Contains(t, c.faults(), "not_checked s1")
		c.replaceMonitors()
	}
	slow = false
	c.rest()
	require.True(t, old.follows(c.primary()))
	require.NotContains(t, c.faults(), "not_checked s1")
}

// A script may start a crashed primary and rejoin it at once.
func TestCommandWaitsBrieflyForTheSearchOfCrashedTables(t *testing.T) {
	t.Parallel()
	const retry = 10 * time.Second // of a search that has failed
	slow, failedAt := true, time.Duration(0)
	c := withSlowChecks(t, func(m *instance, _, sql string) bool {
		fails := slow && strings.Contains(sql, "'MyISAM'")
		if fails {
			failedAt = m.c.w.now
		}
		return fails
	})
	old, rejoin := c.servers[0], monitor.Command{Action: monitor.ActRejoin, Server: "s1"}
	c.commitOn(old)
	c.crash(old, false, time.Hour)
	c.rest()
	require.Empty(t, c.ask(monitor.Command{Action: monitor.ActPause}))
	old.boot()
	c.rest()
	require.Contains(t, c.ask(rejoin), "s1 is being searched", "a long search does not hold the command")

	c.w.run(failedAt + retry + 2*c.opt.Interval) // just after the next failure
	slow = false
	c.w.run(failedAt + retry - c.opt.Timeout/2)
	require.Empty(t, c.ask(rejoin))
	require.True(t, old.follows(c.primary()))
}

func TestReplicaWithUnreadSettingsIsNotPromoted(t *testing.T) {
	t.Parallel()
	c := withSlowChecks(t, func(_ *instance, server, sql string) bool { return server == "s2" && sql == settingsStatements[0] })
	c.crash(c.servers[0], false, time.Hour)
	c.rest()
	require.Equal(t, "s3", c.primary().name)
}

func TestNoMonitorIsReadyWhileACheckTimesOut(t *testing.T) {
	t.Parallel()
	slow := "nothing"
	c := withSlowChecks(t, func(_ *instance, _, sql string) bool { return strings.Contains(sql, slow) })
	for _, slow = range []string{"SQL_NO_CACHE", "Threads_connected", "master_no_tx", "nothing"} {
		c.pass(time.Minute)
		for _, m := range c.monitors {
			verdict := m.View().Readiness
			require.Equal(t, slow == "nothing", verdict.State == readiness.Ready, "%s: %+v", slow, verdict)
		}
	}
}

func TestSecondaryRestsOnlyUnderTheAllClear(t *testing.T) {
	t.Parallel()
	lists := map[*instance]int{}
	c := withSlowChecks(t, func(m *instance, _, sql string) bool {
		lists[m] += strings.Count(sql, "PROCESSLIST")
		return false
	})
	first := c.leader()
	second := c.monitors[1-first.index]
	readsWithin := func(d time.Duration) bool {
		clear(lists)
		c.pass(d)
		return lists[second] > 0
	}
	require.False(t, readsWithin(10*time.Minute))
	require.Positive(t, lists[first])

	c.servers[1].conditions.lockedAccount = c.w.now + 2*time.Minute
	require.True(t, readsWithin(70*time.Second))
	require.True(t, second.reports("replication_user"), "it has the fault that the primary monitor has")
	c.pass(5 * time.Minute)
	require.False(t, second.reports("replication_user"))
	require.False(t, readsWithin(time.Minute))

	c.kill(first, false)
	c.crash(c.servers[0], false, time.Hour)
	require.True(t, readsWithin(2*c.opt.Interval), "it looks for itself at once")
	c.rest()
	require.NotEqual(t, "s1", c.primary().name)
}

func TestStoppedPrimaryStaysOutUntilItsBinaryLogAnswers(t *testing.T) {
	t.Parallel()
	slow := true
	c := withSlowChecks(t, func(_ *instance, _, sql string) bool { return slow && strings.Contains(sql, "'run.000001' FROM") })
	old := c.servers[0]
	old.nonTransactional = [][]string{{"app.search"}}
	c.commitOn(old)
	c.rest()
	old.shutDown()
	c.rest()
	old.boot()
	c.rest()
	require.False(t, old.follows(c.primary()))
	require.Contains(t, c.faults(), "not_checked s1")
	slow = false
	c.rest()
	require.True(t, old.follows(c.primary()))
}

// slowSearch makes the search of crashed tables time out, in a fleet whose servers can change.
type slowSearch struct {
	*resizable
	slow *bool
}

func (f slowSearch) Look(ctx context.Context, server, sql string) ([]sqlrows.Table, error) {
	if *f.slow && strings.Contains(sql, "'MyISAM'") {
		return nil, context.DeadlineExceeded
	}
	return f.resizable.Look(ctx, server, sql)
}

func TestAdditionMayWaitForTheSearchOfCrashedTables(t *testing.T) {
	t.Parallel()
	slow := true
	c := scripted(t, func(o *Options) { o.Members, o.Flashback, o.WriteEvery = true, true, time.Hour })
	c.configure = func(m *instance, _ *monitor.Config) []monitor.Option {
		return []monitor.Option{withFleet(slowSearch{&resizable{m, c.names()}, &slow})}
	}
	c.replaceMonitors()
	c.rest()
	old := c.servers[0]
	c.commitOn(old)
	c.crash(old, false, time.Hour)
	c.rest()
	old.boot()
	c.rest()
	c.remove(t, "s1")
	require.Empty(t, c.answerTo(t, members.Add, "s1").Refusal)
	status := c.answerTo(t, members.Attach, "s1")
	require.Contains(t, status.Refusal, "s1 is being searched")
	require.Equal(t, 600, status.PatienceSeconds)

	slow = false
	c.runUntil(t, "the request is accepted", func() bool { return c.answerTo(t, members.Attach, "s1").Refusal == "" })
	c.runUntil(t, "s1 votes", c.votes("s1"))
}
