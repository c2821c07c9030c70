package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// busyCluster has a fault that only the primary monitor can find.
func busyCluster(t *testing.T) (c *cluster, secondary *instance) {
	t.Helper()
	c = probedCluster(t, false)
	c.commitLarge(c.leader(), 80*time.Second, time.Second)
	return c, c.monitors[slices.IndexFunc(c.monitors, func(m *instance) bool { return m != c.leader() })]
}

func TestSecondaryShowsTheReport(t *testing.T) {
	t.Parallel()
	c, m := busyCluster(t)
	c.pass(time.Minute)
	require.Nil(t, c.w.failed)
	shown := m.View().WithReport()
	require.Equal(t, &monitor.ReportView{Monitor: c.leader().name, Known: true}, shown.Report)
	require.Equal(t, monitor.HealthCritical, shown.Health)
	require.Equal(t, "primary_busy", shown.Diagnoses[0].Code)
	require.NotContains(t, fmt.Sprint(m.View().Faults), "primary_busy", "ports and hooks see only what the monitor knows itself")

	c.pass(2 * time.Minute)
	require.Nil(t, c.w.failed)
	require.Empty(t, m.View().WithReport().Faults)
}

func TestUnreadableReportIsAFault(t *testing.T) {
	t.Parallel()
	c, m := busyCluster(t)
	for _, s := range c.servers {
		s.full = c.w.now + time.Minute
	}
	c.pass(50 * time.Second)
	require.True(t, unreadable(m.View().WithReport()))
	c.pass(time.Minute)
	require.True(t, m.View().WithReport().Report.Known)
}

func TestSecondaryKnowsThatANewPrimaryMonitorMaySettle(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*cluster){
		"a takeover":       func(c *cluster) { c.killForGood(c.leader()) },
		"all monitors new": (*cluster).replaceMonitors,
	} {
		c, settling := scripted(t, func(o *Options) { o.Monitors = 3 }), 0
		change(c)
		c.pass(c.opt.Interval) // until its next probe, a secondary cannot know
		for range 200 {
			c.pass(100 * time.Millisecond)
			for _, m := range c.secondaries() {
				if v := m.View().WithReport(); c.leader() == nil && v.Report != nil && v.Holder != monitor.HolderNone {
					settling++
					require.True(t, v.Report.Recent, name)
				}
			}
		}
		require.NotZero(t, settling, name)
		require.False(t, c.secondaries()[0].View().WithReport().Report.Recent, name)
	}
}
