package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// CacheRest is a little more than the time for which nobody may read INNODB_TRX before the server renews it.
const CacheRest = 110 * time.Millisecond

// old is the age from which a switchover also waits for work that has begun during its wait.
const old = 3 * time.Second

const (
	// Until a transaction writes or locks a row, its ID is zero or a memory address with bit 48 set.
	openTransactions = "SELECT trx_mysql_thread_id AS ID, IF(trx_id<1<<48,trx_id,0) AS write_id, " + serversql.TransactionAge +
		" AS age FROM information_schema.INNODB_TRX"
	openStatements = "SELECT ID, TIME AS age FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Query','Execute')" +
		" AND COALESCE(STATE,'')<>'User lock'"
	idleReaders = "SELECT ID, TIME AS age FROM information_schema.PROCESSLIST WHERE COMMAND='Sleep' AND TIME>0" +
		" AND ID IN (SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX WHERE trx_rows_modified=0)"

	// The holders of GET_LOCK and LOCK TABLES. Routers, monitors and package leader never release their locks.
	foreignName        = " NOT REGEXP '^(lockstep|maxscale)_'"
	mariadbLockHolders = "SELECT DISTINCT THREAD_ID AS ID FROM information_schema.METADATA_LOCK_INFO" +
		" WHERE LOCK_TYPE='User lock' AND TABLE_SCHEMA" + foreignName +
		" OR LOCK_MODE IN ('MDL_SHARED_READ_ONLY','MDL_SHARED_NO_READ_WRITE')"
	mysqlLockOwners = "(SELECT OWNER_THREAD_ID FROM " + mysql.LockTable +
		" WHERE LOCK_STATUS='GRANTED' AND (OBJECT_TYPE='USER LEVEL LOCK' AND OBJECT_NAME" + foreignName +
		" OR LOCK_TYPE IN ('SHARED_READ_ONLY','SHARED_NO_READ_WRITE')))"
	// PS_THREAD_ID searches all connections for each connection. EXISTS saves that if nobody has a lock.
	mysqlLockHolders = "SELECT ID FROM information_schema.PROCESSLIST WHERE EXISTS " + mysqlLockOwners +
		" AND PS_THREAD_ID(ID) IN " + mysqlLockOwners
)

// Unfinished is a client with work that a switchover would interrupt. Running is the age of that work in whole seconds.
type Unfinished struct {
	Client
	Transaction, Statement, Lock bool
	// Dormant is true if it has long been idle, has changed no row and shows no named lock or table lock. A driver without
	// autocommit leaves such a transaction after any SELECT. The ports and routers do not wait for it either.
	Dormant bool
	// writeID identifies the transaction. It is zero if there is none, or if the transaction has only read.
	writeID uint64
	inDDL   bool
}

func (u Unfinished) String() string {
	switch {
	case u.Transaction:
		return fmt.Sprintf("%s (in a transaction for %v)", u.Client, u.Running)
	case u.Lock:
		return fmt.Sprintf("%s (holds a lock)", u.Client)
	}
	return fmt.Sprintf("%s (in a statement for %v)", u.Client, u.Running)
}

// allClients lists the connections of all but some accounts. A dialect's lists are for killing, and leave out a connection that
// waits for its acknowledgement, as a job with a lock does after each of its steps.
func allClients(except []string) string {
	users := []string{"'event_scheduler'", "'unauthenticated user'", ownAccount}
	for _, user := range except {
		users = append(users, sqlquote.String(user))
	}
	return "SELECT ID, USER, HOST, STATE, LEFT(INFO,1024) AS head FROM information_schema.PROCESSLIST" +
		" WHERE USER NOT IN (" + strings.Join(users, ",") + ") AND NOT " + mysql.Replicates +
		" AND COMMAND NOT LIKE 'Binlog Dump%' AND COMMAND NOT IN ('Slave_IO','Slave_SQL','Slave_worker','Daemon','Killed')"
}

