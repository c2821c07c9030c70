package workload

import (
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/topology"
)

// anyClient yields a row if a client is connected.
const anyClient = "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND NOT LIKE 'Binlog Dump%'" +
	" AND USER NOT IN ('event_scheduler'," + ownAccount + ") AND NOT " + mysql.Replicates + " LIMIT 1"

// Inspect looks for backups, schema changes and long writes on the primary, which ask queries. What the server does not show at
// once, or not to this account, counts as absent. An automatic switchover does not ask for the names of programs.
func (w *Workload) Inspect(f topology.Flavor, automatic bool, ask func(sql string) Reply) {
	lists := ask(RunningStatement(f) + ";" + anyClient).Tables
	w.Running, w.Connected = Clients(lists[:min(len(lists), 1)]), len(lists) < 2 || len(lists[1].Rows) > 0
	if !automatic {
		w.Running = WithDumps(w.Running, Clients(ask(NamedDumps).Tables))
	}
	if f != topology.MySQL {
		w.Backup, w.BackupUncertain = FindBackup(ask)
	}
	w.Copies = nil
	for _, t := range ask(CopiesStatement).Tables {
		for i := range t.Rows {
			w.Copies = append(w.Copies, t.Row(i).String("name"))
		}
	}
}
