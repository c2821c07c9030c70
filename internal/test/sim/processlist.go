package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
)

// command is the column COMMAND of the process list.
func (ses *session) command() string {
	switch {
	case ses.killed:
		return "Killed"
	case ses.running:
		return "Query"
	}
	return "Sleep"
}

// pendingStatements lists what the other sessions of the monitors' account are executing. Runs without backups show
// only what waits for the storage, so that they test the protections that do not rely on this list.
func (s *server) pendingStatements(asker *session) (rows [][]string) {
	for _, ses := range s.sorted() {
		shown := s.c.opt.Backups || ses.writing
		if shown && ses != asker && ses.user == "monitor" && ses.running {
			rows = append(rows, []string{uintText(ses.id), ses.user, ses.owner, ses.command(), ses.current})
		}
	}
	return rows
}

// processes answers a search of the process list. Only a backup, and an SQL thread that waits for it, are ever found:
// simulated clients keep no connection.
func (s *server) processes(sql string) [][]string {
	if s.backup == nil {
		return nil
	}
	waitsFor := func(d time.Duration) bool {
		return slices.ContainsFunc(s.links, func(l *source) bool { return l.applying && s.c.w.now-l.busySince >= d })
	}
	holdsLock := strings.Contains(sql, "PRIVILEGE_TYPE='RELOAD'") || strings.Contains(sql, "OBJECT_TYPE='GLOBAL'") || strings.Contains(sql, "OBJECT_TYPE='COMMIT'")
	sql, _, _ = strings.Cut(sql, " AND NOT (IS_USED_LOCK(") // a backup is no monitor
	switch d := s.c.dialect(); {
	case holdsLock, sql == d.ClientSessions(nil), sql == d.ApplierBlockers(nil) && waitsFor(0):
		return [][]string{{uintText(s.backup.id), s.backup.user, s.backup.owner}}
	case strings.Contains(sql, "AND "+mysql.Replicates+" AND TIME>=") && waitsFor(3*time.Second):
		return [][]string{{"0", "system user", ""}}
	}
	return nil
}
