package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/internal/app/forward"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestDrainAvoidsTheStatusBesideALargeStatement(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: testdb.Options{ExtraArgs: []string{"--max-allowed-packet=64M"}}})
	server := c.Primary()
	if server.MySQL() {
		t.Skip("MySQL copies only the beginning of a statement")
	}
	server.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	reader, err := portActivities(parse(t, configText(c, ""))[0])(server.Addr())
	require.NoError(t, err)
	t.Cleanup(func() { _ = reader.Close() })
	conn, id := identified(t, server.Addr())
	after := func(want forward.Activity, statements ...string) {
		t.Helper()
		execute(t, conn, statements...)
		var found map[uint32]forward.SessionState
		eventually(t, "the connection sleeps", func() bool {
			found, err = reader.Read(t.Context(), []uint32{id})
			return err == nil && !found[id].Running
		})
		require.Equal(suite.Safety(t), want, found[id].Activity, statements)
	}
	const statuses = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='COM_SHOW_ENGINE_STATUS'"
	after(forward.Idle)
	before := server.MustQuery(t, statuses)
	require.NotEqual(t, "0", before)

	busy, busyID := identified(t, server.Addr())
	var running sync.WaitGroup
	running.Go(func() {
		_, _ = busy.ExecContext(t.Context(), "SELECT SLEEP(600), LENGTH('"+strings.Repeat("x", 32<<20)+"') AS n FROM app.t")
	})
	defer running.Wait()
	defer server.MustExec(t, fmt.Sprint("KILL QUERY ", busyID))
	awaitSleep(t, server, busyID)
	after(forward.InTransaction, "BEGIN", "SELECT * FROM app.t")
	after(forward.Idle, "ROLLBACK")
	require.Equal(t, before, server.MustQuery(t, statuses))

	concrete, ok := reader.(*activityReader)
	require.True(t, ok)
	concrete.cache.readAt = time.Time{} // as if somebody else had just read the table
	after(forward.InTransaction, "BEGIN", "INSERT INTO app.t VALUES (2)")
}

func TestDrainsListTransactionsBesideATruncatedStatus(t *testing.T) {
	suite.Extended(t)
	for name, version := range map[string]string{"MariaDB": "", "MySQL": testdb.MySQL} {
		t.Run(name, func(t *testing.T) {
			c := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: testdb.Options{Version: version}})
			server := c.Primary()
			server.MustExec(t, "SET GLOBAL innodb_status_output_locks=ON", "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY)",
				"INSERT INTO app.t VALUES ()"+strings.Repeat(",()", 3000), "CREATE TABLE app.own (v INT)")
			_, idle := identified(t, server.Addr())
			want := map[uint32]forward.Activity{idle: forward.Idle}
			for range 4 {
				conn, id := identified(t, server.Addr())
				execute(t, conn, "BEGIN", "INSERT INTO app.own VALUES (1)", "SELECT SUM(id) FROM app.t LOCK IN SHARE MODE")
				want[id] = forward.InTransaction
			}
			status, err := (&activityReader{DB: server.Root().DB}).status(t.Context(), innodbStatus)
			require.NoError(t, err)
			require.GreaterOrEqual(t, len(status), maxStatus)

			readers := make([]forward.ActivityReader, 3) // of three daemons
			for i := range readers {
				readers[i], err = portActivities(parse(t, configText(c, ""))[0])(server.Addr())
				require.NoError(t, err)
				t.Cleanup(func() { _ = readers[i].Close() })
			}
			found := make([]map[uint32]forward.SessionState, len(readers))
			eventually(t, "all drains get an answer at the same time", func() bool {
				var reads errgroup.Group
				for i, reader := range readers {
					reads.Go(func() (err error) {
						found[i], err = reader.Read(t.Context(), slices.Collect(maps.Keys(want)))
						return err
					})
				}
				return reads.Wait() == nil
			})
			for _, states := range found {
				for id, activity := range want {
					require.Equal(suite.Safety(t), activity, states[id].Activity)
				}
			}
		})
	}
}
