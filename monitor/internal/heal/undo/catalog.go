package undo

import (
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/lockstep-ha/lockstep/topology"
)

// catalog reads the settings and definitions that a reversal depends on.
func (s *session) catalog(saved []*savedTable) (c catalog, err error) {
	packet, err := s.value("@@max_allowed_packet")
	if err != nil {
		return c, err
	}
	if c.maxPacket, err = strconv.Atoi(packet); err != nil {
		return c, err
	}
	if c.unsafeSetting, err = s.unsafeSetting(); err != nil {
		return c, err
	}
	cascades, err := s.cascades()
	if err != nil {
		return c, err
	}
	c.tables = map[tableName]*table{}
	for _, st := range saved {
		t, err := s.describe(st.name)
		if err != nil {
			return c, err
		}
		t.cascades, c.tables[t.name] = cascades[strings.ToLower(t.name.schema+"/"+t.name.table)], t
	}
	return c, nil
}

// unsafeSetting finds the replica settings that the server also applies to the BINLOG statement.
// MariaDB before 10.11 and MySQL without performance_schema do not show a rewrite rule: Apply then fails its checks.
func (s *session) unsafeSetting() (string, error) {
	if !s.mariaDB {
		// A rule reads (from,to). For one that was cleared, the table repeats the text of the row before it.
		rules, err := s.query("SELECT 1 FROM " + topology.GlobalFilterTable + " WHERE FILTER_NAME='REPLICATE_REWRITE_DB' AND FILTER_RULE LIKE '(%'")
		switch {
		case len(rules) > 0:
			return "replicate_rewrite_db", err
		case hasCode(err, mysql.ER_TABLEACCESS_DENIED_ERROR): // SELECT may be granted only on the changed tables
			return "", nil
		}
		return "", err
	}
	return s.value("CASE WHEN @@slave_exec_mode='IDEMPOTENT' THEN 'slave_exec_mode=IDEMPOTENT'" +
		" WHEN @@slave_run_triggers_for_rbr<>'NO' THEN CONCAT('slave_run_triggers_for_rbr=',@@slave_run_triggers_for_rbr)" +
		" WHEN (SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_VARIABLES WHERE VARIABLE_NAME='REPLICATE_REWRITE_DB')<>''" +
		" THEN 'replicate_rewrite_db' END")
}

// describe reads a definition, without its cascades.
func (s *session) describe(name tableName) (*table, error) {
	t := &table{name: name}
	where := " WHERE TABLE_SCHEMA=" + quote(name.schema) + " AND TABLE_NAME=" + quote(name.table)
	rows, err := s.query("SELECT TABLE_TYPE, ENGINE FROM information_schema.TABLES" + where)
	if err != nil || len(rows) == 0 {
		return t, err
	}
	t.kind, t.engine = rows[0][0], rows[0][1]
	rows, err = s.query("SELECT COLUMN_NAME, DATA_TYPE, NULLIF(CHARACTER_SET_NAME,'binary'), COLUMN_KEY, IS_NULLABLE, COLUMN_TYPE, EXTRA" +
		" FROM information_schema.COLUMNS" + where + " ORDER BY ORDINAL_POSITION")
	if err != nil || len(rows) == 0 {
		return t, err
	}
	for _, r := range rows {
		t.columns = append(t.columns, column{
			name: r[0], dataType: r[1], charset: r[2], key: r[3] == "PRI", nullable: r[4] == "YES",
			unsigned: strings.Contains(r[5], " unsigned"), virtual: strings.Contains(r[6], "VIRTUAL GENERATED"), stored: strings.Contains(r[6], "STORED GENERATED"),
		})
	}
	if rows, err = s.query("SELECT 1 FROM information_schema.STATISTICS" + where + " AND COLUMN_NAME IS NULL"); err != nil {
		return t, err
	}
	t.functionalIndex = len(rows) > 0
	err = s.exec("SELECT " + t.selectList() + " FROM " + name.String() + " LIMIT 0")
	if hasCode(err, mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_COLUMNACCESS_DENIED_ERROR) {
		return nil, refuse(Privilege, "the monitor's account needs the SELECT privilege for %s", name)
	}
	return t, err
}

// cascades returns the cascading foreign keys by the "schema/table" that they refer to, in lower case.
// It asks InnoDB, because REFERENTIAL_CONSTRAINTS silently omits the tables that the account may not see.
func (s *session) cascades() (map[string][]cascade, error) {
	const onDelete, onUpdate = "f.TYPE&3<>0", "f.TYPE&12<>0" // CASCADE or SET NULL
	name, view := "f.REF_NAME", "information_schema.INNODB_FOREIGN"
	if s.mariaDB { // both parts are encoded like file names
		part := func(n string) string {
			return "CONVERT(CONVERT(CAST(SUBSTRING_INDEX(f.REF_NAME,'/'," + n + ") AS BINARY) USING filename) USING utf8mb4)"
		}
		name, view = "CONCAT("+part("1")+",'/',"+part("-1")+")", "information_schema.INNODB_SYS_FOREIGN"
	}
	rows, err := s.query("SELECT DISTINCT CAST(" + name + " AS BINARY), c.REF_COL_NAME, " + onDelete + ", " + onUpdate +
		" FROM " + view + " f JOIN " + view + "_COLS c ON CAST(c.ID AS BINARY)=CAST(f.ID AS BINARY) WHERE " + onDelete + " OR " + onUpdate)
	cascades := map[string][]cascade{}
	for _, r := range rows {
		parent := strings.ToLower(r[0])
		cascades[parent] = append(cascades[parent], cascade{column: r[1], onDelete: r[2] == "1", onUpdate: r[3] == "1"})
	}
	return cascades, err
}
