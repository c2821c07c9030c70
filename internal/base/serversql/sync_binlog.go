package serversql

import (
	"fmt"
	"time"
)

// These statements let a MariaDB replica apply a backlog without syncing its binary log.
// internal/planning/plan_failover_sync.go says why that is safe.

// RelaxedSyncBinlog is the value of sync_binlog during a catch-up. It has the effect of 0, and tells every monitor that the
// value was 1. Other releases read it, so it must not change.
const RelaxedSyncBinlog = "1000000001"

// restore resets the variable last, so that a server which no longer shows RelaxedSyncBinlog has synced its binary log.
// A server syncs a file when it closes it.
const restore = "IF @@global.sync_binlog=" + RelaxedSyncBinlog + " THEN FLUSH LOCAL BINARY LOGS;SET GLOBAL sync_binlog=1;END IF"

const pollPause = 10 * time.Millisecond

// RestoreSyncBinlog ends the relaxation. It does nothing if an operator has set the variable since.
const RestoreSyncBinlog = "BEGIN NOT ATOMIC " + restore + ";END"

// RelaxSyncBinlogUntil relaxes a replica until it has applied a GTID position, or for at most limit. This is one statement, which
// the server completes even if the monitor has gone. Its conditions make it do nothing if it arrives late.
// It polls, because SET GLOBAL gtid_slave_pos hangs for as long as a session waits in MASTER_GTID_WAIT.
func RelaxSyncBinlogUntil(position string, limit time.Duration) string {
	behind := "MASTER_GTID_WAIT('" + position + "',0)<0"
	wait := fmt.Sprintf("SET @lockstep_polls=%d;WHILE %s AND @lockstep_polls>0 DO "+
		"SET @lockstep_polls=@lockstep_polls-1+SLEEP(%g);END WHILE",
		limit/pollPause, behind, pollPause.Seconds())
	return "BEGIN NOT ATOMIC IF @@global.sync_binlog=1 AND @@global.innodb_flush_log_at_trx_commit=3" +
		" AND CONCAT(@@global.read_only) NOT IN ('0','OFF') AND " + behind +
		" THEN SET GLOBAL sync_binlog=" + RelaxedSyncBinlog + ";" + wait + ";" + restore + ";END IF;END"
}
