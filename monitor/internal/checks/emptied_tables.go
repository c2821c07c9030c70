package checks

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
)

// comparedTables bounds the empty tables that are compared. A table that a shutdown has emptied is among the last that were written to.
const comparedTables = 100

// emptiedByShutdown names the tables in which a clean shutdown may have left a difference. A killed statement logs the rows that
// it has changed, with one exception: if it was filling an empty MyISAM or Aria table, the server logs the rows and then empties
// the table, because its indexes have not been built. That also happens to a single partition.
//
// Such a table cannot be told from one that got its first rows after the failover. In statement format, a killed statement
// is logged with its error, which stops the replicas.
func emptiedByShutdown(
	ctx context.Context, side executor.SideReader, s, successor *topology.Server, within time.Duration,
) ([]string, error) {
	const selection = "SELECT " + tableName + ", TABLE_SCHEMA AS db, TABLE_NAME AS tab FROM information_schema.TABLES WHERE " +
		serversql.NonTransactional
	tables, err := side.Look(ctx, s.Name, uncached(s, fmt.Sprintf("%s AND ENGINE IN ('MyISAM','Aria') AND %s AND "+
		"(IFNULL(TABLE_ROWS,0)=0 OR CREATE_OPTIONS LIKE '%%partitioned%%') ORDER BY UPDATE_TIME IS NULL DESC, UPDATE_TIME DESC LIMIT %d",
		selection, updatedWithin(within), comparedTables)))
	names := namesIn(tables)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	if !topology.HasAll([]topology.Server{*successor, *s}, 0, 1) { // an operator may yet have the successor fetch the rows
		return names, nil
	}
	var lookups []string // with both names given, the server opens no other table
	for _, t := range tables {
		for k := range t.Rows {
			lookups = append(lookups, selection+" AND TABLE_SCHEMA="+sqlquote.String(t.Row(k).String("db"))+
				" AND TABLE_NAME="+sqlquote.String(t.Row(k).String("tab"))+" AND TABLE_ROWS=0")
		}
	}
	tables, err = side.Look(ctx, successor.Name, uncached(successor, strings.Join(lookups, ";")))
	alsoEmpty := namesIn(tables)
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(alsoEmpty, name) }), err
}
