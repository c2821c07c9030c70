package processlist

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// ShowStatus lists the open transactions, among much else.
const ShowStatus = "SHOW ENGINE INNODB STATUS"

// maxStatus is a little less than the size at which InnoDB leaves transactions out of its status.
const maxStatus = 1_000_000

// ageColumn replaces serversql.TransactionAge in the substitute, because the status has no start time.
const ageColumn = "trx_age"

// OnlyLasting restricts a query of INNODB_TRX to the transactions that began more than a second ago.
func OnlyLasting(sql string) string {
	const table = "information_schema.INNODB_TRX"
	return strings.ReplaceAll(sql, table, "(SELECT * FROM "+table+" WHERE "+serversql.TransactionAge+">=2) AS lasting")
}

var transaction = regexp.MustCompile(`(?m)^---TRANSACTION (\d+), (?:ACTIVE( \(PREPARED\))?(?: (\d+) sec)?|COMMITTED).*\n` +
	`(?:mysql tables in use (\d+).*\n)?` +
	`(?:(?:[A-Z ]*\d+ lock struct\(s\), heap size \d+, (\d+) row lock\(s\))?(?:, undo log entries (\d+))?\n)?` +
	`(?:MySQL thread id (\d+),)?`)

// transactions reads the open transactions from the InnoDB status. The status also quotes statements, and nothing marks
// where a quotation ends. So all of it is searched: text that imitates a transaction can add one, but cannot hide one.
func transactions(shown *sqlrows.Table, _ string) (rows [][]*string, complete bool) {
	status := shown.Row(0).String("Status")
	for _, m := range transaction.FindAllStringSubmatch(status, -1) {
		id, prepared, age, tables, locked, modified, connection := m[1], m[2] != "", m[3], m[4], m[5], m[6], m[7]
		if connection == "" && !prepared {
			continue
		}
		var row []*string
		for _, n := range []string{tables, locked, modified, connection, age, id} {
			row = append(row, new(cmp.Or(n, "0")))
		}
		rows = append(rows, row)
	}
	return rows, status != "" && len(status) < maxStatus
}

// CountPrepared counts the prepared transactions without a session in the answer to ShowStatus. INNODB_TRX cannot tell them from
// the server's own transactions, such as those that update statistics after DDL.
func CountPrepared(shown *sqlrows.Table) (n uint64, complete bool) {
	const connection = 3
	rows, complete := transactions(shown, "")
	for _, row := range rows {
		if *row[connection] == "0" {
			n++
		}
	}
	return n, complete
}
