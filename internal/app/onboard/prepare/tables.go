package prepare

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// tables creates Lockstep's own tables. Their rows are local to each server.
func (p *planner) tables() {
	p.replicateTables()
	schema, table, wanted := strings.Cut(p.cfg.Operations.WriteProbe, ".")
	for _, s := range p.members {
		if wanted && !s.HasHeartbeat {
			p.localStep(s, "create the heartbeat table",
				statements("CREATE DATABASE IF NOT EXISTS "+sqlquote.Identifier(schema), createHeartbeat(schema, table)))
		}
	}
}

// replicateTables puts the definitions into the binary log, so that replicas outside the configuration have the
// tables too: a logged statement that reads one, as pt-table-checksum sends, would stop a replica that lacks it.
// It comes first, because MariaDB does not log the creation of a table that exists.
func (p *planner) replicateTables() {
	s, state := p.primary, statetable.Table{Schema: p.cfg.Operations.Schema()}
	// A transaction would be errant on a primary that has a source, and would hang on one that waits for replicas in vain.
	stuck := s.waitsForReplicas() && p.acknowledging() < s.acksNeeded()
	if !s.LacksSchema || !slices.Contains(p.members, s) || !s.Writable() || len(s.Replication) > 0 || stuck {
		return
	}
	// With the default database set, a replica's filter skips either the schema and its tables, or only the tables.
	sql := slices.Insert(state.Create(), 1, "USE "+state.QuotedSchema())
	sql = append(sql, state.CreateHistory())
	if p.cfg.ID != "" { // claim writes to this table
		list := members.Table{Schema: state.Schema}.Create()
		sql = append(sql, list[len(list)-1])
	}
	if schema, table, _ := strings.Cut(p.cfg.Operations.WriteProbe, "."); schema == state.Schema {
		sql = append(sql, createHeartbeat(schema, table))
	}
	p.step(s, "create Lockstep's tables, on every replica too", statements(sql...))
}

// acknowledging counts the primary's replicas that are connected with semi-sync.
func (p *planner) acknowledging() (n int) {
	for _, r := range p.members {
		if source, _ := p.link(r); source == p.primary && r.Acknowledges {
			n++
		}
	}
	return n
}

func createHeartbeat(schema, table string) string {
	return "CREATE TABLE IF NOT EXISTS " + sqlquote.Identifier(schema) + "." + sqlquote.Identifier(table) +
		" (id INT PRIMARY KEY, at DATETIME(6)) ENGINE=InnoDB"
}
