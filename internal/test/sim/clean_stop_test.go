package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func withMyISAM(t *testing.T, mySQL bool) (c *cluster, old *server) {
	c = scripted(t, func(o *Options) {
		if asPrepared(o); mySQL {
			*o = o.onMySQL()
		}
		o.WriteEvery, o.Flashback = time.Hour, mySQL
	})
	old = c.servers[0]
	old.nonTransactional = [][]string{{"app.search"}}
	c.commitOn(old)
	c.rest()
	return c, old
}

// No monitor sees the runs between the first stop and the last start, and the one that decides has not seen the failover.
func TestPrimaryWithMyISAMReturnsOnlyAfterCleanStops(t *testing.T) {
	t.Parallel()
	const clean, crash = true, false
	for name, tc := range map[string]struct {
		stops   []bool
		change  func(*server)
		returns bool
	}{
		"a shutdown":               {stops: []bool{clean}, returns: true},
		"three shutdowns":          {stops: []bool{clean, clean, clean}, returns: true},
		"a crash, then a shutdown": {stops: []bool{crash, clean}},
		"a crash in between":       {stops: []bool{clean, crash, clean}},
		"a purged crash":           {stops: []bool{crash, clean}, change: func(s *server) { s.purgedRuns = 1 }},
		"an emptied table":         {stops: []bool{clean}, change: func(s *server) { s.emptyTables = s.nonTransactional }},
	} {
		for _, mySQL := range []bool{false, true} {
			c, old := withMyISAM(t, mySQL)
			for i, isClean := range tc.stops {
				if isClean {
					old.shutDown()
				} else {
					old.crash("the test")
				}
				if i == 0 {
					c.pass(time.Minute)
					require.NotSame(t, old, c.primary(), name)
				}
				old.boot()
			}
			if tc.change != nil {
				tc.change(old)
			}
			c.replaceMonitors()
			c.pass(time.Minute)
			require.Equal(t, tc.returns, old.follows(c.primary()), "%s, MySQL %v", name, mySQL)
			require.Equal(t, !tc.returns, slices.Contains(c.faults(), "unlogged_rows s1"), "%s, MySQL %v", name, mySQL)
		}
	}
}

func TestPrimaryWithMyISAMReturnsAfterASwitchoverAndAShutdown(t *testing.T) {
	t.Parallel()
	for _, mySQL := range []bool{false, true} {
		c, old := withMyISAM(t, mySQL)
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActSwitchover}))
		until(t, c, time.Minute, time.Millisecond, func() bool { return !c.servers[1].readOnly || !c.servers[2].readOnly })
		old.shutDown() // before it has been made a replica
		c.pass(time.Minute)
		old.boot()
		c.pass(time.Minute)
		require.True(t, old.follows(c.primary()))
		require.NotContains(t, c.faults(), "unlogged_rows s1")
	}
}
