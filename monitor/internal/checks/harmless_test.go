package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const replicaUUID = "22222222-2222-2222-2222-222222222222"

func TestOnlyMaintenanceStatementsAreHarmless(t *testing.T) {
	t.Parallel()
	page := func(kind, info string) *sqlrows.Table {
		return &sqlrows.Table{Columns: []string{"Event_type", "Info", "End_log_pos"}, Rows: [][]*string{{&kind, &info, new("700")}}}
	}
	set, err := gtid.ParseSet(replicaUUID + ":7")
	require.NoError(t, err)
	for statement, want := range map[string]bool{
		"FLUSH SLOW LOGS": true, "use `app`; analyze table t": true, "use `a``b`; OPTIMIZE\nTABLE t": true,
		"BEGIN": false, "use `app`; DROP TABLE flush ": false, "use `a``; FLUSH `; DROP TABLE t": false,
		"/*!DROP TABLE t, */ FLUSH ": false, "REPAIR TABLE t": false, "ANALYZE UPDATE t SET v=1": false,
		"flush /*!110500 global */ status": true, "FLUSH  ERROR LOGS, SLOW LOGS": true,

		"use `mysql`; ALTER USER 'debian-sys-maint'@'localhost' IDENTIFIED WITH 'auth_socket' AS '***' /* xid=3 */": true,

		"ALTER USER 'root'@'localhost' IDENTIFIED WITH 'auth_socket'":                        true,
		"ALTER USER 'app'@'localhost' IDENTIFIED WITH 'auth_socket'":                         false,
		"ALTER USER 'root'@'localhost' IDENTIFIED WITH 'caching_sha2_password' AS '***'":     false,
		"ALTER USER 'root'@'localhost' IDENTIFIED WITH 'auth_socket','app'@'%' ACCOUNT LOCK": false,
	} {
		scan := eventScan{left: set}
		scan.read(page("Gtid", "SET @@SESSION.GTID_NEXT= '"+replicaUUID+":6'"))
		scan.read(page("Query", "DROP TABLE replicated"))
		scan.read(page("Gtid", "SET @@SESSION.GTID_NEXT= '"+replicaUUID+":7'"))
		require.False(t, scan.left.IsEmpty(), "the statement is on the next page")
		require.EqualValues(t, 700, scan.read(page("Query", statement)))
		require.True(t, scan.left.IsEmpty())
		require.Equal(t, want, !scan.changed, statement)
	}
}

func TestBookmarksPrecedeOwnTransactions(t *testing.T) {
	t.Parallel()
	uuid, err := gtid.ParseUUID(replicaUUID)
	require.NoError(t, err)
	const replicated = "11111111-1111-1111-1111-111111111111:1-9"
	var marks []bookmark
	for _, status := range [][2]string{{"100", replicated}, {"200", replicated}, {"300", replicated + ",\n" + replicaUUID + ":1"}} {
		marks = withBookmark(marks, []sqlrows.Table{{
			Columns: []string{"File", "Position", "Executed_Gtid_Set"}, Rows: [][]*string{{new("bin.1"), &status[0], &status[1]}},
		}}, uuid)
	}
	require.Len(t, marks, 2)
	require.EqualValues(t, 200, marks[0].Offset)
	require.Equal(t, replicaUUID+":1", marks[1].own.String())
}
