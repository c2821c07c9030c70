package mysql

import (
	"regexp"
	"slices"
)

// This file alone tells MySQL's replication threads from clients. They are listed as "system user", except that the SQL thread and
// the workers of a channel with PRIVILEGE_CHECKS_USER are listed under that account, with which a client can log in too. Their names
// in performance_schema would need a grant and a setting that a monitor may lack, so the process list has to do:
//
//   - A client has a port in its host, unless it uses the Unix socket.
//   - A client on the socket is logging in, sleeps, or shows its statement. An applier never sleeps, and shows no statement while it
//     is idle or changes rows.
//   - A worker that does show a statement, as for ALTER TABLE, is known by its ID, because the SQL thread starts its workers at once.
//     That misses an SQL thread without workers, and the workers of a second channel with the same account.

const (
	systemUser = "system user"
	loggingIn  = "unauthenticated user"
	// readAll is true for an idle SQL thread. No client has that state.
	readAll = "STATE LIKE '%has read all relay log%'"
	// withPort does not match the host ::1 of an account.
	withPort = "[^:]:[0-9]+$"
	// aroundStatement are the states in which a client is active without a statement.
	aroundStatement = "^(login|starting|cleaning up|Receiving from client|Sending to client)$"

	activeLocally = "COMMAND IN ('Connect','Query') AND USER<>'" + loggingIn + "' AND HOST NOT REGEXP '" + withPort + "'"
	noStatement   = "INFO IS NULL AND COALESCE(STATE,'') NOT REGEXP '" + aroundStatement + "'"
	byAccount     = " OVER (PARTITION BY USER,HOST ORDER BY ID)"
	// firstOfAccount lists the oldest applier of each account, which is the SQL thread, and as many later threads as it has workers.
	firstOfAccount = "SELECT ID FROM(SELECT ID, ROW_NUMBER()" + byAccount + " AS place FROM(SELECT ID,USER,HOST, MAX(" + noStatement + ")" +
		byAccount + " AS begun FROM information_schema.PROCESSLIST WHERE " + activeLocally + ") active WHERE begun) ranked" +
		" WHERE place<=@@replica_parallel_workers+1"
)

// Replicates is true for the rows of information_schema.PROCESSLIST that are replication threads. It suits MariaDB too, which skips
// the comments.
const Replicates = "(USER='" + systemUser + "' /*!80018 OR " + activeLocally + " AND " + noStatement + " */" +
	" /*!80026 OR " + activeLocally + " AND ID IN (" + firstOfAccount + ") */)"

// MayReplicate is Replicates for a caller that must not miss a busy worker. It adds whatever is active without a port under the account
// of an idle SQL thread, because the number of workers is no guide before 8.0.26, or once an operator has lowered the variable.
const MayReplicate = "(" + Replicates + " OR " + activeLocally + " AND ID<>CONNECTION_ID()" +
	" AND USER IN (SELECT USER FROM information_schema.PROCESSLIST WHERE " + readAll + "))"

// ReplicationThreads selects the IDs in performance_schema of the rows for which Replicates is true.
const ReplicationThreads = "SELECT PS_THREAD_ID(ID) FROM information_schema.PROCESSLIST WHERE " + Replicates

var hasPort, isAroundStatement = regexp.MustCompile(withPort), regexp.MustCompile(aroundStatement)

// AppliesUnderAccount reports whether a row of MySQL's SHOW PROCESSLIST is an applier with PRIVILEGE_CHECKS_USER. A single row does
// not tell a worker that shows a statement from a client.
func AppliesUnderAccount(user, host, command, state, statement string) bool {
	return slices.Contains([]string{"Connect", "Query"}, command) && user != loggingIn && !hasPort.MatchString(host) &&
		statement == "" && !isAroundStatement.MatchString(state)
}
