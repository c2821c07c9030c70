package workload

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

const ownAccount = "SUBSTRING_INDEX(USER(),'@',1)"

// OwnStatements lists the statements of the monitors' account, with the column names of SHOW PROCESSLIST.
const OwnStatements = "SELECT ID AS Id, USER AS User, HOST AS Host, COMMAND AS Command, LEFT(INFO,100) AS Info" +
	" FROM information_schema.PROCESSLIST WHERE USER=" + ownAccount + " AND INFO IS NOT NULL"

// MonitorStatements is OwnStatements with those of the trusted accounts, which other monitors use.
func MonitorStatements(trusted []string) string {
	parts := []string{OwnStatements}
	for _, user := range trusted {
		parts = append(parts, fmt.Sprintf("HEX(USER)='%X' AND INFO IS NOT NULL", user))
	}
	return strings.Join(parts, " OR ")
}

// AllStatements replaces OwnStatements on a server that has no space for a temporary table.
const AllStatements = "SHOW PROCESSLIST;SELECT " + ownAccount + " AS account"

// Pending is a monitor's connection in a batch that may go on to start an IO thread. A server shows only the current statement.
type Pending struct {
	Client
	// Stop is true if that statement is STOP REPLICA, and OnlyIO if it concerns only the IO thread.
	Stop, OnlyIO bool
	// Killed is true if the connection was killed. STOP REPLICA goes on waiting then.
	Killed bool
}

var (
	stopReplica  = regexp.MustCompile(`(?i)^STOP (SLAVE|REPLICA)`)
	startReplica = regexp.MustCompile(`(?i)^START (SLAVE|REPLICA)`)
	beforeStart  = regexp.MustCompile(
		`(?i)^((START|STOP|RESET) (SLAVE|REPLICA)|CHANGE (MASTER|REPLICATION)|SET GLOBAL (rpl_semi_sync|gtid_))`)
	setReadOnly  = regexp.MustCompile(`(?i)^SET .*GLOBAL (super_)?read_only=(1|IF)`)
	singleThread = regexp.MustCompile(`^[^;]*\b(IO|SQL)_THREAD\b`)
)

// ChangesReplication reports whether a batch has a statement that would queue behind a pending one, or deadlock with it.
func ChangesReplication(sql string) bool {
	return slices.ContainsFunc(strings.Split(sql, ";"), func(statement string) bool { return beforeStart.MatchString(fromVerb(statement)) })
}

// StartsReplication reports whether a batch starts a replication thread.
func StartsReplication(sql string) bool {
	return slices.ContainsFunc(strings.Split(sql, ";"), func(part string) bool { return startReplica.MatchString(fromVerb(part)) })
}

// WritableQuery reads read_only after the monitors' statements, so that a SET shows in one of the two results.
func WritableQuery(trusted []string) string {
	return MonitorStatements(trusted) + ";SELECT @@global.read_only AS read_only"
}

// StaysWritable reports whether the answer to WritableQuery shows a writable server that no monitor is setting read-only.
func StaysWritable(tables []sqlrows.Table) bool {
	if len(tables) != 2 {
		return false
	}
	for i := range tables[0].Rows {
		if setReadOnly.MatchString(tables[0].Row(i).String("Info")) {
			return false
		}
	}
	return slices.Contains([]string{"0", "OFF"}, tables[1].Row(0).String("read_only"))
}

// StillExecuting describes the first of a server's pending statements.
func StillExecuting(server string, found []Pending) string {
	what := "a replication statement"
	if found[0].Stop {
		what = "STOP REPLICA"
	}
	return fmt.Sprintf("%s is still executing %s of an earlier operation (%s)", server, what, found[0].Client)
}

// Reply is a server's answer to a query. Code is the number of the server's error.
type Reply struct {
	Tables []sqlrows.Table
	Err    error
	Code   uint16
}

// FindPending lists the pending statements of a server, which ask queries.
func FindPending(trusted []string, ask func(sql string) Reply) ([]Pending, error) {
	reply := ask(MonitorStatements(trusted))
	if reply.Code != 0 {
		reply = ask(AllStatements)
	}
	return PendingIn(reply.Tables, trusted...), reply.Err
}

// PendingIn reads the answer to MonitorStatements, or to AllStatements, for which it needs the trusted accounts.
func PendingIn(tables []sqlrows.Table, trusted ...string) (out []Pending) {
	if len(tables) == 0 {
		return nil
	}
	for i := range tables[0].Rows {
		row := tables[0].Row(i)
		id, ok, err := row.Uint("Id")
		user, statement, thread := row.String("User"), fromVerb(row.String("Info")), ""
		if m := singleThread.FindStringSubmatch(statement); m != nil {
			thread = m[1]
		}
		foreign := len(tables) > 1 && len(tables[1].Rows) > 0 && user != tables[1].Row(0).String("account") &&
			!slices.Contains(trusted, user)
		if err != nil || !ok || foreign || thread == "SQL" || !beforeStart.MatchString(statement) {
			continue
		}
		out = append(out, Pending{Client: Client{ID: id, User: user, Host: row.String("Host")},
			Stop: stopReplica.MatchString(statement), OnlyIO: thread == "IO", Killed: row.String("Command") == "Killed"})
	}
	return out
}
