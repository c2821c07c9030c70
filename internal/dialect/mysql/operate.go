package mysql

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/dialect/sourcetls"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/topology"
)

// Types that both dialects have.
type (
	// Source is where a replication channel leads.
	Source = mariadb.Source
	// Event is a scheduled event.
	Event = mariadb.Event
	// Grant is a privilege and what it is for.
	Grant = mariadb.Grant
)

// bounded makes a statement give up after wait instead of standing in the way of
// others. Where it does, the session keeps the short lock_wait_timeout.
func bounded(wait time.Duration, statement string) string {
	return fmt.Sprintf("SET SESSION lock_wait_timeout=%d;%s;SET SESSION lock_wait_timeout=DEFAULT", max(int(wait/time.Second), 1), statement)
}

// SetReadOnly keeps every account from writing, whatever its privileges. It waits
// for running commits no longer than wait; then it fails with code 1205. It also fails if the server stays writable.
func (Dialect) SetReadOnly(wait time.Duration) string {
	return bounded(wait, fence) + ";" + failIf("@@global.read_only=0")
}

// fence sets both variables. A persisted read_only=OFF can start a server writable with super_read_only on,
// and setting super_read_only to the value that it has changes nothing.
const fence = "SET GLOBAL super_read_only=1, GLOBAL read_only=1"

// failIf reads a fence back in the same round trip. Outside stored programs SQL cannot raise an error
// on a condition, so it assigns an invalid value, which the error quotes.
func failIf(writable string) string {
	return "SET SESSION sql_mode=IF(" + writable + ",'the server is still writable',@@session.sql_mode)"
}

// SetWritable lets accounts write. It ends super_read_only too.
func (d Dialect) SetWritable() string {
	if d.Version.AtLeast(8, 0, 26) {
		return "SET GLOBAL read_only=0"
	}
	return "SET GLOBAL read_only=0;" + restartScheduler
}

// restartScheduler starts an event scheduler that super_read_only has stopped; the variable still shows ON then.
// From 8.0.26 the server does this itself. Any assignment fails when the scheduler is DISABLED, hence PREPARE.
const restartScheduler = "SET @lockstep_events=IF(@@global.event_scheduler='ON','SET GLOBAL event_scheduler=ON','DO 0')" +
	";PREPARE lockstep_events FROM @lockstep_events;EXECUTE lockstep_events;DEALLOCATE PREPARE lockstep_events"

// FenceIfHeld sets a server read-only if the session variable @lockstep_got is 1:
// it follows the statement that takes the server lock, in the same round trip.
func (Dialect) FenceIfHeld(wait time.Duration) string {
	// The first statement nearly always suffices, and works where no statement can be prepared. read_only is
	// not assigned its own value: that could undo the fence of the monitor that does hold the lock.
	const writable = "@lockstep_got=1 AND @@global.read_only=0"
	return bounded(wait, "SET GLOBAL super_read_only=IF(@lockstep_got=1,1,@@global.super_read_only)"+
		";SET @lockstep_fence=IF("+writable+",'"+fence+"','DO 0')"+
		";PREPARE lockstep_fence FROM @lockstep_fence;EXECUTE lockstep_fence;DEALLOCATE PREPARE lockstep_fence") + ";" + failIf(writable)
}

func channel(name string) string { return " FOR CHANNEL " + sqlquote.String(name) }

// StopReceiving stops the IO thread of one channel. What it has received stays.
func (d Dialect) StopReceiving(name string) string {
	return "STOP " + d.replica() + " IO_THREAD" + channel(name)
}

// StartReceiving starts it again.
func (d Dialect) StartReceiving(name string) string {
	return "START " + d.replica() + " IO_THREAD" + channel(name)
}

// StartApplying starts the SQL thread of one channel.
func (d Dialect) StartApplying(name string) string {
	return "START " + d.replica() + " SQL_THREAD" + channel(name)
}

// StopApplying stops it.
func (d Dialect) StopApplying(name string) string {
	return "STOP " + d.replica() + " SQL_THREAD" + channel(name)
}

