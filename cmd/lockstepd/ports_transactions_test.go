package main

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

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
			found, err = reader.Read(t.Context())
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
