package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestCrashedPrimaryWithMyISAMIsNotRejoined(t *testing.T) {
	t.Parallel()
	for _, crashes := range []bool{true, false} {
		c := scripted(t, func(o *Options) { o.Flashback, o.WriteEvery = true, time.Hour })
		old := c.servers[0]
		old.nonTransactional = [][]string{{"app.search"}}
		if crashes {
			c.crash(old, false, time.Hour)
			c.rest()
			old.boot()
		} else {
			old.freeze(c.w.now + time.Hour)
			c.rest()
			old.goOn()
		}
		c.rest()
		require.NotEqual(t, old, c.primary())
		require.Equal(t, !crashes, old.follows(c.primary()))
		if !crashes {
			require.NotContains(t, c.faults(), "unlogged_rows s1")
			continue
		}
		c.replaceMonitors()
		c.rest()
		require.Contains(t, c.faults(), "unlogged_rows s1")
		c.command(c.leader(), monitor.Command{Action: monitor.ActRejoin, Server: "s1", Force: true})
		c.rest()
		require.True(t, old.follows(c.primary()))
		require.NotContains(t, c.faults(), "unlogged_rows s1")
	}
}

// Only lossless semi-sync shows that no client was told of the rows that the crash left outside the binary log.
func TestCrashedPrimaryWithMyISAMIsRebuilt(t *testing.T) {
	t.Parallel()
	for _, lossless := range []bool{true, false} {
		c := underPolicy(t, func(o *Options) {
			o.Flashback, o.WriteEvery, o.SemiSync = true, time.Hour, lossless
		}, func(p *operation.Policy) { p.AutoRebuild = true })
		old := c.servers[0]
		old.nonTransactional = [][]string{{"app.search"}}
		c.commitOn(old)
		c.crash(old, false, time.Hour)
		c.rest()
		old.boot()
		c.pass(time.Minute)
		require.NotEqual(t, old, c.primary())
		require.Equal(t, lossless, c.ran(operation.Rebuild))
		require.Equal(t, lossless, old.follows(c.primary()))
		require.Equal(t, !lossless, slices.Contains(c.faults(), "unlogged_rows s1"))
	}
}

func TestEveryServerHasItsOwnStamp(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(*Options) {})
	for _, s := range c.servers {
		require.Equal(t, s.name+"#0", s.state["stamp"].value)
	}
}

func TestCrashedPrimaryWithUnseenTablesIsReported(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.WriteEvery = time.Hour })
	old := c.servers[0]
	c.crash(old, false, time.Hour)
	c.rest()
	old.boot()
	old.undoing.deniedUntil = c.w.now + time.Hour
	c.rest()
	require.True(t, old.follows(c.primary()))
	c.replaceMonitors()
	c.rest()
	require.Contains(t, c.faults(), "tables_unchecked ")
	c.command(c.leader(), monitor.Command{Action: monitor.ActAcknowledge})
	c.rest()
	require.NotContains(t, c.faults(), "tables_unchecked ")
}
