package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func installedWith(t *testing.T, mySQL bool, change func(*Options)) *cluster {
	t.Helper()
	return scripted(t, func(o *Options) {
		if *o = o.afterPrepare(); mySQL {
			*o = o.onMySQL()
		}
		*o = o.installed()
		change(o)
	})
}

// The rejoin of s3 is held up before its login, or after it, while a failover replaces its source.
func TestLateRejoinDoesNotReturnToTheReplacedPrimary(t *testing.T) {
	t.Parallel()
	for _, mySQL := range []bool{false, true} {
		for delayed, what := range []string{"login", "batch", "login and batch"} {
			t.Run(fmt.Sprint("MySQL=", mySQL, ", slow ", what), func(t *testing.T) {
				t.Parallel()
				for ms := 500; ms < 9000; ms += 700 {
					c := installedWith(t, mySQL, func(o *Options) { o.Spares = ms%200 == 0 })
					old, late := c.servers[0], c.servers[2]
					c.inject(Fault{Kind: lateRejoinFault, A: 1, B: 3*ms + delayed})
					for range 150 {
						c.pass(100 * time.Millisecond)
						receives := slices.ContainsFunc(late.links, func(l *source) bool { return l.from == old && l.io })
						returned := c.check.published != old && receives
						require.False(t, returned, "after a delay of %d ms", 500+ms)
					}
					require.True(t, c.ran(operation.Failover))
					require.Nil(t, c.w.failed)
				}
			})
		}
	}
}

// A rejoin that a switchover has abandoned changes nothing, however long its login takes.
func TestAbandonedRejoinIsNotSent(t *testing.T) {
	t.Parallel()
	c := installedWith(t, false, func(*Options) {})
	r := c.servers[2]
	r.byHand(false, r.links[0], "")
	c.pass(3 * time.Second)
	c.leader().conns[r.index].side.login = slowness{c.w.now + time.Second, 5 * time.Second}
	c.command(c.leader(), monitor.Command{Action: monitor.ActRejoin, Server: r.name})
	c.pass(2 * time.Second)
	require.Len(t, c.leader().Operations(), 1)
	c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
	for range 100 {
		c.pass(50 * time.Millisecond)
		require.False(t, r.links[0].from == c.servers[0] && r.links[0].io)
	}
	c.offered(t, c.servers[1], "after the switchover")
}

// A backup holds up the repointing of s3 for minutes. Later operations and monitors must wait for that statement.
func TestRepointingsDoNotPileUp(t *testing.T) {
	t.Parallel()
	for _, mySQL := range []bool{false, true} {
		c := installedWith(t, mySQL, func(o *Options) { o.Backups = true })
		held := c.servers[2]
		watch := func(d time.Duration) (most int) {
			for end := c.w.now + d; c.w.now < end; c.pass(100 * time.Millisecond) {
				isStateWrite := func(row []string) bool { return strings.HasPrefix(row[4], "INSERT ") } // each gives up after a second
				most = max(most, len(slices.DeleteFunc(held.pendingStatements(nil), isStateWrite)))
			}
			return most
		}
		c.backUp(held, 3*time.Minute)
		c.pass(2 * time.Second)
		c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
		most := watch(time.Minute)
		c.offered(t, c.servers[1], "after the switchover")
		require.LessOrEqual(t, most, 1, "MySQL=%v", mySQL)
		if !mySQL { // MySQL repoints only the IO thread
			require.Contains(t, fmt.Sprint(c.leader().View().Faults), "still executing")
		}

		c.replaceMonitors()
		require.LessOrEqual(t, watch(time.Minute), 1)
		c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover, Server: "s1"})
		require.LessOrEqual(t, watch(50*time.Second), 1)

		c.pass(time.Minute)
		c.offered(t, c.servers[0], "at the end")
		require.True(t, held.links[0].from == c.servers[0] && held.links[0].io && held.links[0].sql)
	}
}
