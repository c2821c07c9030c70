// Package processlist keeps queries of information_schema.PROCESSLIST and INNODB_TRX working on MySQL, whatever the
// clients run.
//
// MySQL copies every running statement into a utf8mb3 column of these tables before it looks at the query. While one
// statement has a four-byte character or binary data, every query of the tables fails. SHOW PROCESSLIST and
// SHOW ENGINE INNODB STATUS keep working, so Query sends their rows back to the server in place of the tables. The
// substitute for INNODB_TRX lacks transactions that have only read or taken shared locks, which the status leaves out.
//
// performance_schema.processlist is no substitute: it does not exist before 8.0.22, is empty with
// performance_schema=OFF, and does not show that a connection was killed.
package processlist

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// Show lists all connections on both flavours, with the first 100 characters of their statements. No statement makes it fail.
const Show = "SHOW PROCESSLIST"

// Unconvertible reports whether a query failed on the text of a running statement.
func Unconvertible(err error) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && e.Number == sqlcode.CannotConvertString
}

// Query sends SQL with send, and repeats it with substitutes for the two tables if it failed on a running statement.
// The SQL must spell the tables as above and give them no alias. A batch is repeated only if nothing but SELECT and SHOW
// precedes its last use of them.
func Query(sql string, send func(sql string) ([]sqlrows.Table, error)) ([]sqlrows.Table, error) {
	tables, err := send(sql)
	if !Unconvertible(err) || !repeatable(sql) {
		return tables, err
	}
	replaced := strings.ReplaceAll(sql, serversql.TransactionAge, ageColumn)
	for _, s := range substitutes {
		if !strings.Contains(sql, s.table()) {
			continue
		}
		shown, showErr := send(s.show)
		if showErr != nil {
			return nil, showErr
		}
		if len(shown) == 0 {
			return tables, err
		}
		rows, complete := s.rows(&shown[0], sql)
		if !complete {
			return tables, err
		}
		replaced = strings.ReplaceAll(replaced, s.table(), s.literal(rows))
	}
	return send(replaced)
}

var onlyReads = regexp.MustCompile(`^((SELECT|SHOW) [^;]*;)*[^;]*$`)

func repeatable(sql string) bool {
	last := -1
	for _, s := range substitutes {
		last = max(last, strings.LastIndex(sql, s.table()))
	}
	return last >= 0 && onlyReads.MatchString(sql[:last])
}

// substitute makes the rows of a table from the result of a SHOW statement.
type substitute struct {
	name, show string
	// columns are definitions, in the order of the cells of rows.
	columns []string
	rows    func(shown *sqlrows.Table, sql string) (rows [][]*string, complete bool)
}

const (
	number = " BIGINT"
	text   = " VARCHAR(261) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci"
)

var substitutes = []substitute{
	{"PROCESSLIST", Show, []string{"ID" + number, "USER" + text, "HOST" + text, "COMMAND" + text, "TIME" + number, "STATE" + text, "INFO" + text}, connections},
	{"INNODB_TRX", ShowStatus, []string{"trx_tables_in_use" + number, "trx_rows_locked" + number,
		"trx_rows_modified" + number, "trx_mysql_thread_id" + number, ageColumn + number, "trx_id" + number}, transactions},
}

func (s substitute) table() string { return "information_schema." + s.name }

// literal writes the rows in hexadecimal, so that no text in them can become SQL.
func (s substitute) literal(rows [][]*string) string {
	document, _ := json.Marshal(append([][]*string{}, rows...)) // strings always encode; invalid bytes are replaced
	columns := make([]string, len(s.columns))
	for i, c := range s.columns {
		columns[i] = c + " PATH '$[" + strconv.Itoa(i) + "]'"
	}
	return fmt.Sprintf("JSON_TABLE(CONVERT(x'%x' USING utf8mb4),'$[*]' COLUMNS(%s)) AS %s", document, strings.Join(columns, ","), s.name)
}

// connections leaves the statements out unless the query reads them, because they can hold secrets.
func connections(shown *sqlrows.Table, sql string) (rows [][]*string, complete bool) {
	columns := []string{"Id", "User", "Host", "Command", "Time", "State"}
	if strings.Contains(sql, "INFO") {
		columns = append(columns, "Info")
	}
	readsText := strings.Contains(strings.ReplaceAll(sql, "INFO IS NULL", ""), "INFO")
	for i := range shown.Rows {
		row := make([]*string, len(columns))
		for j, column := range columns {
			if value, ok := shown.Row(i).Value(column); ok {
				if column == "Info" && !readsText {
					value = ""
				}
				row[j] = &value
			}
		}
		rows = append(rows, row)
	}
	return rows, true
}
