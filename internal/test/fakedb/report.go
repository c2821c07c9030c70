package fakedb

import (
	"fmt"
	"regexp"
	"strconv"
)

// The statements of package report loop over derived tables, which the parser does not know.
var (
	reportWrite  = regexp.MustCompile(`^DO \(SELECT SUM\((GET|RELEASE)_LOCK\(CONCAT\('(\w+)'`)
	reportDigits = regexp.MustCompile(`'([0-9a-f]+)' t`)
	reportRead   = regexp.MustCompile(`^SELECT a.n.*?FIELD\((\d+),IS_USED_LOCK\(CONCAT\('(\w+)'.* AS report_word .*<(\d+) GROUP BY`)
)

// reportStatement returns nil for any other statement.
func reportStatement(text string) statement {
	if m := reportWrite.FindStringSubmatch(text); m != nil {
		return func(ss *session) (*table, *sqlError) {
			for row, digits := range reportDigits.FindAllStringSubmatch(text, -1) {
				for i, digit := range digits[1] {
					switch name := fmt.Sprintf("%s%d_%c", m[2], 256*row+i, digit); {
					case digit == '0':
					case m[1] == "GET":
						ss.srv.take(ss, name, 0)
					default:
						ss.srv.release(ss, name)
					}
				}
			}
			return nil, nil
		}
	}
	m := reportRead.FindStringSubmatch(text)
	if m == nil {
		return nil
	}
	words, _ := strconv.Atoi(m[3])
	return func(ss *session) (*table, *sqlError) {
		t := &table{columns: []column{{name: "report_word", kind: kindString}}}
		for w := range words {
			var word uint64
			for i := range 16 {
				for digit := range uint64(16) {
					if id := ss.srv.Owner(fmt.Sprintf("%s%d_%x", m[2], 16*w+i, digit)); id != 0 && fmt.Sprint(id) == m[1] {
						word |= digit << (60 - 4*i)
					}
				}
			}
			t.rows = append(t.rows, []value{str(strconv.FormatUint(word, 10))})
		}
		return t, nil
	}
}
