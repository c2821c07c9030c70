package checks

import (
	"context"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// This file decides whether an applier may retry the transaction of an attach.Collision. DDL and rows of non-transactional tables
// may have taken effect. The applier's error says so, but only until the applier or the server is started again.

// sawNoEffect reports whether every error since the replica's own statement is known, and shows no effect. before is the result for
// the previous probe of the same run, or false.
func sawNoEffect(s *topology.Server, before bool) bool {
	link := &s.Replication[0]
	if link.SQLErrno == sqlcode.GTIDOutOfOrder {
		collision, ok := attach.CollisionOf(link)
		return before && (link.SQL != "No" || ok && (collision.Executed == "" || changesNothing(collision.Executed)))
	}
	own := attach.LastWritten(s, s)
	last, _ := s.BinlogState.Last(own.Domain)
	return before || link.SQL == "Yes" && last != own
}

// mayRetry asks the replica. Without the result of sawNoEffect, the transaction must be of a kind that cannot have taken effect.
func mayRetry(ctx context.Context, log *binlogPages, refused gtid.GTID, noEffectSeen bool) (bool, error) {
	query := "SELECT 1 FROM information_schema.TABLES WHERE " + serversql.NonTransactional
	if noEffectSeen { // the error is silent about other workers, and about a transaction that mixes engines
		query += " AND (@@global.slave_parallel_threads>0 OR @@global.binlog_format='STATEMENT')"
	} else if next, err := nextRelayEvents(ctx, log); err != nil || !isNoDDL(&next, refused) {
		return false, err
	}
	tables, err := lookTable(ctx, log.side, log.server.Name, query+" LIMIT 1")
	return err == nil && len(tables.Rows) == 0, err
}

func nextRelayEvents(ctx context.Context, log *binlogPages) (sqlrows.Table, error) {
	channel := sqlquote.String(log.server.Replication[0].Name)
	status, err := lookTable(ctx, log.side, log.server.Name, "SHOW SLAVE "+channel+" STATUS")
	if err != nil || len(status.Rows) == 0 {
		return sqlrows.Table{}, err
	}
	offset, _, err := status.Row(0).Uint("Relay_Log_Pos")
	if err != nil {
		return sqlrows.Table{}, err
	}
	return lookTable(ctx, log.side, log.server.Name, fmt.Sprintf("SHOW RELAYLOG %s EVENTS IN %s FROM %d LIMIT %d",
		channel, sqlquote.String(status.Row(0).String("Relay_Log_File")), offset, eventsPerPage))
}

// isNoDDL reports whether some events show a transaction to consist of row changes, or of a harmless statement.
func isNoDDL(events *sqlrows.Table, id gtid.GTID) bool {
	for k := range len(events.Rows) - 1 {
		row := events.Row(k)
		match := gtidEvent.FindStringSubmatch(row.String("Info"))
		if row.String("Event_type") == "Gtid" && match != nil && match[2] == id.String() {
			return match[1] == "BEGIN " || match[1] == "" && changesNothing(events.Row(k+1).String("Info"))
		}
	}
	return false
}
