package integration

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// The dumps have an ordinary account, which a switchover does not kill. A port would cut them all the same.
func TestSwitchoverWaitsForADump(t *testing.T) {
	t.Parallel()
	switchoverWaitsForADump(t, preparedWith(t, 2, testdb.Options{ExtraArgs: []string{"--performance-schema=ON"}}))
}

func TestMySQLSwitchoverWaitsForADump(t *testing.T) {
	t.Parallel()
	switchoverWaitsForADump(t, preparedMySQL(t, 2))
}

func switchoverWaitsForADump(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	p := c.Primary()
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand, slower))
	dry := to("s2")
	dry.DryRun = true
	planned := func() bool { _, err := m.Command(t.Context(), dry); return err == nil }
	snapshot := []string{"START TRANSACTION WITH CONSISTENT SNAPSHOT", "SELECT * FROM app.t"}

	mustConnect(t, p, testdb.AppUser).run(snapshot...)
	require.Eventually(t, planned, time.Minute, 100*time.Millisecond, "an application's open transaction is no dump")

	dump, ended := mustConnect(t, p, testdb.AppUser), make(chan struct{})
	dump.run(snapshot...)
	go func() {
		defer close(ended)
		_, _ = dump.conn.ExecContext(context.WithoutCancel(t.Context()), "SELECT /*!40001 SQL_NO_CACHE */ SLEEP(600)")
	}()
	until(t, m, time.Minute, "sees the dump", func(v monitor.View) bool { return slices.Contains(v.Servers[0].State, "Backup") })
	refusedAs(t, m, to("s2"), "backup", fmt.Sprint("connection ", dump.id))

	p.MustExec(t, fmt.Sprint("KILL QUERY ", dump.id))
	<-ended
	until(t, m, time.Minute, "sees it idle", func(v monitor.View) bool { return !slices.Contains(v.Servers[0].State, "Backup") })
	refusedAs(t, m, to("s2"), "backup", fmt.Sprint("connection ", dump.id))

	p.MustExec(t, fmt.Sprint("KILL ", dump.id))
	require.Eventually(t, planned, time.Minute, 100*time.Millisecond, "the dump has ended")

	p.MustExec(t, "GRANT SELECT ON performance_schema.* TO "+configOf(c).User)
	named, err := sql.Open("mysql", p.DSN(testdb.AppUser)+"&connectionAttributes=program_name:mysqldump")
	require.NoError(t, err)
	defer named.Close()
	require.NoError(t, named.PingContext(t.Context()))
	m.stop()
	refusedAs(t, leader(t, configOf(c, byHand, slower)), to("s2"), "backup", "a dump is running on s1: "+testdb.AppUser)
}
