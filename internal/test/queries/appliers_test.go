package queries

import (
	"database/sql"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestAppliersUnderAnAccountAreNoClients(t *testing.T) {
	suite.Extended(t)
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: testdb.Options{
		Version: testdb.MySQL, Operate: true, ExtraArgs: []string{"--performance-schema=OFF", "--replica-parallel-workers=2"},
	}})
	primary, replica := c.Primary(), c.Replicas()[0]
	primary.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "CREATE USER applier@localhost", "GRANT ALL ON *.* TO applier@localhost")
	require.NoError(t, c.WaitSync(t.Context()))
	login := inspect.Login{Address: replica.Addr(), User: testdb.MonitorUser, Password: testdb.MonitorPassword}
	monitor, err := inspect.Open(t.Context(), login)
	require.NoError(t, err)
	t.Cleanup(monitor.Close)
	column := func(t testing.TB, query string) []string {
		values, err := monitor.Column(t.Context(), query)
		require.NoError(t, err)
		return values
	}

	var d mysql.Dialect
	d.Version, _ = topology.ParseVersion(replica.MustQuery(t, "SELECT VERSION()"))
	idle := processlist.ApplierIdle(d.Version)
	current := func() topology.ApplierChecks {
		settings, err := monitor.Settings(t.Context(), topology.MySQL)
		require.NoError(t, err)
		return settings.Apply().Checks[""]
	}
	attach := func(checks topology.ApplierChecks) error {
		change, _, err := d.ChangeSource(mysql.Source{
			Address: primary.Addr(), User: testdb.MonitorUser, Password: testdb.MonitorPassword, Checks: checks,
		})
		require.NoError(t, err)
		_, err = monitor.Batch(t.Context(), strings.Join([]string{d.StopReplica(""), d.ForgetSource(""), change, d.StartReplica("")}, ";"))
		return err
	}
	checks := topology.ApplierChecks{User: "applier", Host: "localhost", RowFormat: true, PrimaryKey: "ON"}
	replica.MustExec(t, "SET GLOBAL max_prepared_stmt_count=0")
	require.ErrorContains(t, attach(checks), "max_prepared_stmt_count")
	status, err := monitor.Query(t.Context(), d.ReplicationStatement())
	require.NoError(t, err)
	require.Empty(t, status.Rows, "the next attempt would keep a channel without the account")
	replica.MustExec(t, "SET GLOBAL max_prepared_stmt_count=DEFAULT")

	require.NoError(t, attach(topology.ApplierChecks{User: "missing", Host: "%", RowFormat: true}))
	require.Equal(t, topology.ApplierChecks{RowFormat: true}, current())
	require.Empty(t, column(t, mysql.ApplierAccountStatement))
	replica.MustExec(t, strings.Split(d.RestoreAccount(checks, ""), "; ")...)
	require.Equal(t, checks.Account(), current().Account())
	require.NoError(t, attach(checks))
	require.Equal(t, checks, current())
	suite.Eventually(t, func(t testing.TB) bool {
		return len(column(t, mysql.ApplierAccountStatement)) == 1
	}, time.Minute, 10*time.Millisecond)

	// This client has the appliers' name and host, and holds up first a row change and then a statement.
	db, err := sql.Open("mysql", "applier@unix("+replica.Socket()+")/")
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })
	for _, write := range []string{"INSERT INTO app.t VALUES (1)", "ALTER TABLE app.t ADD v INT"} {
		client, err := db.Conn(t.Context())
		require.NoError(t, err)
		var id string
		require.NoError(t, client.QueryRowContext(t.Context(), "SELECT CONNECTION_ID()").Scan(&id))
		_, err = client.ExecContext(t.Context(), "LOCK TABLES app.t READ")
		require.NoError(t, err)
		go func() {
			_, _ = client.ExecContext(t.Context(), "DO SLEEP(600)")
			_ = client.Close()
		}()
		primary.MustExec(t, write)
		const list = "SELECT ID FROM information_schema.PROCESSLIST WHERE "
		suite.Eventually(t, func(t testing.TB) bool {
			return len(column(t, list+"STATE IN ('User sleep','Waiting for table metadata lock')")) == 2
		}, time.Minute, 10*time.Millisecond)
		require.Equal(t, []string{id}, column(t, d.ClientSessions(nil)+" AND USER='applier'"), write)
		require.Len(t, column(t, list+"USER='applier' AND "+mysql.Replicates), 3, write)
		require.Equal(t, []string{"0"}, column(t, idle))
		// A server before 8.0.26 skips that comment, and Replicates then misses a worker that shows a statement.
		older := strings.ReplaceAll(list+"USER='applier' AND ID<>"+id+" AND "+mysql.MayReplicate, "/*!80026", "/*")
		require.Len(t, column(t, older), 3, write)
		replica.MustExec(t, "KILL "+id)
		require.NoError(t, c.WaitSync(t.Context()))
		db.SetMaxIdleConns(0)
	}
	replica.MustExec(t, d.StopReceiving(""))
	suite.Eventually(t, func(t testing.TB) bool { return column(t, idle)[0] == "1" }, time.Minute, 10*time.Millisecond)
}

func TestIdleApplierCountsItsWorkersInEveryVersion(t *testing.T) {
	t.Parallel()
	for version, variable := range map[string]string{"8.0.25": "slave_parallel_workers", "8.0.26": "replica_parallel_workers"} {
		v, _ := topology.ParseVersion(version)
		require.Contains(t, processlist.ApplierIdle(v), " AND COUNT(*)>@@"+variable+",0)")
	}
}