// UnfinishedQuery lists such clients, except those of some accounts. Its last statement fails on a server that shows no locks.
func UnfinishedQuery(s *topology.Server, except []string) string {
	holders := mariadbLockHolders
	if s.Flavor == topology.MySQL {
		holders = mysqlLockHolders
	}
	return strings.Join([]string{allClients(except), openStatements, openTransactions, idleReaders, holders}, ";")
}

// UnfinishedIn reads as much of the answer as there is. The oldest work comes first.
func UnfinishedIn(tables []sqlrows.Table) (out []Unfinished) {
	statements, transactions, idle, holders := agesIn(tables, 1), agesIn(tables, 2), agesIn(tables, 3), agesIn(tables, 4)
	writeIDs, inDDL := numbersIn(tables, 2, "write_id"), runningDDL(tables)
	for _, c := range Clients(tables[:min(len(tables), 1)]) {
		u := Unfinished{Client: c, writeID: writeIDs[c.ID], inDDL: inDDL[c.ID]}
		_, u.Statement = statements[c.ID]
		_, u.Transaction = transactions[c.ID]
		_, u.Lock = holders[c.ID]
		u.Dormant = idle[c.ID] >= presence.MaxHold && !u.Lock
		u.Running = max(statements[c.ID], transactions[c.ID])
		if u.Lock || c.Kind != Unconfirmed && (u.Statement || u.Transaction) {
			out = append(out, u)
		}
	}
	slices.SortStableFunc(out, func(a, b Unfinished) int { return cmp.Compare(b.Running, a.Running) })
	return out
}

// runningDDL returns the connections that run DDL, by the first table.
func runningDDL(tables []sqlrows.Table) map[uint64]bool {
	running := map[uint64]bool{}
	for _, clients := range tables[:min(len(tables), 1)] {
		for i := range clients.Rows {
			row := clients.Row(i)
			id, _, _ := row.Uint("ID")
			running[id] = ddl.MatchString(fromVerb(row.String("head")))
		}
	}
	return running
}

// numbersIn returns the highest value that a column of table n has for each connection.
func numbersIn(tables []sqlrows.Table, n int, column string) map[uint64]uint64 {
	if n >= len(tables) {
		return nil
	}
	numbers := map[uint64]uint64{}
	for i := range tables[n].Rows {
		row := tables[n].Row(i)
		id, _, _ := row.Uint("ID")
		number, _, _ := row.Uint(column) // an age is zero if the clock has been set back
		numbers[id] = max(numbers[id], number)
	}
	return numbers
}

func agesIn(tables []sqlrows.Table, n int) map[uint64]time.Duration {
	ages := map[uint64]time.Duration{}
	for id, seconds := range numbersIn(tables, n, "age") {
		ages[id] = time.Duration(min(seconds, 1<<30)) * time.Second
	}
	return ages
}

// StillAwaited returns the work that has been open throughout a wait, or has become old. A busy primary always has newer work.
func StillAwaited(before, now []Unfinished, waited time.Duration) []Unfinished {
	earlier := map[uint64]Unfinished{}
	for _, u := range before {
		earlier[u.ID] = u
	}
	return slices.DeleteFunc(slices.Clone(now), func(u Unfinished) bool {
		was, seen := earlier[u.ID]
		return u.Running < old && (!seen || !u.mayContinue(was, waited))
	})
}

// mayContinue reports whether a client may still be at the work that an earlier look found. Ages are whole seconds, so in the
// first second of a wait only the ID tells a new transaction from the last.
func (u Unfinished) mayContinue(was Unfinished, waited time.Duration) bool {
	switch {
	case was.Lock && u.Lock:
		return true
	case u.Running < waited.Truncate(time.Second):
		return false
	case u.Running > waited: // the earlier look may have read an outdated cache
		return true
	case was.inDDL, u.inDDL: // one such statement can consist of several transactions
		return true
	}
	return was.writeID == 0 || was.writeID == u.writeID
}
