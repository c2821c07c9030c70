package mysql

import (
	"strings"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
)

// HeartbeatTable is the table that HeartbeatStatement reads.
const HeartbeatTable = "performance_schema.replication_connection_status"

// LockTable is the table that WriteLock reads.
const LockTable = "performance_schema.metadata_locks"

// LockWaitTable shows which transaction waits for a row that another one has locked.
const LockWaitTable = "performance_schema.data_lock_waits"

// TemporaryTableOwners follows FROM, and has the ID of each connection that has created a temporary InnoDB table, even if it has
// dropped that table since. It needs PROCESS.
const TemporaryTableOwners = "information_schema.INNODB_SESSION_TEMP_TABLESPACES WHERE PURPOSE='USER'"

// Grants lists the global privileges that a monitor needs.
func (d Dialect) Grants() []Grant {
	return []Grant{
		{Privilege: "REPLICATION CLIENT", For: d.ReplicationStatement() + ": who replicates from whom"},
		{Privilege: mariadb.Process, For: "the process list: who holds a lock"},
	}
}

// OperateGrants lists the global privileges that a monitor needs beyond Grants in
// order to move the primary, and with events also to move scheduled events.
func (d Dialect) OperateGrants(events bool) []Grant {
	out := []Grant{
		{Privilege: "REPLICATION_SLAVE_ADMIN", For: "STOP, START and RESET " + d.replica() + ", CHANGE of the source"},
		{Privilege: "SYSTEM_VARIABLES_ADMIN", For: "super_read_only, semi-synchronous replication, sql_log_bin"},
		{Privilege: "CONNECTION_ADMIN", For: "KILL, and the state table on a server that is read-only"},
		{Privilege: "SYSTEM_USER", For: "KILL connections, and ALTER EVENT for events, of accounts that have it, such as root"},
		{Privilege: "RELOAD", For: "RESET " + d.replica() + ", and reset-replication"},
		{Privilege: "REPLICATION SLAVE", For: "SHOW BINLOG EVENTS: what errant transactions did"},
	}
	if !events {
		return out
	}
	out = append(out, Grant{Privilege: "EVENT", For: "information_schema.EVENTS and ALTER EVENT, in every schema"})
	if !d.Version.AtLeast(8, 2, 0) {
		return append(out, Grant{Privilege: "SET_USER_ID", For: "ALTER EVENT with the definer kept, where that is another account"})
	}
	return append(out, Grant{Privilege: "SET_ANY_DEFINER", For: "ALTER EVENT with the definer kept, where that is another account"},
		Grant{Privilege: "ALLOW_NONEXISTENT_DEFINER", For: "the same where that account has been dropped"})
}

// Lacking returns those of the privileges that the result of SHOW GRANTS does not
// hold. SUPER stands in for the dynamic ones, which have an underscore in their names.
func (Dialect) Lacking(grants [][]*string, needed []Grant) []Grant {
	super := mariadb.HasPrivilege(grants, "SUPER")
	var out []Grant
	for _, g := range needed {
		if !mariadb.HasPrivilege(grants, g.Privilege) && (!super || !strings.Contains(g.Privilege, "_")) {
			out = append(out, g)
		}
	}
	return out
}
