package workload

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

// IdleBatch is how many connections EndIdle takes. A busy server needs up to 3 ms for a KILL, during which the later
// ones can begin a statement. Their positions must also fit into MySQL's default group_concat_max_len.
const IdleBatch = 100

// PooledQuery lists the connections that may belong to a pool, except those of some accounts.
func PooledQuery(except []string) string {
	return allClients(except) + " AND COMMAND<>'Connect' AND HOST<>'' AND NOT " + presence.IsCandidate
}

// Shown says what a server shows to the monitor's account about idle connections, besides their InnoDB transactions.
type Shown struct {
	// Locks are metadata locks, such as those of GET_LOCK and LOCK TABLES.
	Locks bool
	// EmptyTransactions have not used a table yet, as just after BEGIN or XA START.
	EmptyTransactions bool
}

const (
	mysqlTransactions = "performance_schema.events_transactions_current"
	// mysqlShowsTransactions yields a row even if no connection has had a transaction yet.
	mysqlShowsTransactions = "SELECT COUNT(*) FROM " + mysqlTransactions + " HAVING @@performance_schema"
)

// FindShown asks a server what it shows. The error is that of a query whose answer leaves this open.
func FindShown(s *topology.Server, ask func(sql string) Reply) (shown Shown, err error) {
	probe, _ := locksProbe(s)
	if shown.Locks, err = yieldsRow(ask(probe)); err == nil && s.Flavor == topology.MySQL {
		shown.EmptyTransactions, err = yieldsRow(ask(mysqlShowsTransactions))
	}
	return shown, err
}

func yieldsRow(a Reply) (bool, error) {
	if a.Err != nil && !slices.Contains([]uint16{sqlcode.UnknownTable, sqlcode.TableAccessDenied}, a.Code) {
		return false, a.Err
	}
	return len(a.Tables) > 0 && len(a.Tables[0].Rows) > 0, nil
}

// EndIdle kills those of some connections that run no statement and, as far as the server shows, have no transaction, lock or
// temporary table. It is one request, so that no round trip lies between the choice and the KILL. INNODB_TRX must have had its CacheRest.
//
// Error 1094 means that a connection has closed in between, and that the rest were not tried. After error 3854, none was killed.
// The request is then not repeated with the substitutes of package processlist, which omit transactions that have only read.
func EndIdle(s *topology.Server, ids []uint64, shown Shown) string {
	numbers := make([]string, len(ids))
	for i, id := range ids {
		numbers[i] = strconv.FormatUint(id, 10)
	}
	var sql strings.Builder
	sql.WriteString("SET @lockstep_idle=NULL;") // package processlist repeats no batch that begins with a change
	fmt.Fprintf(&sql, "SET @lockstep_idle=(SELECT GROUP_CONCAT(FIELD(ID,%[1]s)) FROM information_schema.PROCESSLIST WHERE ID IN (%[1]s)"+
		" AND COMMAND='Sleep' AND NOT %s AND ID NOT IN (SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX)",
		strings.Join(numbers, ","), presence.IsCandidate)
	switch {
	case shown.Locks && s.Flavor == topology.MySQL:
		sql.WriteString(" AND PS_THREAD_ID(ID) NOT IN (SELECT OWNER_THREAD_ID FROM " + mysql.LockTable + " WHERE OWNER_THREAD_ID>0)")
	case shown.Locks:
		sql.WriteString(" AND ID NOT IN (SELECT THREAD_ID FROM information_schema.METADATA_LOCK_INFO)")
	}
	if shown.EmptyTransactions {
		sql.WriteString(" AND PS_THREAD_ID(ID) NOT IN (SELECT THREAD_ID FROM " + mysqlTransactions + " WHERE STATE='ACTIVE')")
	}
	if s.Flavor == topology.MySQL {
		sql.WriteString(" AND ID NOT IN (SELECT ID FROM " + mysql.TemporaryTableOwners + ")")
	}
	sql.WriteString(");SELECT @lockstep_idle AS idle")
	d := dialect.Of(*s)
	for i, id := range ids { // KILL has no condition, and an unknown ID would end the batch
		fmt.Fprintf(&sql, ";SET @lockstep_end=IF(FIND_IN_SET('%d',@lockstep_idle),'%s','DO 0')"+
			";PREPARE lockstep_end FROM @lockstep_end;EXECUTE lockstep_end", i+1, d.Kill(id))
	}
	return sql.String() + ";DEALLOCATE PREPARE lockstep_end"
}

// FoundIdle returns the connections that EndIdle has chosen, by its answer.
func FoundIdle(ids []uint64, tables []sqlrows.Table) (idle []uint64) {
	for _, t := range tables {
		for position := range strings.SplitSeq(t.Row(0).String("idle"), ",") {
			if n, err := strconv.Atoi(position); err == nil && n >= 1 && n <= len(ids) {
				idle = append(idle, ids[n-1])
			}
		}
	}
	return idle
}
