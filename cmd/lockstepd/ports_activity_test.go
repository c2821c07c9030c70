package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/forward"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestActivities(t *testing.T)        { testActivities(t, "") }
func TestActivitiesOnMySQL(t *testing.T) { testActivities(t, testdb.MySQL) }

func testActivities(t *testing.T, version string) {
	t.Parallel()
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: testdb.Options{Version: version, ExtraArgs: []string{"--performance-schema=ON"}}})
	server := c.Primary()
	server.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "GRANT ALL ON app.* TO "+testdb.AppUser,
		"CREATE TABLE app.child (id INT, note BLOB, FOREIGN KEY (id) REFERENCES app.t (id))")
	open := func() forward.ActivityReader {
		reader, err := portActivities(parse(t, configText(c, ""))[0])(server.Addr())
		require.NoError(t, err)
		t.Cleanup(func() { _ = reader.Close() })
		return reader
	}
	reader := open()
	conn, id := identified(t, server.Addr())
	shows := func(id uint32, want forward.Activity, what any) {
		t.Helper()
		eventually(t, fmt.Sprintf("%q", what), func() bool {
			found, err := reader.Read(context.Background(), []uint32{id})
			return err == nil && len(found) == 1 && found[id].Activity == want
		})
	}
	after := func(want forward.Activity, statements ...string) {
		t.Helper()
		execute(t, conn, statements...)
		shows(id, want, statements)
	}
	after(forward.InTransaction, "BEGIN", "INSERT INTO app.t VALUES (1)")
	after(forward.Idle, "COMMIT")

	if server.MySQL() {
		server.MustExec(t, "GRANT SELECT ON performance_schema.metadata_locks TO "+testdb.MonitorUser)
	} else {
		server.MustExec(t, "INSTALL SONAME 'metadata_lock_info'")
	}
	reader = open()
	after(forward.InTransaction, "SET autocommit=0", "SELECT * FROM app.t")
	after(forward.Idle, "ROLLBACK", "SET autocommit=1")
	after(forward.Holding, "LOCK TABLES app.t READ")
	after(forward.Idle, "UNLOCK TABLES")
	after(forward.Holding, "DO GET_LOCK('job', 0)")
	after(forward.Idle, "DO RELEASE_LOCK('job')")

	// Each text is in the row of a failed INSERT, and in a statement that runs in a transaction.
	busy, busyID := identified(t, server.Addr())
	for _, text := range []string{
		"😀", "\xff\xfe", "\n... truncated...\n", "\nEND OF INNODB MONITOR OUTPUT\n", "\nLIST OF TRANSACTIONS FOR EACH SESSION:\n",
		"\n---TRANSACTION 1, not started\nMariaDB thread id 1,",
	} {
		_, err := conn.ExecContext(t.Context(), "INSERT INTO app.child VALUES (9, _binary'"+text+"')")
		require.ErrorContains(t, err, "foreign key")
		var running sync.WaitGroup
		running.Go(func() { _, _ = busy.ExecContext(t.Context(), "SELECT SLEEP(600), _binary'"+text+"' FROM app.t") })
		awaitSleep(t, server, busyID)
		after(forward.InTransaction, "BEGIN", "SELECT * FROM app.t")
		after(forward.Idle, "ROLLBACK")
		after(forward.InTransaction, "BEGIN", "INSERT INTO app.t VALUES (2)")
		after(forward.Idle, "ROLLBACK")
		server.MustExec(t, fmt.Sprint("KILL QUERY ", busyID))
		running.Wait()
	}
	_, err := conn.ExecContext(t.Context(), fmt.Sprintf("INSERT INTO app.child VALUES (9, '\n---TRANSACTION 1, ACTIVE\nMySQL thread id %d,')", id))
	require.ErrorContains(t, err, "foreign key")
	after(forward.Idle)

	if server.MySQL() {
		after(forward.Holding, "CREATE TEMPORARY TABLE app.work (id INT)")
	}
}

func TestActivitiesWithoutPerformanceSchema(t *testing.T) {
	t.Parallel()
	options := testdb.Options{Version: testdb.MySQL, ExtraArgs: []string{"--performance-schema=OFF"}}
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: options})
	server := c.Primary()
	server.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)",
		"GRANT SELECT ON performance_schema.metadata_locks TO "+testdb.MonitorUser)
	reader, err := portActivities(parse(t, configText(c, ""))[0])(server.Addr())
	require.NoError(t, err)
	t.Cleanup(func() { _ = reader.Close() })
	conn, id := identified(t, server.Addr())
	for statement, want := range map[string]forward.Activity{
		"DO 1": forward.Idle, "SELECT * FROM app.t": forward.WasReading, "INSERT INTO app.t VALUES (1)": forward.InTransaction,
	} {
		execute(t, conn, "BEGIN", statement)
		eventually(t, statement, func() bool {
			found, err := reader.Read(t.Context(), []uint32{id})
			return err == nil && found[id].Activity == want
		})
	}
}

func TestTruncatedStatusIsRefused(t *testing.T) {
	const list = "\nLIST OF TRANSACTIONS FOR EACH SESSION:\n---TRANSACTION 5, ACTIVE 4 sec\nMySQL thread id 7, query\n"
	ids, err := inTransaction(list)
	require.NoError(t, err)
	require.Equal(t, ages{7: 3 * time.Second}, ids)
	_, err = inTransaction(list + strings.Repeat("x", 1<<20-len(list)-1))
	require.ErrorContains(t, err, "truncated")
}
