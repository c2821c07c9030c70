// Package binlog reads the state of a binary log: its number, and whether it is closed. A server that cannot create its next
// log file turns logging off until it restarts. No variable shows that, and commits succeed without waiting for a replica.
package binlog

import (
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

// mariadbStatement asks about a file that does not exist. Unlike SHOW MASTER STATUS, it does not wait for commits.
const mariadbStatement = "SELECT BINLOG_GTID_POS(0,4) AS pos"

// Statement asks a server whether its binary log is open. It can hang, and KILL does not end it.
func Statement(s topology.Server) string {
	if s.Flavor == topology.MySQL {
		return dialect.Of(s).BinlogProbe()
	}
	return mariadbStatement
}

// Hanging lists the sessions that are still executing Statement.
func Hanging(s topology.Server) string {
	return "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST WHERE INFO='" + Statement(s) + "'"
}

// Closed reads the result of Statement, or its error code.
func Closed(tables []sqlrows.Table, code uint16) bool {
	return code == sqlcode.NoBinaryLogging || len(tables) == 1 && len(tables[0].Rows) == 0
}

// Number is the number in the name of a binary log; zero if it has none.
func Number(file string) uint64 {
	n, err := strconv.ParseUint(file[strings.LastIndexByte(file, '.')+1:], 10, 31) // the servers allow no more
	if err != nil {
		return 0
	}
	return n
}
