package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// withClosedBinlog has s1 confirm a write without logging it, and requires that the monitors stop all further ones.
func withClosedBinlog(t *testing.T) (c *cluster, s1 *server) {
	t.Helper()
	c = scripted(t, func(o *Options) { asPrepared(o); o.Rebuild = true })
	s1 = c.servers[0]
	s1.closeBinlog()
	c.commitOn(s1)
	require.NotZero(t, s1.closedLog.rows)
	c.pass(3 * c.opt.Interval)
	c.waits(t)
	for _, m := range c.monitors {
		_, _, advertised := m.Primary()
		require.False(t, advertised, m.name)
	}
	require.Contains(t, faultCodes(c.leader()), "binlog_closed")
	return c, s1
}

func (c *cluster) ask(cmd monitor.Command) (refusal string) {
	c.command(c.leader(), cmd)
	c.rest()
	if c.w.failed != nil { // the run has stopped, so no answer would come
		return c.w.failed.Error()
	}
	last := c.told[len(c.told)-1]
	<-last.done
	return last.refusal
}

func TestUnloggedRowsOutlastRestartsAndMonitors(t *testing.T) {
	t.Parallel()
	c, s1 := withClosedBinlog(t)
	c.rest()
	c.waits(t)
	s1.crash("crash")
	c.replaceMonitors()
	c.rest()
	c.waits(t)
	s1.boot()
	c.replaceMonitors()
	c.rest()
	c.waits(t)
	require.Subset(t, faultCodes(c.leader()), []string{"read_only_primary", "unlogged_rows"})

	// The operator keeps the rows.
	s1.readOnly, s1.opened, s1.semi.primary = false, true, true
	c.rest()
	c.offered(t, s1, "it was made writable")
	require.False(t, c.leader().View().Readiness.Ready)
	for _, name := range []string{"s2", "s3"} {
		require.Contains(t, faultCodes(c.leader()), "unlogged_rows")
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActRebuild, Server: name}))
	}
	for _, m := range c.monitors {
		require.Empty(t, faultCodes(m), m.name)
	}
	require.True(t, c.leader().View().Readiness.Ready)
}

func TestUnloggedRowsStayOnTheFormerPrimary(t *testing.T) {
	t.Parallel()
	c, s1 := withClosedBinlog(t)
	require.Contains(t, c.ask(monitor.Command{Action: monitor.ActSwitchover, Server: "s2"}), "s2 may lack rows")
	require.Empty(t, c.ask(monitor.Command{Action: monitor.ActSwitchover, Server: "s2", Force: true}))
	c.offered(t, c.servers[1], "forced")
	s1.crash("crash")
	s1.boot()
	c.replaceMonitors()
	c.rest()
	require.Empty(t, s1.links, "it is not rejoined")
	require.Contains(t, c.ask(monitor.Command{Action: monitor.ActRebuild, Server: "s1"}), "s1 may have rows")
	require.Empty(t, c.ask(monitor.Command{Action: monitor.ActRebuild, Server: "s1", Force: true}))
	require.Empty(t, faultCodes(c.leader()))
}

func TestASecondaryRemembersAClosedBinlog(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { asPrepared(o); o.Timeout = 3 * time.Second })
	s1 := c.servers[0]
	c.freeze(c.leader(), time.Hour)
	s1.closeBinlog()
	c.pass(7 * time.Second)
	require.Nil(t, c.servers[1].locks[primaryLock])
	require.False(t, s1.readOnly, "no monitor could act yet")
	s1.crash("crash")
	s1.boot()
	c.rest()
	c.waits(t)
	require.Contains(t, faultCodes(c.monitors[1]), "unlogged_rows")
}

func TestAReplicaWithAClosedBinlogIsNotPromoted(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { asPrepared(o); o.WriteEvery = time.Hour })
	c.servers[1].closeBinlog()
	c.rest()
	c.offered(t, c.servers[0], "only a replica is affected")
	require.Equal(t, []string{"binlog_closed"}, faultCodes(c.leader()))
	c.servers[0].crash("crash")
	c.rest()
	c.offered(t, c.servers[2], "after the failover")
}
