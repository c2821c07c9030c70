// Package tables finds the application tables that stand in the way of healing, before a failover needs it.
// The flashback decides from the actual changes; the tests of package undo check that this package agrees with it.
package tables

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// Query runs one statement. Its table is not nil, even after an error.
type Query func(statement string) (*sqlrows.Table, error)

// Obstacles names tables, as far as the account sees them.
type Obstacles struct {
	// Irreversible are those whose changes a flashback refuses, each with the reason.
	Irreversible []string
	// Cascading are the parents of foreign keys whose cascades the server does not log.
	Cascading []string
	// LargeWithoutKey are those in which a flashback can undo only a limited number of changes.
	LargeWithoutKey []string
	// Unclonable are those that MySQL's clone plugin would leave empty.
	Unclonable []string
}

const (
	qualifiedName     = "CONCAT(TABLE_SCHEMA,'.',TABLE_NAME) AS name"
	applicationTables = " WHERE TABLE_SCHEMA NOT IN ('mysql','sys','information_schema','performance_schema')"
	// largeTable is the number of rows from which a table without a key limits a flashback to 1,000 changes or fewer.
	largeTable = 50_000
	// longestCondition keeps a statement within a max_allowed_packet of 1 MB.
	longestCondition = 512 << 10
)

// table is a row of information_schema.TABLES.
type table struct{ name, kind, engine string }

// Find reads the definitions of all tables. It opens as few as it can, because that takes ten times as long.
func Find(query Query, flavor topology.Flavor) (found Obstacles, err error) {
	all, memory, err := list(query, flavor)
	if err != nil {
		return found, err
	}
	for _, name := range memory {
		found.Irreversible = append(found.Irreversible, name+" (MEMORY)")
	}
	// Opening a MEMORY table would make a restarted replica errant, and MariaDB opens every table that is not excluded by its name.
	where := applicationTables + " AND NOT " + named(memory)
	reasons, keyless, err := definitions(query, flavor, where)
	if err != nil {
		return found, err
	}
	var withoutKey []string
	for _, t := range all {
		why := reasons[t.name]
		if t.engine != "InnoDB" {
			why = t.engine
		}
		if t.kind != "BASE TABLE" {
			why = strings.ToLower(t.kind)
		}
		if why != "" {
			found.Irreversible = append(found.Irreversible, t.name+" ("+why+")")
		} else if keyless[t.name] {
			withoutKey = append(withoutKey, t.name)
		}
		// The last two have no rows of their own.
		if flavor == topology.MySQL && !slices.Contains([]string{"InnoDB", "BLACKHOLE", "FEDERATED"}, t.engine) {
			found.Unclonable = append(found.Unclonable, t.name+" ("+t.engine+")")
		}
	}
	if found.LargeWithoutKey, err = large(query, where, withoutKey); err != nil {
		return found, err
	}
	found.Cascading, err = cascading(query, flavor)
	return found, err
}

// list opens no table. It returns MariaDB's MEMORY tables separately, including those in the schemas mysql and sys.
func list(query Query, flavor topology.Flavor) (all []table, memory []string, err error) {
	where := applicationTables
	if flavor == topology.MariaDB {
		where = " WHERE TABLE_SCHEMA NOT IN ('information_schema','performance_schema')" +
			" AND (ENGINE='MEMORY' OR TABLE_SCHEMA NOT IN ('mysql','sys'))"
	}
	rows, err := query("SELECT " + qualifiedName + ", TABLE_TYPE AS kind, ENGINE AS engine FROM information_schema.TABLES" +
		where + " AND ENGINE IS NOT NULL AND TABLE_TYPE<>'TEMPORARY' ORDER BY 1")
	for i := range rows.Rows {
		row := rows.Row(i)
		t := table{name: row.String("name"), kind: row.String("kind"), engine: row.String("engine")}
		if flavor == topology.MariaDB && t.engine == "MEMORY" {
			memory = append(memory, t.name)
		} else {
			all = append(all, t)
		}
	}
	return all, memory, err
}

// named is a condition that selects tables by their qualified names. MariaDB evaluates it before it opens a table.
func named(names []string) string {
	literals := []string{"''"}
	for _, name := range names {
		literals = append(literals, fmt.Sprintf("'%X'", name))
	}
	return "(HEX(CONCAT(TABLE_SCHEMA,'.',TABLE_NAME)) IN (" + strings.Join(literals, ",") + "))"
}

