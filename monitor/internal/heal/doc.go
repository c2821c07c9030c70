// Package heal repairs a former primary that cannot rejoin, with a flashback, a restart or a rebuild, after saving the
// transactions that only it has. The decisions are in decide.go and flashback_decide.go. See docs/operate/healing.md.
//
// # Proofs that no client was told
//
// A waiting commit can be confirmed without a replica (docs/design/killed-commits.md). Under lossless semi-sync, automatic healing
// therefore discards a transaction only with one of these proofs:
//
//   - The server still runs, and the transaction lies beyond Binlog_snapshot_position (MariaDB) or is not in gtid_executed (MySQL).
//   - restart_command has killed the server just after that check.
//   - A flashback has disconnected the clients before it ended the waits.
//   - MySQL has crashed, semi-sync was lossless at the failover, no shutdown was seen, and that run of the server was not seen
//     running or in maintenance afterwards.
//
// A flashback always needs a proof. restart_command and auto_rebuild need none in an asynchronous cluster, in which neither the
// failover, the recorded settings, nor those of the former or the present primary were lossless.
//
// A restart counts as a crash only if the run that logged the transaction did not end its binary log with a Stop event. A shutdown
// that is killed writes no such event, so the monitor also stores that it has seen one begin. On MariaDB, any restart but that of
// restart_command erases the evidence, which is why prepare sets up semi-sync recovery despite its third flush.
//
// In two cases the server shows nothing, and confirmed transactions remain only in the saved file: MySQL crashes after a shutdown
// has begun unseen or just after semi-sync was off unseen, or a wait ends between the last check and the effect of restart_command.
//
// # Which method applies
//
// On MariaDB with semi-sync recovery, a restart comes before a flashback. Without restart_command, a refused flashback still
// ends the stuck commits if auto_rebuild can follow, and the history lists that flashback as failed. If the extra commits appear
// only after an automatic rejoin has begun, that rejoin gives way, and the history lists it as cancelled.
//
// Healing never removes transactions that were written on a replica, on the former primary after the monitor saw it read-only,
// or since its last start if that followed the failover or it was replaced for having lost transactions (they reuse GTIDs that
// the primary has). Nor does it remove those of another server_id.
//
// # What a flashback refuses
//
//   - Events: DDL, statements, XA, binlog_row_image other than FULL, partial JSON updates, unknown or damaged events.
//   - Size: over 100,000 row changes or 64 MiB; a row over about 3/8 of max_allowed_packet.
//   - Tables: not InnoDB, system-versioned, sequences, the schema mysql, or altered since.
//   - Foreign keys: a delete or key update of a row to which a key with CASCADE or SET NULL may refer, even if the row has no
//     children. MySQL 9.6 and later log the cascade, which can then be undone, unless innodb_native_foreign_keys is on or a
//     deleted row refers to itself with SET NULL.
//   - Keys: UNIQUE ... USING HASH; functional and multi-valued indexes; changes in a table without a key that would take a scan
//     of over 50 million rows in all.
//   - Columns: COMPRESSED, old temporal formats, FTS_DOC_ID.
//   - Binary log: filtered or purged; log_slave_updates off; a restart without sync_binlog=1 and a flushed InnoDB log; GTIDs that
//     may have been reused.
//   - Server: a replication channel or a replica; slave_exec_mode=IDEMPOTENT; slave_run_triggers_for_rbr; replicate_rewrite_db.
//
// Compressed and encrypted binary logs, tagged GTIDs, several domains, partitions and application-time periods are supported.
//
// The monitor normally refuses before it changes anything. But it may find binary log filters, and commits that were queued
// behind the stuck ones, only after it has let the stuck commits finish. The server then stays read-only with its transactions
// committed.
//
// # The steps of a flashback
//
//  1. Package release disconnects all clients, and only then ends the stuck commits, so that no client is told of a
//     success.
//  2. Package salvage saves the transactions that the primary lacks. It reads them over the replication protocol without
//     acknowledging any, and flushes the file before anything else happens.
//  3. The server is marked like one whose rebuild is unfinished. The mark must reach the server itself, a majority of the
//     servers, and every other server that answers.
//  4. Package undo applies the row events in reverse, unlogged and in one transaction. Each row must match its after-image.
//  5. The GTIDs are removed, which deletes the server's binary logs, and the server rejoins.
//  6. Once it has caught up, every touched row is compared with the primary's, and the mark is removed. If the primary
//     fails before that, its successor can fetch the last commits from the marked server. The comparison skips a table
//     that has since been dropped, renamed or given another key.
//
// The next primary monitor continues a flashback from notes in the server's own state table. If a monitor stops inside step
// 1 without having stored its note, nothing proves that no client was told, and the server is left to the operator.
package heal
