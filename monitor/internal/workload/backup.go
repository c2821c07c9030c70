package workload

import (
	"regexp"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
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

// runsDDL ignores the statements that a backup holds up.
func runsDDL(list *sqlrows.Table) bool {
	for i := range list.Rows {
		if row := list.Row(i); ddl.MatchString(fromVerb(row.String("head"))) && row.String("STATE") != "Waiting for backup lock" {
			return true
		}
	}
	return false
}
