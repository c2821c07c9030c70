package checks

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	briefLockWait = "SET SESSION lock_wait_timeout=1;"
	selectTables  = "SELECT TABLE_SCHEMA AS fragile_db, TABLE_NAME AS fragile_table"
	// listFragile opens no table. MariaDB shows no engine for a table whose definition is locked.
	listFragile = briefLockWait + selectTables + " FROM information_schema.TABLES WHERE TABLE_TYPE<>'VIEW' AND (ENGINE IS NULL OR " +
		serversql.NonTransactional + ")"
	// openedAtOnce is the number of tables in one round trip.
	openedAtOnce = 100
)

type tableID struct{ db, name string }

func (t tableID) String() string {
	return sqlquote.Identifier(t.db) + "." + sqlquote.Identifier(t.name)
}

// tableCondition is what an attempt to open a table has shown.
type tableCondition uint8

const (
	// tableIntact includes tables that cannot be opened for a reason that no shutdown causes, such as a missing engine.
	tableIntact tableCondition = iota
	tableLocked
	tableDamaged
)

// tableConditions leaves out the intact tables.
type tableConditions map[tableID]tableCondition

// fragileTables lists the tables that an interrupted statement can damage.
func fragileTables(ctx context.Context, side executor.SideReader, server string) (tables []tableID, err error) {
	results, err := side.Look(ctx, server, listFragile)
	for _, result := range results {
		for k := range result.Rows {
			tables = append(tables, tableOf(result.Row(k)))
		}
	}
	return tables, err
}

func tableOf(row sqlrows.Row) tableID {
	return tableID{row.String("fragile_db"), row.String("fragile_table")}
}

// openTables has the server open each table, which TABLE_ROWS does without the right to read it. A failure is only a warning.
func openTables(ctx context.Context, side executor.SideReader, s *topology.Server, tables []tableID) (tableConditions, error) {
	found := tableConditions{}
	for batch := range slices.Chunk(tables, openedAtOnce) {
		var lookups []string
		for _, t := range batch {
			lookups = append(lookups, selectTables+", TABLE_ROWS FROM information_schema.TABLES WHERE TABLE_SCHEMA="+
				sqlquote.String(t.db)+" AND TABLE_NAME="+sqlquote.String(t.name), "SHOW WARNINGS")
		}
		results, err := side.Look(ctx, s.Name, briefLockWait+uncached(s, strings.Join(lookups, ";")))
		if err != nil {
			return nil, err
		}
		for i := 1; i < len(results); i++ {
			if condition := conditionOf(results[i]); condition != tableIntact && len(results[i-1].Rows) > 0 {
				found[tableOf(results[i-1].Row(0))] = condition
			}
		}
	}
	return found, nil
}

// conditionOf goes by the numbers of the warnings, because their text depends on lc_messages.
func conditionOf(warnings sqlrows.Table) (condition tableCondition) {
	for k := range warnings.Rows {
		switch code, _, _ := warnings.Row(k).Uint("Code"); code {
		case sqlcode.HACrashed, sqlcode.HANotATable, sqlcode.HACrashedOnRepair, sqlcode.HACrashedOnUsage,
			sqlcode.NotKeyFile, sqlcode.CrashedOnUsage, sqlcode.CrashedOnRepair:
			return tableDamaged
		case sqlcode.LockWaitTimeout, sqlcode.LockDeadlock, sqlcode.WarnISSkippedTable:
			condition = tableLocked
		}
	}
	return condition
}

// examineTables opens the tables that were not intact before, or all fragile ones.
func examineTables(
	ctx context.Context, side executor.SideReader, s *topology.Server, before tableConditions, all bool,
) (found tableConditions, err error) {
	tables := slices.SortedFunc(maps.Keys(before), func(a, b tableID) int { return strings.Compare(a.String(), b.String()) })
	if all {
		if tables, err = fragileTables(ctx, side, s.Name); err != nil {
			return nil, err
		}
	}
	if found, err = openTables(ctx, side, s, tables); err != nil {
		return nil, err
	}
	if all { // a server that repairs a table as it opens it gives the same warnings, but only once
		found, err = openTables(ctx, side, s, slices.DeleteFunc(tables, func(t tableID) bool { return found[t] == tableIntact }))
	}
	for t := range found {
		found[t] = max(found[t], before[t]) // a repair locks its table
	}
	return found, err
}
