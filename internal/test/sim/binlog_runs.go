package sim

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// The search for a clean stop sees one binary log file for each run of a server.
const runFileSize = 1000

var runFileRE = regexp.MustCompile(`'run\.(\d+)'`)

// noteRunStart records what precedes the file of the run that begins.
func (s *server) noteRunStart() {
	if len(s.nonTransactional) == 0 { // the search does not get that far
		return
	}
	if s.runStarts == nil {
		s.runStarts = map[int]string{}
	}
	if s.runStarts[s.boots] = s.bootPos; s.c.opt.MySQL {
		s.runStarts[s.boots] = setOf(s.log...).String()
	}
}

// reportRuns answers the queries of that search; it returns nil for any other.
func (s *server) reportRuns(sql string) []sqlrows.Table {
	if strings.HasPrefix(sql, "SHOW BINARY LOGS;SELECT @@GLOBAL.binlog_checksum") {
		var files [][]string
		for run := s.purgedRuns + 1; run <= s.boots; run++ {
			files = append(files, []string{fmt.Sprintf("run.%06d", run), strconv.Itoa(runFileSize)})
		}
		return []sqlrows.Table{newTable([]string{"Log_name", "File_size"}, files...), newTable([]string{"algorithm"}, []string{"CRC32"})}
	}
	file := runFileRE.FindStringSubmatch(sql)
	if file == nil {
		return nil
	}
	run, _ := strconv.Atoi(file[1])
	if !strings.Contains(sql, " FROM ") {
		start := s.runStarts[run]
		return []sqlrows.Table{newTable([]string{"pos", "Event_type", "Info"}, []string{start, "Previous_gtids", start})}
	}
	last := "Xid"
	if slices.Contains(s.cleanRuns, run) {
		last = "Stop"
	}
	return []sqlrows.Table{newTable([]string{"Event_type", "End_log_pos"}, []string{last, strconv.Itoa(runFileSize)})}
}
