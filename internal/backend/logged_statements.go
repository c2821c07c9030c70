package backend

import (
	"database/sql/driver"
	"slices"
)

// maxLoggedStatement is how many bytes are kept of a statement in a binary log. The checks read only its first words.
const maxLoggedStatement = 4096

var eventColumns = []string{"Log_name", "Pos", "Event_type", "Server_id", "End_log_pos", "Info"}

// shortenLoggedStatement cuts the client's text in a row of SHOW BINLOG EVENTS, for which SQL has no means. A page of events
// could otherwise fill the daemon's memory.
func shortenLoggedStatement(columns []string, row []driver.Value) {
	const kindColumn, infoColumn = 2, 5
	if !slices.Equal(columns, eventColumns) {
		return
	}
	kind, _ := row[kindColumn].([]byte)
	info, _ := row[infoColumn].([]byte)
	listsGTIDs := string(kind) == "Gtid_list" || string(kind) == "Previous_gtids"
	if len(info) > maxLoggedStatement && !listsGTIDs {
		row[infoColumn] = info[:maxLoggedStatement]
	}
}