// EndApplying ends the SQL thread of a server that has one only, where it waits for the rest of a transaction:
// with several workers STOP REPLICA waits for that too, for a minute.
func (Dialect) EndApplying() []string {
	return mariadb.EndThread(readAll)
}

// DropPart rolls back what a replica has of a transaction whose rest cannot come, and throws its relay log
// away, as every change of how it connects does.
func (d Dialect) DropPart(name string) []string {
	change := d.word("CHANGE REPLICATION SOURCE TO SOURCE_CONNECT_RETRY=1", "CHANGE MASTER TO MASTER_CONNECT_RETRY=1", 8, 0, 23)
	return []string{d.StopApplying(name), change + channel(name), d.StartApplying(name)}
}

// StopReplica stops both threads of one channel.
func (d Dialect) StopReplica(name string) string { return "STOP " + d.replica() + channel(name) }

// StartReplica starts both threads.
func (d Dialect) StartReplica(name string) string { return "START " + d.replica() + channel(name) }

// ForgetSource removes one channel, which must be stopped.
func (d Dialect) ForgetSource(name string) string {
	return "RESET " + d.replica() + " ALL" + channel(name)
}

// RetryCount is 68 years of attempts. In 8.0, zero means "unlimited" only for failed connects: the IO thread
// stops when a reconnect logs in and breaks before the first event.
const RetryCount = 1<<31 - 1

// ChangeSource sets where a channel leads that receives nothing; it must be stopped unless
// s.Applying is set. Without TLS the public key with
// which the password is encrypted is asked of the source: caching_sha2_password
// needs it. The replica goes on trying to connect for ever, which is no longer the
// default from 8.4 on. The second result has the password masked.
func (d Dialect) ChangeSource(s Source) (statement, masked string, err error) {
	host, port, err := syntax.HostPort(s.Address)
	if err != nil {
		return "", "", fmt.Errorf("address %q of the primary: %w", s.Address, err)
	}
	ssl, key := 0, 1
	if s.TLS {
		ssl, key = 1, 0
	}
	change, p := "CHANGE REPLICATION SOURCE TO", "SOURCE"
	if !d.Version.AtLeast(8, 0, 23) {
		change, p = "CHANGE MASTER TO", "MASTER"
	}
	position := ", " + p + "_AUTO_POSITION=1"
	if s.Applying { // the server refuses it then, also where it changes nothing
		position = ""
	}
	if s.Delay > 0 {
		position += fmt.Sprintf(", %s_DELAY=%d", p, s.Delay)
	}
	checks, before := d.restrict(s.Checks, s.Connection)
	position += sourcetls.Options(s.TLSOptions, p) + checks
	account := func(password string) string {
		if s.User == "" {
			return ""
		}
		return fmt.Sprintf(", %s_USER=%s, %s_PASSWORD=%s", p, sqlquote.String(s.User), p, sqlquote.String(password))
	}
	text := func(password string) string {
		return before + fmt.Sprintf("%s %s_HOST=%s, %s_PORT=%d%s, %s_SSL=%d, GET_%s_PUBLIC_KEY=%d, "+
			"%s_CONNECT_RETRY=1, %s_HEARTBEAT_PERIOD=1, %s_RETRY_COUNT=%d%s%s",
			change, p, sqlquote.String(host), p, port, account(password),
			p, ssl, p, key, p, p, p, RetryCount, position, channel(s.Connection))
	}
	return text(s.Password), text(mariadb.Masked), nil
}

// ChangeLogin changes only the account of a channel whose IO thread is stopped. A changed password is not in the
// source's cache, so a channel without TLS needs its public key.
func (d Dialect) ChangeLogin(name, user, password string) string {
	text := d.word("CHANGE REPLICATION SOURCE TO SOURCE_USER=%s, SOURCE_PASSWORD=%s, GET_SOURCE_PUBLIC_KEY=1",
		"CHANGE MASTER TO MASTER_USER=%s, MASTER_PASSWORD=%s, GET_MASTER_PUBLIC_KEY=1", 8, 0, 23)
	return fmt.Sprintf(text, sqlquote.String(user), sqlquote.String(password)) + channel(name)
}

