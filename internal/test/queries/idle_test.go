package queries

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestServersEndOnlyIdleConnections(t *testing.T) {
	suite.Extended(t)
	mariadb := "" // the installed server; the other versions of the harness have no metadata_lock_info
	if os.Getenv(testdb.VersionEnv) != "" {
		mariadb = "10.11"
	}
	for _, version := range []string{mariadb, testdb.MySQL} {
		t.Run(cmp.Or(version, "installed"), func(t *testing.T) {
			options := testdb.Options{Version: version, Operate: true, Flashback: true}
			server := &topology.Server{Flavor: topology.MariaDB}
			if version == testdb.MySQL {
				options.ExtraArgs, server.Flavor = []string{"--performance-schema=ON"}, topology.MySQL
			}
			s := testdb.New(t, options)
			s.MustExec(t, "CREATE TABLE app.t (id INT)", "CREATE TABLE app.m (id INT) ENGINE=MyISAM",
				"CREATE USER pool", "GRANT ALL ON app.* TO pool")
			login := inspect.Login{Address: s.Addr(), User: testdb.MonitorUser, Password: testdb.MonitorPassword}
			connect := func() *inspect.Conn {
				c, err := inspect.Open(t.Context(), login)
				require.NoError(t, err)
				t.Cleanup(c.Close)
				return c
			}
			monitor := connect()

			requirePurposes(t, s, monitor, server.Flavor)
			spared := map[string]string{
				"snapshot":  "START TRANSACTION WITH CONSISTENT SNAPSHOT",
				"XA":        "XA START 'x';INSERT INTO app.t VALUES (1);XA END 'x'",
				"candidate": "DO GET_LOCK(" + presence.CandidateLock + ",0)",
			}
			if server.Flavor == topology.MariaDB {
				requireSpared(t, s, monitor, server, workload.Shown{}, spared)
				s.MustExec(t, "INSTALL SONAME 'metadata_lock_info'")
			}
			spared["named lock"], spared["table lock"] = "DO GET_LOCK('job',0)", "LOCK TABLES app.m READ"
			spared["metadata lock"], spared["XA"] = "BEGIN;SELECT * FROM app.m", "XA START 'y';SELECT * FROM app.t"
			shown := workload.Shown{Locks: true}
			if server.Flavor == topology.MySQL {
				s.MustExec(t, "REVOKE SELECT ON *.* FROM "+testdb.MonitorUser)
				monitor = connect() // global privileges are fixed at the login
				requireSpared(t, s, monitor, server, shown, map[string]string{"temporary table": "CREATE TEMPORARY TABLE app.x (id INT)"})
				s.MustExec(t, "GRANT SELECT ON performance_schema.events_transactions_current TO "+testdb.MonitorUser)
				shown.EmptyTransactions, spared["BEGIN"], spared["XA START"] = true, "BEGIN", "XA START 'z'"
			}
			requireSpared(t, s, monitor, server, shown, spared)
		})
	}
}

func requirePurposes(t *testing.T, s *testdb.Server, monitor *inspect.Conn, flavor topology.Flavor) {
	s.MustExec(t, "CREATE USER reader, `o'x`, by_column, by_role, backup, admin_by_role, exporter, mixed@a, mixed@b",
		"CREATE ROLE writes, nested, watches", "GRANT DELETE ON app.t TO writes", "GRANT writes TO nested", "GRANT nested TO by_role",
		"GRANT PROCESS ON *.* TO watches, exporter", "GRANT watches TO admin_by_role", "GRANT SELECT ON *.* TO reader",
		"GRANT INSERT ON `ap%`.* TO `o'x`, admin_by_role, mixed@a", "GRANT UPDATE (id) ON app.t TO by_column",
		"GRANT INSERT, RELOAD ON *.* TO backup")
	tables, err := monitor.Batch(t.Context(), accounts.PurposesQuery(flavor))
	require.NoError(t, err)
	purposes := accounts.ParsePurposes(tables)
	for want, users := range map[accounts.Purpose][]string{
		accounts.Reader:        {"reader", "exporter", testdb.ReplUser, "nobody"},
		accounts.Application:   {"pool", "o'x", "by_column", "by_role"},
		accounts.Administrator: {"backup", "admin_by_role", testdb.RootUser},
		accounts.Mixed:         {"mixed"},
	} {
		for _, user := range users {
			require.Equal(t, want, purposes[user], user)
		}
	}
}

// requireSpared opens a connection for each entry of spared and one more, and checks that EndIdle kills only the last.
func requireSpared(
	t *testing.T, s *testdb.Server, monitor *inspect.Conn, server *topology.Server, want workload.Shown, spared map[string]string,
) {
	var ids []uint64
	open := func(statements string) *inspect.Conn {
		c, err := inspect.Open(t.Context(), inspect.Login{Address: s.Addr(), User: "pool"})
		require.NoError(t, err)
		t.Cleanup(c.Close)
		own, err := c.Query(t.Context(), "SELECT CONNECTION_ID() AS id")
		require.NoError(t, err)
		id, _, err := own.Row(0).Uint("id")
		require.NoError(t, err)
		require.NoError(t, c.Exec(t.Context(), statements))
		ids = append(ids, id)
		return c
	}
	conns := map[string]*inspect.Conn{}
	for _, name := range slices.Sorted(maps.Keys(spared)) {
		conns[name] = open(spared[name])
	}
	const gone = 1 << 30
	ids = append(ids, gone)
	idle := open("SELECT * FROM app.t")

	shown, err := workload.FindShown(server, func(sql string) workload.Reply {
		tables, err := monitor.Batch(t.Context(), sql)
		return workload.Reply{Tables: tables, Err: err, Code: backend.Code(err)}
	})
	require.NoError(t, err)
	require.Equal(t, want, shown)
	var killed []uint64
	for range 100 { // a server can show a connection in its statement for a moment after the answer
		time.Sleep(2 * workload.CacheRest)
		tables, err := monitor.Batch(t.Context(), workload.EndIdle(server, ids, shown))
		require.NoError(t, err)
		if killed = workload.FoundIdle(ids, tables); len(killed) > 0 {
			break
		}
	}
	require.Equal(t, ids[len(ids)-1:], killed)
	require.Error(t, idle.Exec(t.Context(), "DO 1"))
	for name, c := range conns {
		require.NoError(t, c.Exec(t.Context(), "DO 1"), name)
	}
}
