package sim

import (
	"encoding/hex"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const historyTable = "`lockstep`.`history`"

// historyRow is a row of the operation history table, which is keyed by slot.
type historyRow struct{ digest, record string }

var (
	historyRowRE   = regexp.MustCompile(`\(X'[0-9a-f]*', (\d+), (\d+), X'([0-9a-f]*)'\)`)
	historySlotsRE = regexp.MustCompile(`AND slot IN \(([0-9,]+)\)$`)
)

// historyStatement executes a statement on the operation history table.
func (s *server) historyStatement(ses *session, sql string, out *answer) {
	verb, _, _ := strings.Cut(sql, " ")
	if verb != "SELECT" {
		s.c.check.statement(s, ses, sql)
	}
	switch {
	case verb == "CREATE":
		if s.operations == nil {
			s.operations = map[string]historyRow{}
		}
	case s.operations == nil:
		out.err = sqlError(1146, "Table 'lockstep.history' doesn't exist")
	case verb == "INSERT":
		for _, m := range historyRowRE.FindAllStringSubmatch(sql, -1) {
			record, err := hex.DecodeString(m[3])
			if err != nil {
				panic(err)
			}
			s.operations[m[1]] = historyRow{m[2], string(record)}
		}
	case verb == "SELECT":
		var rows [][]string
		wanted := historySlotsRE.FindStringSubmatch(sql)
		for _, slot := range slices.Sorted(maps.Keys(s.operations)) {
			if wanted == nil || slices.Contains(strings.Split(wanted[1], ","), slot) {
				rows = append(rows, []string{slot, s.operations[slot].digest, s.operations[slot].record})
			}
		}
		out.tables = append(out.tables, newTable([]string{"slot", "digest", "record"}, rows...))
	default:
		s.c.w.fail("SIM", "the simulated server does not know the statement %q", sql)
	}
}
