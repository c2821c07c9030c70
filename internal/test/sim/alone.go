package sim

import (
	"cmp"
	"regexp"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

var swapAloneRE = regexp.MustCompile(`^INSERT INTO [^ ]+ \([a-z, ]+\) VALUES \('[^']*', '` + statetable.AloneName +
	`', '((?:[^']|'')*)', (\d+), '[^']*', NULL\) ON DUPLICATE KEY UPDATE value=IF\(version=(\d+)[ ,]`)

// timeless reports whether a row of the state table has no time, and so belongs to its server.
func timeless(name string) bool { return name == statetable.StampName || name == statetable.AloneName }

// swapAlone carries out statetable.Table.SwapAlone, and reports whether the statement was that. A missing row is inserted,
// whichever version was read.
func (s *server) swapAlone(sql string, out *answer) bool {
	m := swapAloneRE.FindStringSubmatch(sql)
	switch {
	case m == nil:
		return false
	case s.state == nil:
		out.err = sqlError(1146, "Table 'lockstep.state' doesn't exist")
	case cmp.Or(s.state[statetable.AloneName].version, m[3]) == m[3]:
		s.state[statetable.AloneName] = stateRow{value: unescape.Replace(m[1]), version: m[2]}
		if s.c.onAloneWrite != nil {
			s.c.onAloneWrite()
		}
	}
	return true
}
