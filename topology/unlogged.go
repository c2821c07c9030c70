package topology

import (
	"slices"
	"strings"
)

const unloggedRunbook = " (docs/runbooks/closed-binary-log.md)"

// nonTransactional takes an entry of Server.Unlogged. Those texts are stored, and so do not change.
func nonTransactional(rows string) bool { return strings.Contains(rows, " non-transactional tables ") }

// beforeRebuild is the step without which the clone plugin would be refused.
func (s *Server) beforeRebuild(rows string) string {
	if s.Flavor != MySQL || !nonTransactional(rows) {
		return ""
	}
	return "convert those tables on the primary with ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DEFAULT unless rebuild_command is set, then "
}

func runbookFor(rows string) string {
	if nonTransactional(rows) {
		return " (docs/special/myisam.md)"
	}
	return unloggedRunbook
}

// ClosedBinlog is the fault of a server whose binary log is closed; otherwise the zero Fault.
func (s *Server) ClosedBinlog() Fault {
	if !s.BinlogClosed {
		return Fault{}
	}
	return Fault{"binlog_closed", s.Name + " has turned its binary log off after an error: no other server receives its commits",
		"fix the cause that the error log of " + s.Name + " names, and restart " + s.Name + unloggedRunbook}
}

// UnloggedBeyond names unlogged rows that the server may have and another one lacks; "" for none.
func (s *Server) UnloggedBeyond(other *Server) string {
	for _, rows := range s.Unlogged {
		if !slices.Contains(other.Unlogged, rows) {
			return rows
		}
	}
	return ""
}

// UnloggedDifference is the fault of a server that has other unlogged rows than the primary; otherwise the zero Fault.
// Their GTIDs do not show the difference.
func (s *Server) UnloggedDifference(primary *Server) Fault {
	if rows := s.UnloggedBeyond(primary); rows != "" {
		return Fault{"unlogged_rows", s.Name + " may have rows that the primary " + primary.Name + " lacks: " + rows,
			"save the rows that you need, then " + s.beforeRebuild(rows) + "rebuild " + s.Name + runbookFor(rows)}
	}
	if rows := primary.UnloggedBeyond(s); rows != "" {
		return Fault{"unlogged_rows", s.Name + " may lack rows that the primary " + primary.Name + " has: " + rows,
			"when " + primary.Name + " takes writes, " + s.beforeRebuild(rows) + "rebuild " + s.Name + runbookFor(rows)}
	}
	return Fault{}
}
