// Package serversql owns the statements, and the facts about server versions, that belong to no other subject and that the
// released dialects in package topology cannot take. Each file has one topic. The package does no I/O.
//
// # Probes that take a lock
//
// A statement that waits for a table lock can outlive its connection, and keeps the locks that it has. So the server itself must
// end a monitor's diagnostic statements. [LimitReads] adds that limit to the single statement, so that no write or step of an
// operation inherits it from a shared connection. It limits the execution time, because MariaDB ignores lock_wait_timeout for
// mysql.event and mysql.proc, and because information_schema.TABLES turns a lock timeout into a mere warning.
// A probe that was [Interrupted] has no answer.
//
// On a side connection, every SELECT of a table is limited to the time for which the monitor waits, so a slow server loses
// no answer. That is the timeout, or ten minutes for a scan. These reads take metadata or table locks:
//
//   - information_schema.EVENTS, for idle, disabled and privileged events.
//   - The grant tables, for logins, passwords and the holders of advisory locks. The periodic reads wait only 1 s for a lock.
//   - information_schema.TABLES and the tablespaces, after a crash and before a rebuild. A scan locks one table at a time.
//   - The history table, and the state table and server list of a lost server.
//
// On the lock connection, a caller asks for the limit with [OnLockConnection]:
//
//   - The state table and the server list. The stamp that precedes a session's first probe has 0.2 s.
//   - The planners' reads of mysql.user, mysql.innodb_table_stats and information_schema.ROUTINES. That of roles has 0.5 s.
//
// These request a lock in order to learn whether it is free, and have their limits in their text:
//
//   - [WriteLock] and [ConfirmWriteLock]. On MySQL, a plain read of performance_schema.metadata_locks replaces them.
//   - workload.BackupProbe, before a switchover. It does not wait.
//   - The write probe, which is not logged, and the SELECT FOR UPDATE before a write of the state table on a MySQL replica.
//
// SHOW BINLOG EVENTS blocks MariaDB's commits until the last row is sent. Its callers bound the rows or the size of the file, and
// the session's short net_write_timeout ends it if the monitor stops receiving.
//
// No limit ends a wait for a mutex. Package allowance bounds the connections that these statements can leave behind:
//
//   - SHOW REPLICA STATUS, behind STOP REPLICA or a full relay log disk. It is not sent while an earlier one hangs.
//   - SHOW MASTER STATUS, SHOW BINARY LOGS, SHOW BINLOG EVENTS and BINLOG_GTID_POS, behind a commit or a purge.
//   - SHOW GRANTS and information_schema.USER_PRIVILEGES, behind a change of accounts.
//   - Variables, status counters, the process list and InnoDB's transactions, whose mutexes are normally held only briefly.
package serversql
