package workload

import (
	"regexp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// BackupProbe gives up at once if a backup is running on a MariaDB server. Nothing else shows its first stage, which
// blocks only other backups. It also gives up during DDL.
const BackupProbe = "SET STATEMENT lock_wait_timeout=0 FOR BACKUP STAGE START;BACKUP STAGE END"

// backupProbes is how often the probe must fail with no DDL in sight, because a statement can end before it is looked for.
const backupProbes = 5

var ddl = regexp.MustCompile(`(?i)^(ALTER|CREATE|DROP|TRUNCATE|RENAME|OPTIMIZE|REPAIR|ANALYZE)\b`)

// FindBackup returns Workload.Backup and Workload.BackupUncertain for a MariaDB server, which ask queries.
func FindBackup(ask func(sql string) Reply) (possible, uncertain bool) {
	for n := range backupProbes {
		if probe := ask(BackupProbe); !mariadb.GaveUpWaiting(probe.Code) {
			unrefuted := n > 0 && probe.Err != nil
			return unrefuted, unrefuted
		}
		if list := ask(RunningStatement(topology.MariaDB)).Tables; len(list) == 0 || runsDDL(&list[0]) {
			return true, true
		}
	}
	return true, false
}

// BackupLocks lists the connections that hold a backup lock on MariaDB, and then those that may be waiting for one.
// It fails without the plugin metadata_lock_info.
const BackupLocks = "SELECT THREAD_ID AS ID FROM information_schema.METADATA_LOCK_INFO" +
	" WHERE LOCK_MODE REGEXP '^MDL_BACKUP_(START|FLUSH|WAIT_|FTWRL)';" +
	"SELECT ID FROM information_schema.PROCESSLIST WHERE ID<>CONNECTION_ID() AND LEFT(INFO,500) REGEXP 'BACKUP.+STAGE|FLUSH.+LOCK'"

// NarrowBackups keeps the suspects that the answer to BackupLocks lists, or all of them if it shows no holder among them.
func NarrowBackups(suspects []Client, locks []sqlrows.Table) []Client {
	among := func(shown []Client) []Client {
		return slices.DeleteFunc(slices.Clone(suspects), func(s Client) bool {
			return !slices.ContainsFunc(shown, func(c Client) bool { return c.ID == s.ID })
		})
	}
	if len(locks) < 2 || len(among(Clients(locks[:1]))) == 0 {
		return suspects
	}
	return among(Clients(locks))
}

// runsDDL ignores the statements that a backup holds up.
func runsDDL(list *sqlrows.Table) bool {
	for i := range list.Rows {
		if row := list.Row(i); ddl.MatchString(fromVerb(row.String("head"))) && row.String("STATE") != "Waiting for backup lock" {
			return true
		}
	}
	return false
}