// ForgetHistory throws away the binary logs and all that is known of executed
// transactions.
func (d Dialect) ForgetHistory() []string {
	return []string{d.word("RESET BINARY LOGS AND GTIDS", "RESET MASTER", 8, 2, 0)}
}

// SetHistory throws away the binary logs, and makes a set all that was executed.
func (d Dialect) SetHistory(position, _ string) []string {
	return append(d.ForgetHistory(), "SET GLOBAL gtid_purged="+sqlquote.String(position))
}

// DataSize shows how many bytes the tablespaces of InnoDB have as column bytes. It needs
// PROCESS.
func (Dialect) DataSize() string {
	return "SELECT COALESCE(SUM(FILE_SIZE),0) AS bytes FROM information_schema.INNODB_TABLESPACES"
}

func (d Dialect) side(primary bool) string {
	switch {
	case d.Plugin == NewPlugin && primary:
		return "rpl_semi_sync_source_"
	case d.Plugin == NewPlugin:
		return "rpl_semi_sync_replica_"
	case primary:
		return "rpl_semi_sync_master_"
	}
	return "rpl_semi_sync_slave_"
}

// SemiSyncPrimaryOff turns the primary side off.
func (d Dialect) SemiSyncPrimaryOff() string { return "SET GLOBAL " + d.side(true) + "enabled=0" }

// SemiSyncReplicaOn turns the replica side on.
func (d Dialect) SemiSyncReplicaOn() string { return "SET GLOBAL " + d.side(false) + "enabled=1" }

// SemiSyncOffLingers is false: it does not wait for the replicas.
func (Dialect) SemiSyncOffLingers() bool { return false }

// StopAwaitsConnect is false: STOP REPLICA interrupts an IO thread that tries to connect.
func (Dialect) StopAwaitsConnect() bool { return false }

// RepointLingers is true: STOP REPLICA waits until the workers have applied what the
// coordinator has begun to hand out, and each of the three statements writes to disk.
// Measured: up to 0.5 s under load.
func (Dialect) RepointLingers() bool { return true }

// Hurried are the statements themselves: an IO thread stops at once, whether its
// source answers or not.
func (Dialect) Hurried(statements ...string) []string { return statements }

// SemiSyncLike gives a server the settings of the primary side that another has,
// as they were seen there; none where it has no plugin.
func (d Dialect) SemiSyncLike(s topology.SemiSync) []string {
	if d.Plugin == NoPlugin {
		return nil
	}
	side := "SET GLOBAL " + d.side(true)
	out := []string{fmt.Sprintf("%stimeout=%d", side, min(s.Timeout.Milliseconds(), 1<<32-1))}
	if s.WaitPoint == "AFTER_SYNC" || s.WaitPoint == "AFTER_COMMIT" {
		out = append(out, side+"wait_point="+s.WaitPoint)
	}
	on, no := 0, "slave"
	if s.WaitNoReplica {
		on = 1
	}
	if d.Plugin == NewPlugin {
		no = "replica"
	}
	if s.WaitCount > 0 {
		out = append(out, fmt.Sprintf("%swait_for_%s_count=%d", side, no, s.WaitCount))
	}
	return append(out, fmt.Sprintf("%swait_no_%s=%d", side, no, on), side+"enabled=1")
}

// ClientSessions lists the connections of clients. Monitors (the account that
// asks, and those named), logins in progress, replication, and commits that wait for a semi-sync
// acknowledgement are left out: one of the latter that is killed may commit its row
// on this server only.
func (Dialect) ClientSessions(except []string) string {
	users := []string{"'event_scheduler'", "'unauthenticated user'", "SUBSTRING_INDEX(USER(),'@',1)"}
	for _, u := range except {
		users = append(users, sqlquote.String(u))
	}
	return "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST WHERE ID<>CONNECTION_ID()" +
		" AND USER NOT IN (" + strings.Join(users, ",") + ") AND NOT " + Replicates +
		" AND COMMAND NOT LIKE 'Binlog Dump%' AND COMMAND NOT IN ('Daemon','Killed')" +
		" AND COALESCE(STATE,'') NOT LIKE '%semi-sync%'"
}

