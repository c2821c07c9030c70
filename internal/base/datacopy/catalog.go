package datacopy

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// object is the name of a table, view or trigger.
type object struct{ schema, name string }

func (o object) String() string {
	return sqlquote.Identifier(o.schema) + "." + sqlquote.Identifier(o.name)
}

// matches is the condition for a table's rows in information_schema, whatever the session's character set.
func (o object) matches(schemaColumn string) string {
	return schemaColumn + "=_utf8" + sqlquote.Binary(o.schema) + " AND TABLE_NAME=_utf8" + sqlquote.Binary(o.name)
}

// table is a table, sequence or view. Dump.read fills in what listTables does not.
type table struct {
	object
	kind, engine string
	// estimate is the approximate number of rows, and heap the max_heap_table_size that a MEMORY table needs.
	estimate, heap uint64
	// size is the approximate size of the rows in bytes.
	size uint64

	columns []column
	// body is the CREATE TABLE statement after the name.
	body     string
	triggers []trigger
	chunks   []chunk
	// zone is the time zone in which its generated columns get the donor's values, which the trial chooses among zones.
	zone  string
	zones []string
	// savepoint precedes its metadata lock in the donor's transaction.
	savepoint string
}

func (t *table) isView() bool     { return t.kind == "VIEW" }
func (t *table) isSequence() bool { return t.kind == "SEQUENCE" }
func (t *table) versioned() bool  { return t.kind == "SYSTEM VERSIONED" }
func (t *table) hasRows() bool    { return t.engine != "MRG_MyISAM" && t.engine != "BLACKHOLE" }
func (t *table) inSnapshot() bool { return t.engine == "InnoDB" && !t.isSequence() }

// engines keep all their data in the server, and take it back through INSERT.
var engines = []string{"InnoDB", "MyISAM", "Aria", "MEMORY", "CSV", "ARCHIVE", "MRG_MyISAM", "BLACKHOLE"}

// The tables of the schema mysql. Any other table there is a user's.
var (
	accountTables = regexp.MustCompile(`^((global|tables|columns|procs|proxies)_priv|db|roles_mapping)$`)
	sharedTables  = regexp.MustCompile(`^(time_zone(_leap_second|_name|_transition|_transition_type)?|(table|column|index)_stats|` +
		`servers|proc|event)$`)
	localTables = regexp.MustCompile(`^((help|innodb|slave|spider|wsrep|ndb)_.*|gtid_.*|(general|slow)_log|` +
		`func|plugin|user|host|transaction_registry)$`)
)

// IsStockTable reports whether a table in the schema mysql is MariaDB's own.
func IsStockTable(name string) bool {
	return accountTables.MatchString(name) || sharedTables.MatchString(name) || localTables.MatchString(name)
}

// isSystem reports whether every server has the table, so that only its rows are copied.
func (t *table) isSystem() bool {
	return t.schema == "mysql" && (accountTables.MatchString(t.name) || sharedTables.MatchString(t.name))
}

// isLocal reports whether the table is neither copied from the donor nor deleted on the target.
func (t *table) isLocal(stateSchema string) bool {
	switch t.schema {
	case "mysql":
		return localTables.MatchString(t.name)
	case "sys":
		return t.isView() || t.name == "sys_config"
	case stateSchema:
		return slices.Contains([]string{"state", "members", "history"}, t.name)
	}
	return !isUserSchema(t.schema)
}

func isUserSchema(name string) bool {
	others := []string{"mysql", "sys", "information_schema", "performance_schema", trialSchema, UnfinishedSchema}
	return !slices.Contains(others, name) && !strings.HasPrefix(name, "#mysql50#") // a directory such as lost+found
}

const storedSchemas = "TABLE_SCHEMA NOT IN ('information_schema','performance_schema')"

// storedTables also leaves out the session's temporary tables, which MariaDB lists from 11.2.
const storedTables = storedSchemas + " AND TABLE_TYPE<>'TEMPORARY'"

func listSchemas(ctx context.Context, s *session) ([]string, error) {
	names, err := s.column(ctx, "SHOW DATABASES")
	return slices.DeleteFunc(names, func(name string) bool { return !isUserSchema(name) }), err
}

// schema is a database, with the part of its CREATE statement that follows the name.
type schema struct{ name, options string }

func readSchemas(ctx context.Context, s *session) (schemas []schema, err error) {
	names, err := listSchemas(ctx, s)
	if err != nil {
		return nil, err
	}
	created, err := s.rows(ctx, each(names, func(name string) string { return "SHOW CREATE DATABASE " + sqlquote.Identifier(name) })...)
	for _, r := range created {
		schemas = append(schemas, schema{r[0], strings.TrimPrefix(r[1], "CREATE DATABASE "+sqlquote.Identifier(r[0]))})
	}
	return schemas, err
}

// listTables returns the tables that are not local. Sequences come first, because a column's default may name one.
func listTables(ctx context.Context, s *session, stateSchema string) (tables []*table, err error) {
	rows, err := s.rows(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE, ENGINE, TABLE_ROWS, "+
		"IF(ENGINE='MEMORY', GREATEST(MAX_DATA_LENGTH, 2*(DATA_LENGTH+INDEX_LENGTH)), 0), DATA_LENGTH "+
		"FROM information_schema.TABLES WHERE "+storedTables+" ORDER BY TABLE_TYPE<>'SEQUENCE', 1, 2")
	for _, r := range rows {
		t := &table{object: object{r[0], r[1]}, kind: r[2], engine: r[3], estimate: number(r[4]), heap: number(r[5]), size: number(r[6])}
		if !t.isLocal(stateSchema) {
			tables = append(tables, t)
		}
	}
	return tables, err
}

// number reads a number that a server has printed; NULL is zero.
func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// checkCopyable refuses a table that no SQL statement could restore.
func (t *table) checkCopyable(insertsHistory bool) error {
	byTransaction := func(c column) bool { return c.expression == "ROW START" && c.kind == "bigint" }
	switch {
	case t.engine == "" || len(t.columns) == 0:
		return fmt.Errorf("the table %s cannot be opened: repair or drop it, or copy another server", t)
	case !slices.Contains(engines, t.engine):
		return fmt.Errorf("the table %s has the engine %s: convert it to InnoDB%s", t, t.engine, orPhysical)
	case t.versioned() && !insertsHistory:
		return fmt.Errorf("the table %s is system-versioned: upgrade to MariaDB 10.11, which can load its history%s", t, orPhysical)
	case slices.ContainsFunc(t.columns, byTransaction):
		return fmt.Errorf("the table %s is versioned by transaction ID: version it by time%s", t, orPhysical)
	}
	return nil
}

// orPhysical ends the remedy for whatever a dump cannot copy.
const orPhysical = ", or copy the files with mariadb-backup (docs/operate/rebuild.md)"
