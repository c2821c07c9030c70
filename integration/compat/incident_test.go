package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestIncidentAndDisabledEvents lets one version report the outage of a paused cluster. The other version has never seen the
// primary, so it has only the rows "incident" and "disabled events".
func TestIncidentAndDisabledEvents(t *testing.T) { storedSince(t, "0.9.0", inheritIncident) }

func inheritIncident(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := install(t, order[0])
		c.Primary().MustExec(t, "CREATE EVENT app.runs ON SCHEDULE EVERY 1 DAY DO SET @a=1",
			"CREATE EVENT app.rests ON SCHEDULE EVERY 1 DAY DISABLE DO SET @a=1")
		first := order[0].Start(t, config)
		await(t, first, "it leads", leads)
		awaitRow(t, "disabled events", `"disabled":[`, c.Servers...)
		output(t, order[0].Ctl(), "pause", "--server", first.URL, "--timeout", "1m")
		require.NoError(t, c.Primary().Kill())
		awaitRow(t, "incident", `"outage":true`, c.Replicas()...)
		first.Stop()

		alarms := filepath.Join(t.TempDir(), "alarms")
		second := order[1].Start(t, config+fmt.Sprintf(`[[hook]]
name = "record"
events = ["alarm", "failover_done"]
only_primary_monitor = true
command = ["/bin/sh", "-c", 'echo "$LOCKSTEP_EVENT" >>"$0"', %q]
`, alarms))
		await(t, second, "the other version sees the outage", func(v monitor.View) bool { return v.Operations.Failed })
		output(t, order[1].Ctl(), "wait", "primary-monitor", "--server", second.URL, "--timeout", "1m")
		output(t, order[1].Ctl(), "resume", "--server", second.URL, "--timeout", "1m")
		v := await(t, second, "the failover ends", func(v monitor.View) bool {
			_, err := os.Stat(alarms)
			return err == nil && leads(v) && v.Operations.Running == nil
		})
		const enabledEvents = "SELECT COALESCE(GROUP_CONCAT(EVENT_NAME),'') FROM information_schema.EVENTS WHERE STATUS='ENABLED'"
		for _, s := range c.Replicas() {
			if s.Name() == v.Primary.Name {
				awaitValue(t, s, enabledEvents, "runs")
			}
		}
		second.Stop()
		require.Equal(t, "failover_done\n", readFile(t, alarms), "the alarm is not repeated")
	})
}

// TestErrantWritesAndRuns restarts the primary while no monitor runs. Only the row "errant" shows that the primary never had
// the transaction of s3, and may therefore take writes again.
func TestErrantWritesAndRuns(t *testing.T) { storedSince(t, "0.9.0", inheritErrantWrites) }

func inheritErrantWrites(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := install(t, order[0])
		s1, s3 := c.Servers[0], c.Servers[2]
		first := order[0].Start(t, config)
		await(t, first, "it leads", leads)
		s3.MustExec(t, "CREATE DATABASE stray")
		awaitRow(t, "errant", `"s3"`, c.Servers...)
		const startTime = "SELECT JSON_VALUE(value, '$.s1.start_time') FROM lockstep.state WHERE name='runs'"
		awaitRow(t, "runs", `"start_time"`, c.Servers...)
		before := s1.MustQuery(t, startTime)
		first.Stop()
		require.NoError(t, s1.Stop(t.Context()))
		require.NoError(t, s1.Restart(t.Context(), "--read-only"))

		second := order[1].Start(t, config)
		await(t, second, "the other version makes s1 writable", func(v monitor.View) bool { return leads(v) && v.Primary.Name == "s1" })
		output(t, order[1].Ctl(), "pause", "--server", second.URL, "--timeout", "1m") // the row "runs" accompanies any change
		awaitValue(t, s1, "SELECT ("+startTime+") > "+before, "1")
	})
}
