package checks

import (
	"context"
	"fmt"
	"strings"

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
	mariadbLockRequests = listSessions + "INFO REGEXP '^[[:space:]]*(FLUSH|BACKUP|SET.*GLOBAL.read_only *=)'"
	mariadbLockSuspects = listSessions + "USER<>SUBSTRING_INDEX(USER(),'@',1) AND COALESCE(STATE,'') NOT LIKE 'Waiting for%'" +
		" AND COMMAND NOT LIKE 'Binlog Dump%' AND USER IN (SELECT SUBSTRING_INDEX(SUBSTRING(GRANTEE,2),'''@''',1)" +
		" FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE='RELOAD') ORDER BY TIME DESC LIMIT 5"
)

// readLock is a lock with which a session, usually that of a backup, stops all writes on a server.
type readLock struct {
	// holders are the connections that may hold it. The list can be empty.
	holders []string
}

// findReadLock returns the lock that a session holds on a server; nil for none, or if that cannot be told. A lock that is
// only requested does not count: it may be waiting for commits that hang.
func findReadLock(ctx context.Context, side executor.SideReader, server string, flavor topology.Flavor) *readLock {
	if flavor == topology.MySQL {
		if holders := connectionNames(side.Look(ctx, server, mysqlLockHolders)); len(holders) > 0 {
			return &readLock{holders}
		}
		return nil
	}
	if _, err := side.Look(ctx, server, mariadb.WriteLock); !mariadb.GaveUpWaiting(backend.Code(err)) {
		return nil
	}
	if requests, err := side.Look(ctx, server, mariadbLockRequests); err != nil || len(connectionNames(requests, nil)) > 0 {
		return nil
	}
	return &readLock{connectionNames(side.Look(ctx, server, mariadbLockSuspects))}
}

func connectionNames(tables []sqlrows.Table, err error) (names []string) {
	if err != nil || len(tables) == 0 {
		return nil
	}
	for i := range tables[0].Rows {
		row := tables[0].Row(i)
		names = append(names, fmt.Sprintf("%s@%s (KILL %s)", row.String("USER"), row.String("HOST"), row.String("ID")))
	}
	return names
}

func (l *readLock) report(server string, r *Report) {
	holder := "its connection, which SHOW PROCESSLIST lists"
	if len(l.holders) > 0 {
		holder = "its connection, probably " + strings.Join(l.holders, " or ")
	}
	r.fault("writes_locked", server, "writes on "+server+" are blocked: a backup or another session holds a global read lock "+
		"(FLUSH TABLES WITH READ LOCK or BACKUP STAGE). The primary has not failed, and is not replaced",
		"wait for the backup, or kill "+holder)
}
