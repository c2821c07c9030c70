package datacopy

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// disconnect ends the target's replication and the sessions of its clients. The account that holds the target's vote keeps
// its sessions. Other monitors keep only those that watch, because the Go driver's monitor has the application's account.
func (d *Dump) disconnect(ctx context.Context) error {
	monitors, err := d.target.column(ctx, "SELECT DISTINCT USER FROM information_schema.PROCESSLIST WHERE "+
		"ID=IS_USED_LOCK("+sqlquote.Binary(d.MarkerLock)+")")
	if err != nil {
		return err
	}
	kept := strings.Join(each(append(monitors, "system user"), sqlquote.Binary), ",")
	return d.target.exec(ctx, "STOP ALL SLAVES",
		killSessions("USER NOT IN ("+kept+") AND COMMAND<>'Daemon' AND NOT "+presence.Watches(d.MarkerLock)))
}

// ownDirectories names the directories below datadir that the server's settings use, as for relay logs. The server
// lists them as databases, and DROP DATABASE would remove an empty one.
func ownDirectories(ctx context.Context, s *session) ([]string, error) {
	rows, err := s.rows(ctx, "SELECT VARIABLE_VALUE, @@datadir FROM information_schema.GLOBAL_VARIABLES "+
		"WHERE VARIABLE_VALUE LIKE '%/%' OR VARIABLE_NAME LIKE '%DIR'")
	return each(rows, func(r []string) string {
		first, _, _ := strings.Cut(strings.TrimPrefix(path.Clean(r[0]), r[1]), "/")
		return first
	}), err
}

func (d *Dump) forgetReplication(ctx context.Context) error {
	channels, err := d.target.column(ctx, "STOP ALL SLAVES", "SHOW ALL SLAVES STATUS")
	if err != nil {
		return err
	}
	statements := each(channels, func(name string) string { return "RESET SLAVE " + sqlquote.Binary(name) + " ALL" })
	prepared, err := d.target.rows(ctx, preparedTransactions) // they keep their locks without a session
	if err != nil {
		return err
	}
	for _, xa := range prepared {
		statements = append(statements, ignoring(sqlcode.XARBRollback, "XA ROLLBACK "+xa[3]))
	}
	logs, err := d.target.column(ctx, "SHOW MASTER STATUS")
	if err != nil {
		return err
	}
	// RESET MASTER would wait up to a second for InnoDB to flush by itself.
	statements = append(statements, "FLUSH LOCAL ENGINE LOGS")
	for _, last := range logs { // archives keep binary logs by file name, so the numbering continues
		statements = append(statements, fmt.Sprintf("RESET MASTER TO %d", number(strings.TrimPrefix(path.Ext(last), "."))+1))
	}
	return d.target.exec(ctx, append(statements, "SET GLOBAL gtid_slave_pos=''")...)
}

func (d *Dump) deleteData(ctx context.Context) error {
	schemas, err := listSchemas(ctx, d.target)
	if err != nil {
		return err
	}
	kept, err := ownDirectories(ctx, d.target)
	if err != nil {
		return err
	}
	var statements []string
	for _, name := range schemas {
		if name != d.StateSchema && !slices.Contains(kept, name) { // a stray file keeps the directory, but no table
			statements = append(statements, ignoring(sqlcode.DBDropRmdir, "DROP DATABASE "+sqlquote.Identifier(name)))
		}
	}
	if err := d.target.exec(ctx, statements...); err != nil {
		return err
	}
	remaining, err := listTables(ctx, d.target, d.StateSchema)
	if err != nil {
		return err
	}
	statements = nil
	for _, t := range remaining {
		if t.isView() {
			statements = append(statements, "DROP VIEW "+t.String())
		} else if !t.isSystem() {
			statements = append(statements, "DROP TABLE "+t.String())
		}
	}
	if d.StateSchema != "" { // the notes of a flashback describe the deleted data, and have keys from it
		state := object{d.StateSchema, "state"}
		statements = append(statements, ignoring(sqlcode.NoSuchTable, "UPDATE "+state.String()+" SET value='' WHERE cluster='/flashback'"))
	}
	return d.target.exec(ctx, statements...)
}
