package topology

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const coordinatorError = "Coordinator stopped because there were error(s) in the worker(s). The most recent failure being: Worker 1 " +
	"failed executing transaction 'ab:5' at source log binlog.000001, end_log_pos 28. See error log and/or performance_schema"

func failedApplier(flavor Flavor, errno uint64, message string) []Server {
	return replicaWith(flavor, func(_, _ *Server, r *Replication) {
		r.SQL, r.SQLErrno = "No", errno
		r.ReadSQLError(message)
	})
}

func TestRemedyFollowsTheAppliersError(t *testing.T) {
	t.Parallel()
	const space, locks, other = "^free disk space on s2", "^if a client still holds locks on s2", "^look for the cause"
	const rows, tables = "^compare the rows .* correct .* If you cannot, rebuild s2", "^compare the tables .* If you cannot, rebuild s2"
	for _, x := range []struct {
		errno         uint64
		message, want string
	}{
		{1114, "The table 't' is full", space}, {1021, "Disk full", space}, {3675, "disk is full", space},
		{3, `Error writing file '/a b' (Errcode: 28 "No space left on device")`, space},
		{1026, "Error writing file 'binlog' (errno: 28 - No space left on device)", space},
		{3, "Error writing file 'x' (OS errno 28 - No space left on device)", space},
		{1030, "Got error 28 from storage engine", space}, {1030, "Got error 280 from storage engine", other},
		{1205, "", locks}, {1213, "", locks},
		{1032, "", rows}, {1062, "Duplicate entry 'error 28'", rows}, {1146, "", tables}, {1049, "", tables},
		{1105, "", other},
	} {
		for flavor, start := range map[Flavor]string{MariaDB: "START SLAVE", MySQL: "START REPLICA"} {
			servers := failedApplier(flavor, x.errno, x.message)
			remedy := replicationFaults(servers, 1, 0)[0].Remedy
			require.Regexp(t, x.want+".* run on s2: "+start+"$", remedy, x)
			require.Equal(t, remedy, Ineligible(servers, NewGraph(servers), 0, 0, 1).Remedy)
			if x.want != rows && x.want != tables {
				require.NotContains(t, remedy, "rebuild", x)
			}
		}
	}
}

func TestOnlyAnUnknownErrorIsBlamedOnTheVersion(t *testing.T) {
	t.Parallel()
	for errno, want := range map[uint64]string{22: "upgrade it", 1114: "^free disk space"} {
		servers := failedApplier(MariaDB, errno, "")
		servers[0].Version.Major++
		require.Regexp(t, want, replicationFaults(servers, 1, 0)[0].Remedy)
	}
}

func TestPrimaryIsNotToldToRebuildForItsFeed(t *testing.T) {
	t.Parallel()
	servers := []Server{server(1, from(9), replication(func(r *Replication) { r.SQL, r.SQLErrno = "No", 1062 }))}
	remedy := replicationFaults(servers, 0, 0)[0].Remedy
	require.Regexp(t, "^compare the data of s1", remedy)
	require.NotRegexp(t, "rebuild|correcting-a-replica", remedy)
}

func TestErrorOfAWorker(t *testing.T) {
	t.Parallel()
	f := replicationFaults(failedApplier(MySQL, 1114, coordinatorError), 1, 0)[0]
	require.Regexp(t, "error 1114: a disk or a table is full$", f.Text)
	require.Contains(t, f.Remedy, "SELECT LAST_ERROR_MESSAGE FROM performance_schema.replication_applier_status_by_worker")

	const known = "Worker 1 failed executing transaction 'ab:5' at source log b.1, end_log_pos 9; The table 't' is full, " +
		"Error_code: 1114; handler error HA_ERR_RECORD_FILE_FULL; the event's source log b.1, end_log_pos 9"
	f = replicationFaults(failedApplier(MySQL, 1114, known), 1, 0)[0]
	require.Regexp(t, "error 1114: The table 't' is full$", f.Text)
	require.NotContains(t, f.Remedy, "SELECT")
}

func TestRelayLogThatCannotBeWritten(t *testing.T) {
	t.Parallel()
	for flavor, errno := range map[Flavor]uint64{MariaDB: 1595, MySQL: 13122} {
		servers := replicaWith(flavor, func(_, _ *Server, r *Replication) { r.IO, r.IOErrno = "No", errno })
		require.Regexp(t, "relay log disk of s2 is full, free space there; then .*START", replicationFaults(servers, 1, 0)[0].Remedy)
	}
}
