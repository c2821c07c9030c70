package undo

import (
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/internal/wire"
	"github.com/lockstep-ha/lockstep/topology"
)

// catalog reads the settings and definitions that a reversal depends on, in two round trips.
func (s *session) catalog(saved []*savedTable) (catalog, error) {
	c := catalog{tables: map[tableName]*table{}}
	s.queueRows("SELECT @@max_allowed_packet", func(r []string) { c.maxPacket, _ = strconv.Atoi(r[0]) })
	s.queueUnsafeSetting(&c.unsafeSetting)
	if !s.mariaDB { // MySQL 8.3 and later do not have the variable, and always use a unique key
		s.queueRows("SHOW GLOBAL VARIABLES LIKE 'slave_rows_search_algorithms'", func(r []string) {
			c.scansOnly = !strings.Contains(r[1], "INDEX_SCAN")
		})
	}
	var foreignKeys []cascade
	s.queueCascades(&foreignKeys)
	names := map[tableName]*spellings{}
	for _, t := range saved {
		c.tables[t.name] = s.queueDefinition(t.name)
		names[t.name] = s.queueSpellings(t.name)
	}
	if err := s.flush(); err != nil {
		return catalog{}, err
	}
	for name, t := range c.tables {
		t.cascades = referringTo(names[name], foreignKeys)
	}
	return c, nil
}

// queueUnsafeSetting finds the replica settings that the server also applies to the BINLOG statement.
// MariaDB before 10.11 and MySQL without performance_schema do not show a rewrite rule: Apply then fails its checks.
func (s *session) queueUnsafeSetting(setting *string) {
	if s.mariaDB {
		s.queueRows("SELECT CASE WHEN @@slave_exec_mode='IDEMPOTENT' THEN 'slave_exec_mode=IDEMPOTENT'"+
			" WHEN @@slave_run_triggers_for_rbr<>'NO' THEN CONCAT('slave_run_triggers_for_rbr=',@@slave_run_triggers_for_rbr)"+
			" WHEN (SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_VARIABLES WHERE VARIABLE_NAME='REPLICATE_REWRITE_DB')<>''"+
			" THEN 'replicate_rewrite_db' END", func(r []string) { *setting = r[0] })
		return
	}
	// A rule reads (from,to). For one that was cleared, the table repeats the text of the row before it.
	const rewrites = " WHERE FILTER_NAME='REPLICATE_REWRITE_DB' AND FILTER_RULE LIKE '(%'"
	s.queue("SELECT 1 FROM "+topology.GlobalFilterTable+rewrites, func(rules [][]string, err error) error {
		if len(rules) > 0 {
			*setting = "replicate_rewrite_db"
		}
		if wire.HasCode(err, sqlcode.TableAccessDenied) { // SELECT may be granted only on the changed tables
			return nil
		}
		return err
	})
}

// describe reads a definition, without its cascades.
func (s *session) describe(name tableName) (*table, error) {
	t := s.queueDefinition(name)
	return t, s.flush()
}

func (s *session) queueDefinition(name tableName) *table {
	t := &table{name: name}
	where := " WHERE TABLE_SCHEMA=" + sqlquote.Backslashed(name.schema) + " AND TABLE_NAME=" + sqlquote.Backslashed(name.table)
	s.queueRows("SELECT TABLE_TYPE, ENGINE FROM information_schema.TABLES"+where, func(r []string) { t.kind, t.engine = r[0], r[1] })
	s.queueRows("SELECT COLUMN_NAME, DATA_TYPE, NULLIF(CHARACTER_SET_NAME,'binary'), COLUMN_KEY, IS_NULLABLE, COLUMN_TYPE, EXTRA"+
		" FROM information_schema.COLUMNS"+where+" ORDER BY ORDINAL_POSITION", func(r []string) {
		t.columns = append(t.columns, column{
			name: r[0], dataType: r[1], charset: r[2], key: r[3] == "PRI", nullable: r[4] == "YES",
			unsigned: strings.Contains(r[5], " unsigned"),
			virtual:  strings.Contains(r[6], "VIRTUAL GENERATED"), stored: strings.Contains(r[6], "STORED GENERATED"),
		})
	})
	indexParts := "SELECT INDEX_NAME, COLUMN_NAME, NON_UNIQUE FROM information_schema.STATISTICS" + where + " ORDER BY SEQ_IN_INDEX"
	s.queue(indexParts, func(rows [][]string, err error) error {
		if err != nil || len(t.columns) == 0 {
			return err
		}
		unique := map[string][]string{}
		for _, r := range rows {
			t.functionalIndex = t.functionalIndex || r[1] == ""
			if r[2] == "0" {
				unique[r[0]] = append(unique[r[0]], r[1])
			}
		}
		t.index = t.keyIndex(unique)
		if !t.unique() {
			s.queueEstimate(t, where)
		}
		s.queueAccessCheck(t)
		return nil
	})
	return t
}

// queueAccessCheck passes a table that cannot be opened yet. After a backup's FLUSH TABLES, that lasts until the stuck commits have
// ended, even if the backup has gone. The server has checked the table's privileges by then, and the check is repeated before the undo.
func (s *session) queueAccessCheck(t *table) {
	query := "SELECT /*+ SET_VAR(lock_wait_timeout=1) */ " + t.selectList() + " FROM " + t.name.String() + " LIMIT 0"
	s.queue(query, func(_ [][]string, err error) error {
		if wire.HasCode(err, sqlcode.LockWaitTimeout) {
			return nil
		}
		if wire.HasCode(err, sqlcode.TableAccessDenied, sqlcode.ColumnAccessDenied) {
			return refuse(Privilege, "the monitor's account needs the SELECT privilege for %s", t.name)
		}
		return err
	})
}

// queueEstimate reads the statistics of a table without a unique key. The server may use any index, so the worst counts.
func (s *session) queueEstimate(t *table, where string) {
	if !s.mariaDB {
		s.queueRows("SET information_schema_stats_expiry=0", nil)
	}
	s.queueRows("SELECT TABLE_ROWS, (SELECT MAX(CARDINALITY) AS n FROM information_schema.STATISTICS"+where+
		" AND INDEX_TYPE='BTREE' GROUP BY INDEX_NAME ORDER BY n LIMIT 1) FROM information_schema.TABLES"+where, func(r []string) {
		t.size, _ = strconv.Atoi(r[0])
		distinct, _ := strconv.Atoi(r[1]) // NULL without an index
		t.scanned = t.size / max(distinct, 1)
	})
}
