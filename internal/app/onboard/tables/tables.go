// Package tables finds the application tables that stand in the way of healing, before a failover needs it.
// The flashback decides from the actual changes; the tests of package undo check that this package agrees with it.
package tables

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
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
)

// Find reads the definitions of all tables, which takes long on a server that has very many.
func Find(query Query, flavor topology.Flavor) (found Obstacles, err error) {
	memory, where, err := withoutMemory(query, flavor)
	if err != nil {
		return found, err
	}
	for _, name := range memory {
		found.Irreversible = append(found.Irreversible, name+" (MEMORY)")
	}
	all, err := query("SELECT " + qualifiedName + ", TABLE_TYPE AS kind, ENGINE AS engine, TABLE_ROWS AS size FROM information_schema.TABLES" +
		where + " AND ENGINE IS NOT NULL AND TABLE_TYPE<>'TEMPORARY' ORDER BY 1")
	if err != nil {
		return found, err
	}
	reasons, keyless, err := definitions(query, where)
	if err != nil {
		return found, err
	}
	for i := range all.Rows {
		row := all.Row(i)
		name, engine := row.String("name"), row.String("engine")
		size, _ := strconv.Atoi(row.String("size"))
		why := reasons[name]
		if engine != "InnoDB" {
			why = engine
		}
		if kind := row.String("kind"); kind != "BASE TABLE" {
			why = strings.ToLower(kind)
		}
		if why != "" {
			found.Irreversible = append(found.Irreversible, name+" ("+why+")")
		} else if keyless[name] && size >= largeTable {
			found.LargeWithoutKey = append(found.LargeWithoutKey, name)
		}
		if flavor == topology.MySQL && !slices.Contains([]string{"InnoDB", "BLACKHOLE", "FEDERATED"}, engine) { // the last two have no rows of their own
			found.Unclonable = append(found.Unclonable, name+" ("+engine+")")
		}
	}
	found.Cascading, err = cascading(query, flavor)
	return found, err
}

// withoutMemory selects the tables that may be opened. A MEMORY table would make a restarted replica errant, and MariaDB
// opens every table that is not excluded by its name.
func withoutMemory(query Query, flavor topology.Flavor) (memory []string, where string, err error) {
	if flavor == topology.MySQL {
		return nil, applicationTables, nil
	}
	list, err := query(serversql.MemoryTables)
	excluded := []string{"''"}
	for i := range list.Rows {
		name := list.Row(i).String("name")
		memory, excluded = append(memory, name), append(excluded, fmt.Sprintf("'%X'", name))
	}
	return memory, applicationTables + " AND HEX(CONCAT(TABLE_SCHEMA,'.',TABLE_NAME)) NOT IN (" + strings.Join(excluded, ",") + ")", err
}

// definitions returns what a flashback refuses in the columns and indexes of each table, and the tables without a key.
func definitions(query Query, where string) (reasons map[string]string, keyless map[string]bool, err error) {
	// MariaDB ends the type of a compressed column, or of a temporal one in an old format, with a comment.
	columns, err := query("SELECT " + qualifiedName + ", MAX(COLUMN_KEY='PRI') AS keyed, MAX(CASE WHEN COLUMN_NAME='FTS_DOC_ID' THEN 'column FTS_DOC_ID'" +
		" WHEN COLUMN_TYPE LIKE '%COMPRESSED*/' THEN 'compressed column' WHEN COLUMN_TYPE LIKE '%*/' THEN 'old temporal format' END) AS why" +
		" FROM information_schema.COLUMNS" + where + " GROUP BY TABLE_SCHEMA, TABLE_NAME" +
		" UNION ALL SELECT " + qualifiedName + ", 1, IF(COLUMN_NAME IS NULL,'functional index','UNIQUE key USING HASH')" +
		" FROM information_schema.STATISTICS" + where + " AND (COLUMN_NAME IS NULL OR INDEX_TYPE='HASH')")
	reasons, keyless = map[string]string{}, map[string]bool{}
	for i := range columns.Rows {
		row := columns.Row(i)
		name := row.String("name")
		reasons[name], keyless[name] = cmp.Or(reasons[name], row.String("why")), keyless[name] || row.String("keyed") == "0"
	}
	return reasons, keyless, err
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
