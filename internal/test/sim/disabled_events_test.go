package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// alterNightly has an operator set the status of the event on the primary.
func (c *cluster) alterNightly(status string) {
	p := c.primary()
	for _, s := range c.servers {
		s.duties.event, s.duties.alteredOn, s.duties.alteredAt = eventDisabled, p.index, c.w.now
	}
	p.duties.event = status
}

// createNightly has an operator create the event on the primary.
func (c *cluster) createNightly(status string) {
	c.alterNightly(status)
	for _, s := range c.servers {
		s.duties.created = true
	}
}

func TestNewEventKeepsItsStatusAfterAFewSeconds(t *testing.T) {
	t.Parallel()
	for _, status := range []string{eventEnabled, "DISABLED"} {
		onBothFlavors(t, status, func(t *testing.T, c *cluster) {
			for range 2 { // the cluster's first event, and one soon after a record
				c.createNightly(status)
				c.pass(4 * time.Second)
			}
			c.crash(c.primary(), false, time.Hour)
			c.replaceMonitors()
			c.pass(time.Minute)
			require.Equal(t, status == eventEnabled, c.primary().duties.event == eventEnabled)
			require.NotContains(t, fmt.Sprint(c.leader().Operations()), "these events")
		})
	}
}

func TestEventThatIsCreatedJustBeforeACrashIsLeftDisabled(t *testing.T) {
	t.Parallel()
	for name, recorded := range map[string]bool{"without a record": false, "after a record": true} {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			if recorded {
				c.createNightly(eventEnabled)
				c.pass(time.Minute)
			}
			c.createNightly("DISABLED")
			c.crash(c.primary(), false, time.Hour)
			c.pass(time.Minute)
			require.Equal(t, eventDisabled, c.primary().duties.event)
			warnings := fmt.Sprint(c.leader().Operations())
			require.Contains(t, warnings, "is unknown: app.nightly")
			require.Contains(t, warnings, "ALTER DEFINER=`app`@`%` EVENT `app`.`nightly` ENABLE")
		})
	}
}

func TestEventKeepsItsStatusThroughFailovers(t *testing.T) {
	t.Parallel()
	for _, status := range []string{eventEnabled, "DISABLED"} {
		onBothFlavors(t, status, func(t *testing.T, c *cluster) {
			c.alterNightly(status)
			c.pass(time.Minute)
			for range 3 {
				old := c.primary()
				c.crash(old, false, time.Hour)
				c.replaceMonitors()
				c.pass(time.Minute)
				require.NotSame(t, old, c.primary())
				require.Equal(t, status == eventEnabled, c.primary().duties.event == eventEnabled)
				require.NotContains(t, fmt.Sprint(c.leader().Operations()), "these events")
				old.boot()
				c.pass(time.Minute)
				c.ask(monitor.Command{Action: monitor.ActAcknowledge})
			}
			require.Empty(t, c.ask(monitor.Command{Action: monitor.ActSwitchover}))
			c.rest()
			require.Equal(t, status == eventEnabled, c.primary().duties.event == eventEnabled)
		})
	}
}

func TestEventThatIsAlteredJustBeforeACrashIsLeftDisabled(t *testing.T) {
	t.Parallel()
	for _, status := range [][2]string{{eventEnabled, "DISABLED"}, {"DISABLED", eventEnabled}} {
		onBothFlavors(t, status[1], func(t *testing.T, c *cluster) {
			c.alterNightly(status[0])
			c.pass(time.Minute)
			c.alterNightly(status[1])
			c.crash(c.primary(), false, time.Hour)
			c.pass(time.Minute)
			require.Equal(t, eventDisabled, c.primary().duties.event)
			require.Contains(t, fmt.Sprint(c.leader().Operations()), "last recorded: app.nightly")
		})
	}
}

func TestClusterWithoutEventsStoresNoRecord(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	c.pass(time.Minute)
	require.NotContains(t, c.primary().state, "disabled events")
}