// large returns those of some tables that have many rows. It has to open them.
func large(query Query, where string, names []string) ([]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	if only := named(names); len(only) <= longestCondition {
		where += " AND " + only
	}
	rows, err := query(fmt.Sprintf("SELECT %s FROM information_schema.TABLES%s AND TABLE_ROWS>=%d", qualifiedName, where, largeTable))
	isLarge := map[string]bool{}
	for i := range rows.Rows {
		isLarge[rows.Row(i).String("name")] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !isLarge[name] }), err
}

// definitions returns what a flashback refuses in the columns and indexes of each table, and the tables without a key.
func definitions(query Query, flavor topology.Flavor, where string) (reasons map[string]string, keyless map[string]bool, err error) {
	// MariaDB ends the type of a compressed column, or of a temporal one in an old format, with a comment.
	statement := "SELECT " + qualifiedName + ", MAX(COLUMN_KEY='PRI') AS keyed," +
		" MAX(CASE WHEN COLUMN_NAME='FTS_DOC_ID' THEN 'column FTS_DOC_ID'" +
		" WHEN COLUMN_TYPE LIKE '%COMPRESSED*/' THEN 'compressed column'" +
		" WHEN COLUMN_TYPE LIKE '%*/' THEN 'old temporal format' END) AS why" +
		" FROM information_schema.COLUMNS" + where + " GROUP BY TABLE_SCHEMA, TABLE_NAME"
	if flavor == topology.MySQL || mayHaveHashKeys(query) {
		// MariaDB 11.8 also reports HASH for other keys that were declared so, which are ordinary indexes.
		statement += " UNION ALL SELECT " + qualifiedName + ", 1, IF(COLUMN_NAME IS NULL,'functional index','UNIQUE key USING HASH')" +
			" FROM information_schema.STATISTICS" + where +
			" AND (COLUMN_NAME IS NULL OR INDEX_TYPE='HASH' AND NON_UNIQUE=0 AND INDEX_NAME<>'PRIMARY')"
	}
	columns, err := query(statement)
	reasons, keyless = map[string]string{}, map[string]bool{}
	for i := range columns.Rows {
		row := columns.Row(i)
		name := row.String("name")
		reasons[name], keyless[name] = cmp.Or(reasons[name], row.String("why")), keyless[name] || row.String("keyed") == "0"
	}
	return reasons, keyless, err
}

// mayHaveHashKeys spares MariaDB from opening every table for its INDEX_TYPE. A UNIQUE key USING HASH is an index on a hidden
// column, which InnoDB's dictionary shows. Without the PROCESS privilege, that dictionary looks empty or cannot be read.
func mayHaveHashKeys(query Query) bool {
	hidden, err := query("SELECT MAX(NAME LIKE 'DB_ROW_HASH_%') AS found FROM information_schema.INNODB_SYS_FIELDS")
	return err != nil || hidden.Row(0).String("found") != "0"
}

func cascading(query Query, flavor topology.Flavor) (names []string, err error) {
	native, err := query("SHOW GLOBAL VARIABLES LIKE 'innodb_native_foreign_keys'")
	if err != nil || native.Row(0).String("Value") == "OFF" {
		return nil, err
	}
	name, view := "REPLACE(REF_NAME,'/','.')", "INNODB_FOREIGN"
	if flavor == topology.MariaDB { // both parts are encoded like file names, and a long name is cut short
		part := func(n string) string {
			text := "SUBSTRING_INDEX(REF_NAME,'/'," + n + ")"
			return "COALESCE(CONVERT(CONVERT(CAST(" + text + " AS BINARY) USING filename) USING utf8mb4)," + text + ")"
		}
		name, view = "CONCAT("+part("1")+",'.',"+part("-1")+")", "INNODB_SYS_FOREIGN"
	}
	parents, err := query("SELECT DISTINCT " + name + " AS name FROM information_schema." + view + " WHERE TYPE&15<>0 ORDER BY 1") // CASCADE or SET NULL
	for i := range parents.Rows {
		names = append(names, parents.Row(i).String("name"))
	}
	return names, err
}