// PrivilegedSessions is "": no account writes to a server with super_read_only.
func (Dialect) PrivilegedSessions([]string) string { return "" }

// BlockedSessions are the OpenTransactions: nobody else waits to commit, see PrivilegedSessions.
func (d Dialect) BlockedSessions(except []string) string { return d.OpenTransactions(except) }

// EndedSessions is "": with super_read_only none of them commits before it has noticed its end.
func (Dialect) EndedSessions([]string) string { return "" }

// OpenTransactions lists those of the ClientSessions that have changed or locked rows and not committed.
func (d Dialect) OpenTransactions(except []string) string {
	return d.ClientSessions(except) + " AND " + mariadb.OpenTransaction
}

// ApplierBlockers lists those of the ClientSessions for whose locks a thread that applies may wait. It
// needs SELECT on LockTable and LockWaitTable.
func (d Dialect) ApplierBlockers(except []string) string {
	return d.ClientSessions(except) + " AND (PS_THREAD_ID(ID) IN (SELECT BLOCKING_THREAD_ID FROM " + LockWaitTable +
		" WHERE REQUESTING_THREAD_ID IN (" + ReplicationThreads + "))" +
		" OR PS_THREAD_ID(ID) IN (SELECT held.OWNER_THREAD_ID FROM " + LockTable + " held JOIN " + LockTable + " wanted ON held.LOCK_STATUS='GRANTED' AND wanted.LOCK_STATUS='PENDING'" +
		" AND held.OBJECT_TYPE=wanted.OBJECT_TYPE AND held.OBJECT_SCHEMA<=>wanted.OBJECT_SCHEMA AND held.OBJECT_NAME<=>wanted.OBJECT_NAME" +
		" WHERE wanted.OWNER_THREAD_ID IN (" + ReplicationThreads + "))) ORDER BY TIME DESC"
}

// BlockCommits is nil: super_read_only has blocked them, and waited for those that
// were under way.
func (Dialect) BlockCommits(time.Duration) []string { return nil }

// UnblockCommits is "".
func (Dialect) UnblockCommits() string { return "" }

// Kill ends a connection. A connection that has ended meanwhile gives code 1094.
func (Dialect) Kill(id uint64) string { return fmt.Sprintf("KILL CONNECTION %d", id) }

// SilentStatement shows for how long a connection has sent nothing, in milliseconds, and
// whether it sleeps. The server counts whole seconds, by the time of day: it is rounded up.
func (Dialect) SilentStatement(id uint64) string {
	return fmt.Sprintf("SELECT (TIME+1)*1000 AS TIME_MS, COMMAND FROM information_schema.PROCESSLIST WHERE ID=%d", id)
}

// WriteLock shows who holds a global read lock, or the lock of a hot backup (LOCK INSTANCE
// FOR BACKUP), under which others write and nobody stops the SQL thread: error 3857. It needs
// SELECT on LockTable, and performance_schema=ON.
func (Dialect) WriteLock() string {
	return "SELECT OWNER_THREAD_ID FROM " + LockTable + " WHERE OBJECT_TYPE IN ('GLOBAL','BACKUP LOCK') AND LOCK_TYPE='SHARED' AND LOCK_STATUS='GRANTED'"
}

// PreparedTransactions counts the prepared XA transactions, which no session has any more: XA
// COMMIT works with super_read_only too. The server's own
// transactions, like that which writes mysql.gtid_executed, have no session either, but a table open.
//
// A second result lists all of them, including those still attached to a session (before 8.0.29, or with
// xa_detach_on_prepare=OFF). Without the optional XA_RECOVER_ADMIN an error takes its place.
func (Dialect) PreparedTransactions() string {
	return "SELECT COUNT(*) AS prepared FROM information_schema.INNODB_TRX WHERE trx_mysql_thread_id=0 AND trx_tables_in_use=0;XA RECOVER"
}

