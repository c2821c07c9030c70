package compat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestManualChangeRestartAndStrictMode lets each version continue from the rows "by hand", "restarting" and "strict mode off".
func TestManualChangeRestartAndStrictMode(t *testing.T) { storedSince(t, "0.8.0", inheritManualChange) }

func inheritManualChange(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := install(t, order[0])
		s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
		first := order[0].Start(t, config)
		suite.Eventually(t, func(t testing.TB) bool {
			return strings.Count(s1.MustQuery(t, selectRow, "by hand"), `"settled":true`) == 3
		}, time.Minute, 50*time.Millisecond, "all servers have a baseline")
		output(t, p.ctlFor(order[0]), "switchover", "--from", "s2", "--yes", "--server", first.URL, "--timeout", "1m")
		awaitRow(t, "restarting s2", "{}", c.Servers...)
		s3.MustExec(t, "STOP REPLICA", "RESET REPLICA ALL")
		awaitRow(t, "by hand", `"change":"detached"`, c.Servers...)
		first.Stop()
		if !s2.MySQL() {
			leaveStrictModeOff(t, c, s2)
		}

		second := order[1].Start(t, config)
		await(t, second, "it knows of the restart, and leaves s3 to the operator", func(v monitor.View) bool {
			return leads(v) && v.Servers[1].Restarting && strings.Contains(fault(v, "not_joined", "s3").Remedy, "lockstepctl rejoin s3")
		})
		if !s2.MySQL() {
			awaitValue(t, s2, "SELECT @@gtid_strict_mode", "1")
			awaitRow(t, "strict mode off", "{}", c.Servers...)
		}
		require.Contains(t, s1.MustQuery(t, selectRow, "by hand"), `"change":"detached"`)
		output(t, p.ctlFor(order[1]), "call", "rejoin", "s3", "--server", second.URL, "--timeout", "1m")
		require.NoError(t, c.WaitSync(t.Context()))
	})
}

// leaveStrictModeOff leaves a replica as 0.8.0 does if it stops just before the end of its repair of errant transactions.
// The release's own run shows that the row is right.
func leaveStrictModeOff(t *testing.T, c *testdb.Cluster, replica *testdb.Server) {
	t.Helper()
	table := statetable.Table{Schema: "lockstep", Cluster: replica.MustQuery(t, "SELECT cluster FROM lockstep.state WHERE name='primary'")}
	value := fmt.Sprintf("{%q:%q}", replica.Name(), replica.MustQuery(t, "SELECT @@gtid_slave_pos"))
	row := statetable.Row{Name: "strict mode off", Value: value, Version: 100, Writer: "killed"}
	for _, s := range c.Servers {
		s.MustExec(t, "SET STATEMENT sql_log_bin=0 FOR "+table.Upsert(row))
	}
	replica.MustExec(t, "SET GLOBAL gtid_strict_mode=0")
	c.Primary().MustExec(t, "CREATE DATABASE after_the_collision")
}
