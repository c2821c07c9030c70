package checks

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
	"github.com/lockstep-ha/lockstep/topology/mysql"
)

const listSessions = "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST WHERE ID<>CONNECTION_ID() AND "

// FLUSH TABLES WITH READ LOCK takes the commit lock last, when all commits have ended.
const mysqlLockHolders = listSessions + "PS_THREAD_ID(ID) IN (SELECT OWNER_THREAD_ID FROM " + mysql.LockTable +
	" WHERE OBJECT_TYPE='COMMIT' AND LOCK_TYPE='SHARED' AND LOCK_STATUS='GRANTED')"

// MariaDB shows neither who holds the lock nor whether it has been granted. So these list the sessions that are still
// asking for it, and those whose accounts may take it.
const (
	mariadbLockRequests = listSessions + "INFO REGEXP '^[[:space:]]*(FLUSH|BACKUP|SET[^''\"]*GLOBAL.read_only *=)'"
	mariadbLockSuspects = listSessions + mayReload + " AND COALESCE(STATE,'') NOT LIKE 'Waiting for%' ORDER BY TIME DESC LIMIT 5"
)

const mayReload = "USER<>SUBSTRING_INDEX(USER(),'@',1) AND COMMAND NOT LIKE 'Binlog Dump%'" +
	" AND USER IN (SELECT SUBSTRING_INDEX(SUBSTRING(GRANTEE,2),'''@''',1) FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE='RELOAD')"

// CodeWritesLocked is the fault of a primary on which a session holds a global read lock.
const CodeWritesLocked = "writes_locked"

// readLock is a lock with which a session, usually that of a backup, stops all writes on a server.
type readLock struct {
	// holders are the connections that may hold it. The list can be empty.
	holders []topology.Session
}

// findReadLock returns the lock that a session holds on a server; nil for none, or if that cannot be told. A lock that is
// only requested does not count: it may be waiting for commits that hang.
func findReadLock(ctx context.Context, side executor.SideReader, server string, flavor topology.Flavor) *readLock {
	if flavor == topology.MySQL {
		if holders := connectionsOf(side.Look(ctx, server, mysqlLockHolders)); len(holders) > 0 {
			return &readLock{holders}
		}
		return nil
	}
	if locked, _ := writesLocked(ctx, side, server); !locked {
		return nil
	}
	if requests, err := side.Look(ctx, server, mariadbLockRequests); err != nil || len(connectionsOf(requests, nil)) > 0 {
		return nil
	}
	return &readLock{connectionsOf(side.Look(ctx, server, mariadbLockSuspects))}
}

// writesLocked asks a MariaDB server whether a session holds or awaits a lock on all writes.
func writesLocked(ctx context.Context, side executor.SideReader, server string) (bool, error) {
	for _, probe := range []string{serversql.WriteLock, serversql.ConfirmWriteLock} {
		if _, err := side.Look(ctx, server, probe); !mariadb.GaveUpWaiting(backend.Code(err)) {
			return false, unanswered(err)
		}
	}
	return true, nil
}

func connectionsOf(tables []sqlrows.Table, err error) []topology.Session {
	if err != nil {
		return nil
	}
	return sessionsOf(tables, 0)
}

func (l *readLock) report(server string, r *Report) {
	holder := (&topology.Activity{Holders: l.holders}).Holder()
	r.fault(CodeWritesLocked, server, "a backup or another session holds a global read lock on "+server+" "+
		"(FLUSH TABLES WITH READ LOCK or BACKUP STAGE)",
		"wait for the backup, or kill "+holder)
}