// WaitingCommits shows how many commits wait for a semi-sync acknowledgement.
func (d Dialect) WaitingCommits() string {
	return "SHOW GLOBAL STATUS LIKE 'R" + strings.TrimPrefix(d.side(true), "r") + "wait_sessions'"
}

// WriteProbe writes one row of a heartbeat table, on this server alone. The
// server ends it after limit where it waits for a lock.
func (Dialect) WriteProbe(schema, table string, limit time.Duration) string {
	name := sqlquote.Identifier(schema) + "." + sqlquote.Identifier(table)
	update := "UPDATE " + name + " SET at=UTC_TIMESTAMP(6) WHERE id>0 ORDER BY id LIMIT 1"
	// An empty table may be about to get the rows of a dump, so the new row has a key that no dump has.
	insert := "INSERT INTO " + name + " (id, at) SELECT UNIX_TIMESTAMP() % 2147483647 + 1, UTC_TIMESTAMP(6) FROM DUAL WHERE ROW_COUNT()=0" +
		" ON DUPLICATE KEY UPDATE at=UTC_TIMESTAMP(6)"
	return "SET SESSION sql_log_bin=0;" + fmt.Sprintf("SET SESSION innodb_lock_wait_timeout=%d;", max(int(limit/time.Second), 1)) +
		bounded(limit, update+";"+insert)
}

// BinlogProbe asks where the binary log ends. The server answers when nobody is
// writing to the log: not while a commit waits there for space on the disk, which
// WriteProbe does not notice.
func (d Dialect) BinlogProbe() string {
	return d.word("SHOW BINARY LOG STATUS", "SHOW MASTER STATUS", 8, 2, 0)
}

// OldestBinlog shows the binary log files, the oldest first.
func (Dialect) OldestBinlog() string { return "SHOW BINARY LOGS" }

// BinlogStart is "": the probe shows what was purged.
func (Dialect) BinlogStart(string) string { return "" }

// Wording is for plans that people read.
func (d Dialect) Wording() mariadb.Wording {
	return mariadb.Wording{Applied: "Retrieved_Gtid_Set is in gtid_executed", Kill: "KILL CONNECTION", DisableEvent: "DISABLE ON " + d.word("REPLICA", "SLAVE", 8, 2, 0)}
}

// Unlogged writes what is to be on this server alone, also where it has
// super_read_only, which is off meanwhile. It is for a connection of its own, whose
// settings end with it. Where a statement fails super_read_only stays off: see Reseal.
// One at a time does this, so that none takes the state that another has made for the
// one to go back to.
func (Dialect) Unlogged(statements ...string) string {
	return "DO GET_LOCK('lockstep_unlogged',2);SET SESSION sql_log_bin=0, @lockstep_super=@@global.super_read_only;" +
		"SET GLOBAL super_read_only=0;" + strings.Join(statements, ";") + ";" + sealIf("@lockstep_super=1 AND @@global.read_only=1")
}

// sealIf never gives up. While it waits, even after its client has gone, the server holds back new writers and then refuses them.
// A timeout would let them in. SET evaluates all values first, so the session keeps its own timeout.
func sealIf(condition string) string {
	return "SET SESSION lock_wait_timeout=31536000, GLOBAL super_read_only=IF(" + condition + ",1,@@global.super_read_only)" +
		", SESSION lock_wait_timeout=@@session.lock_wait_timeout"
}

// Reseal sets super_read_only on a server that is read_only. It waits for the statement
// that runs there, such as an ALTER TABLE that a report holds up: it is for a connection of its own.
func (Dialect) Reseal() string {
	return sealIf("@@global.read_only=1")
}

// DisksStatement is "": the server does not show how full its disks are.
func (Dialect) DisksStatement() string { return "" }
