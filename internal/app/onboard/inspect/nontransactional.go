package inspect

import (
	"context"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// mostConversions bounds the statements in the advice.
const mostConversions = 10

// NonTransactional is the result of a search for the tables that keep a crashed primary from rejoining.
type NonTransactional struct {
	// Tables has one more than mostConversions, if the server has that many.
	Tables []EngineTable
	err    error
}

// EngineTable is a table with its storage engine.
type EngineTable struct{ Schema, Name, Engine string }

// conversion also resets the options that InnoDB refuses, such as ROW_FORMAT=FIXED.
func (t EngineTable) conversion() string {
	options := "ENGINE=InnoDB ROW_FORMAT=DEFAULT"
	if t.Engine == "Aria" {
		options += " TRANSACTIONAL=DEFAULT"
	}
	return "ALTER TABLE " + sqlquote.Identifier(t.Schema) + "." + sqlquote.Identifier(t.Name) + " " + options + ";"
}

// FindNonTransactional reads the engine of each table, and opens none.
func FindNonTransactional(ctx context.Context, login Login) (found NonTransactional) {
	conn, err := Open(ctx, login)
	if err != nil {
		return NonTransactional{err: err}
	}
	defer conn.Close()
	list, err := conn.Query(ctx, fmt.Sprintf("SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, ENGINE AS kind "+
		"FROM information_schema.TABLES WHERE %s ORDER BY 1,2 LIMIT %d", serversql.NonTransactional, mostConversions+1))
	if err != nil {
		return NonTransactional{err: err}
	}
	for i := range list.Rows {
		row := list.Row(i)
		found.Tables = append(found.Tables, EngineTable{row.String("db"), row.String("name"), row.String("kind")})
	}
	return found
}

// Advice returns notes for the operator. Each statement is a note of its own, so that it can be copied.
func (t NonTransactional) Advice(flavor topology.Flavor, autoRebuild bool) []string {
	const runbook = "docs/special/myisam.md"
	if t.err != nil {
		return []string{fmt.Sprintf("the search for MyISAM and other non-transactional tables failed: %v; "+
			"if there are very many tables, raise --timeout", t.err)}
	}
	if len(t.Tables) == 0 {
		return nil
	}
	needs := "an operator"
	if autoRebuild {
		needs = "a rebuild or an operator"
	}
	notes := []string{"after a crash, the primary will need " + needs + " before it can rejoin, because a MyISAM, Aria, ARCHIVE or CSV " +
		"table that is in use may then differ (" + runbook + "); to avoid that, run these statements on the primary, " +
		"each of which blocks writes while it copies its table:"}
	for _, table := range t.Tables[:min(len(t.Tables), mostConversions)] {
		notes = append(notes, table.conversion())
	}
	if len(t.Tables) > mostConversions {
		notes = append(notes, "there are more such tables; "+runbook+" has a query that prints all the statements")
	}
	if flavor == topology.MySQL {
		notes = append(notes, "until those tables are converted, keep replica_parallel_workers=1 on all servers: MySQL cannot retry "+
			"a write to such a table, so parallel appliers can stop when a backup takes a global read lock, "+
			"and the monitor cannot store its state beside them")
	}
	return notes
}
