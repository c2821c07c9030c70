package undo

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// columnType is a type with a source of literals for it.
type columnType struct {
	sql   string
	value func() string
	// keyPart is the column's form in a key, with %s for its name; "" if it is not drawn for keys.
	keyPart string
}

type drawnTable struct {
	name string
	// columns are c0, c1 and so on. The first keyColumns form the key.
	columns    []columnType
	keyColumns int
}

// drawing makes schemas and statements from a seed.
type drawing struct {
	*rand.Rand
	mysql bool
	// recent is true for MariaDB 10.11 and later.
	recent bool
	tables []drawnTable
}

func (d *drawing) oneOf(choices ...string) string { return choices[d.IntN(len(choices))] }

func (d *drawing) chance(percent int) bool { return d.IntN(100) < percent }

// among draws from the edge cases, or calls random.
func (d *drawing) among(random func() string, edges ...string) func() string {
	return func() string {
		if random == nil || d.chance(50) {
			return d.oneOf(edges...)
		}
		return random()
	}
}

func (d *drawing) digits(n int) string {
	text := make([]byte, n)
	for i := range text {
		text[i] = byte('0' + d.IntN(10))
	}
	return string(text)
}

func (d *drawing) bytes(n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(d.IntN(256) * d.IntN(2))
	}
	return fmt.Sprintf("X'%x'", b)
}

func (d *drawing) types() []columnType {
	return slices.Concat(d.numbers(), d.temporals(), d.strings(), d.structured())
}

func (d *drawing) numbers() (types []columnType) {
	for i, name := range []string{"TINYINT", "SMALLINT", "MEDIUMINT", "INT", "BIGINT"} {
		unused := 64 - []int{8, 16, 24, 32, 64}[i]
		types = append(types, // the server clips the edge cases to the range
			columnType{name, d.among(func() string { return fmt.Sprint(int64(d.Uint64()) >> unused) }, "0", "-1", "-1e30", "1e30"), "%s"},
			columnType{name + d.oneOf(" UNSIGNED", " ZEROFILL"), d.among(func() string { return fmt.Sprint(d.Uint64() >> unused) }, "0", "1e30"), "%s"})
	}
	scale := d.IntN(31)
	whole := 1 + d.IntN(35)
	bits := 1 + d.IntN(64)
	float := d.among(func() string { return fmt.Sprintf("%e", d.NormFloat64()*1e3) }, "0", "-0e0", "1.0000001", "1.17549435e-38", "3.4e38", "0.1e0+0.2e0", "5e-324")
	return append(types,
		columnType{fmt.Sprintf("DECIMAL(%d,%d)", whole+scale, scale), d.among(func() string { return d.oneOf("", "-") + d.digits(whole) + "." + d.digits(scale) }, "0", "-0.5", "1e70"), "%s"},
		columnType{fmt.Sprintf("BIT(%d)", bits), d.among(func() string { return fmt.Sprint(d.Uint64() >> (64 - bits)) }, "0", "1"), "%s"},
		columnType{"FLOAT", float, "%s"}, columnType{"DOUBLE", float, "%s"}, columnType{"FLOAT(9,3)", float, "%s"})
}

func (d *drawing) temporals() []columnType {
	date := func() string { return fmt.Sprintf("%d-%d-%d", 1971+d.IntN(66), 1+d.IntN(12), 1+d.IntN(28)) }
	clock := func() string { return fmt.Sprintf("%d:%d:%d.%s", d.IntN(24), d.IntN(60), d.IntN(60), d.digits(6)) }
	moment := func() string { return sqlquote.Backslashed(date() + " " + clock()) }
	precise := func(name string) string { return fmt.Sprintf("%s(%d)", name, d.IntN(7)) }
	return []columnType{
		{"YEAR", d.among(func() string { return fmt.Sprint(1901 + d.IntN(255)) }, "0", "1901", "2155"), "%s"},
		{"DATE", d.among(func() string { return sqlquote.Backslashed(date()) },
			"'0000-00-00'", "'2020-00-00'", "'2021-02-31'", "'0001-01-01'", "'9999-12-31'"), "%s"},
		{precise("TIME"), d.among(func() string { return sqlquote.Backslashed(d.oneOf("", "-") + clock()) },
			"'0:0:0'", "'-0:0:0.01'", "'-0:0:0.000001'", "'-838:59:59'", "'838:59:59'"), "%s"},
		{precise("DATETIME"), d.among(moment, "'0000-00-00'", "'2020-05-00 1:2:3'", "'1000-01-01'", "'9999-12-31 23:59:59'"), "%s"},
		{precise("TIMESTAMP"), d.among(moment, "'0000-00-00'", "'1969-12-31 21:00:01'", "'2038-01-19 00:14:07'"), "%s"},
	}
}

func (d *drawing) strings() (types []columnType) {
	text := d.among(func() string {
		var s string
		for range d.IntN(12) {
			s += d.oneOf("a", "A", "ä", "ß", "s", " ", "'", `\`, "\x00", "%", "日", "ソ", "😀", "я")
		}
		return sqlquote.Backslashed(s)
	}, "''", "' '", "'a'", "'A'", "'a '", "'á'", "REPEAT('xy',200)")
	collations := []string{"latin1_swedish_ci", "latin1_bin", "ascii_general_ci", "utf8mb4_general_ci", "utf8mb4_unicode_ci", "utf8mb4_bin", "utf8_general_ci",
		"ucs2_general_ci", "utf16_unicode_ci", "utf16le_general_ci", "utf32_general_ci", "sjis_japanese_ci", "gbk_chinese_ci", "cp1251_general_ci"}
	noPad := "utf8mb4_general_nopad_ci"
	if d.mysql {
		noPad = "utf8mb4_0900_ai_ci"
	}
	collate := func(more ...string) string { return " COLLATE " + d.oneOf(append(more, collations...)...) }
	binary := d.among(func() string { return d.bytes(d.IntN(20)) }, "''", "X'00'", "X'6100'", "X'6120'", "REPEAT(X'fe',300)")
	members := func(n int) string {
		list := []string{"''"}
		for i := range n - 1 {
			list = append(list, fmt.Sprintf("'%d'", n-i))
		}
		return strings.Join(list, ",")
	}
	for _, size := range []string{"TINY", "", "MEDIUM", "LONG"} {
		types = append(types, columnType{size + "TEXT" + collate(), text, "%s(20)"}, columnType{size + "BLOB", binary, "%s(20)"})
	}
	return append(types,
		columnType{"CHAR(" + d.oneOf("1", "10", "100") + ")" + collate(), text, "%s"},
		columnType{"CHAR(255)" + collate(noPad), text, ""},
		columnType{"VARCHAR(" + d.oneOf("5", "63", "64", "150") + ")" + collate(noPad, noPad, noPad), text, "%s"},
		columnType{"BINARY(" + d.oneOf("1", "16", "255") + ")", binary, "%s"},
		columnType{"VARBINARY(" + d.oneOf("8", "255", "256") + ")", binary, "%s"},
		columnType{"ENUM(" + members([]int{3, 300}[d.IntN(2)]) + ")", d.among(func() string { return fmt.Sprint(d.IntN(300)) }, "1", "2", "3", "'invalid'"), "%s"},
		columnType{"SET(" + members([]int{3, 20, 64}[d.IntN(3)]) + ")", d.among(func() string { return fmt.Sprint(d.Uint64()) }, "0", "1", "6"), "%s"})
}

func (d *drawing) structured() (types []columnType) {
	for _, wkt := range []string{"POINT(# #)", "LINESTRING(0 0,# #)", "POLYGON((0 0,# 0,# #,0 0))", "MULTIPOINT(1 1,# #)", "MULTILINESTRING((0 0,# #))",
		"MULTIPOLYGON(((0 0,# 0,# #,0 0)))", "GEOMETRYCOLLECTION(POINT(# #))"} {
		name, _, _ := strings.Cut(wkt, "(")
		types = append(types, columnType{d.oneOf(name, name, "GEOMETRY"), func() string {
			return "ST_GeomFromText('" + strings.ReplaceAll(wkt, "#", fmt.Sprint(1+d.Float64())) + "')"
		}, ""})
	}
	types = append(types, columnType{"JSON", d.among(func() string {
		return "JSON_OBJECT('k',1." + d.digits(20) + ",'t',TIME'1:2:3','a',JSON_ARRAY(1e0,NULL,'😀'))"
	},
		"'null'", "'{}'", `'{"b": 1,  "a": 18446744073709551615}'`, "JSON_ARRAY(REPEAT('x',70000))"), ""})
	sixteen := func() string { return d.bytes(16) }
	switch {
	case d.mysql:
		types = append(types, columnType{"VECTOR(3)", func() string { return fmt.Sprintf("STRING_TO_VECTOR('[%f,0,1]')", d.Float32()) }, ""})
	case d.recent:
		uuid := func() string {
			return sqlquote.Backslashed(d.digits(12) + d.oneOf("1", "4") + d.digits(3) + "a" + d.digits(13) + d.oneOf("00", "ff"))
		}
		types = append(types, columnType{"UUID", d.among(uuid, "'00000000-0000-0000-0000-000000000000'"), "%s"},
			columnType{"INET4", d.among(func() string { return d.bytes(4) }, "'10.0.0.0'"), "%s"})
		fallthrough
	default:
		types = append(types, columnType{"INET6", d.among(sixteen, "'::'", "'fe80::'"), "%s"})
	}
	return types
}

func keyTypes(types []columnType) []columnType {
	return slices.DeleteFunc(slices.Clone(types), func(c columnType) bool { return c.keyPart == "" })
}

// randomSchema draws a few tables.
func (d *drawing) randomSchema() (statements []string) {
	some := func(types []columnType, n int) []columnType {
		d.Shuffle(len(types), func(i, j int) { types[i], types[j] = types[j], types[i] })
		return types[:n]
	}
	for range 1 + d.IntN(3) {
		statements = append(statements, d.table(some(keyTypes(d.types()), d.IntN(4)), some(d.types(), 1+d.IntN(12)))...)
	}
	return statements
}

// completeSchema has every type as a column of tables with and without a key, and in a key if it can be.
func (d *drawing) completeSchema() []string {
	types := d.types()
	statements := append(d.table(types[6:7], types), d.table(nil, types)...)
	for keys := range slices.Chunk(keyTypes(types), 3) {
		statements = append(statements, d.table(keys, types[:1])...)
	}
	return statements
}

// table creates and fills a table. Statements choose rows by its column n. Its triggers write to the table audit.
func (d *drawing) table(keys, others []columnType) []string {
	name := sqlquote.Identifier(fmt.Sprintf("t%d%s", len(d.tables), d.oneOf("", "", "-ü `'")))
	t := drawnTable{name, slices.Concat(keys, others), len(keys)}
	d.tables = append(d.tables, t)
	parts, keyParts := []string{"n INT NOT NULL"}, []string{}
	partitioned := d.chance(25)
	for i, c := range t.columns {
		name := fmt.Sprint("c", i)
		if i < len(keys) {
			parts, keyParts = append(parts, name+" "+c.sql+" NOT NULL"), append(keyParts, fmt.Sprintf(c.keyPart, name))
		} else {
			parts = append(parts, name+" "+c.sql+" NULL"+d.oneOf("", "", "", " INVISIBLE"))
		}
		partitioned = partitioned && !strings.Contains(c.value(), "ST_Geom")
	}
	key := strings.Join(keyParts, ",")
	prefixed := strings.Contains(key, "(")
	if partitioned = partitioned && !prefixed; partitioned {
		key += ",n"
	}
	switch {
	case len(keys) == 0:
		parts[0] = "n INT NULL" // so that no unique key takes the place of a primary key
	case prefixed || d.chance(75):
		parts = append(parts, "PRIMARY KEY ("+key+")")
	default:
		parts = append(parts, "UNIQUE KEY ("+key+")")
	}
	for _, extra := range []string{
		"virt BIGINT AS (n*2) VIRTUAL" + d.oneOf("", ", KEY (virt)"),
		"long_virt TEXT AS (REPEAT('v',n)) VIRTUAL",
		"kept VARCHAR(20) AS (CONCAT('n',n)) STORED",
		"changed TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6) ON UPDATE CURRENT_TIMESTAMP(6)",
		"serial BIGINT NOT NULL AUTO_INCREMENT, KEY (serial)",
		d.oneOf("KEY (n)", "UNIQUE KEY (n)"),
		"CHECK (n >= 0)",
	} {
		if d.chance(35) {
			parts = append(parts, extra)
		}
	}
	create := "CREATE TABLE " + t.name + " (" + strings.Join(parts, ", ") + ")"
	if partitioned {
		create += " PARTITION BY HASH (n) PARTITIONS 3"
	}
	statements := []string{create, d.insert("INSERT IGNORE", t, 12)}
	if d.chance(40) {
		statements = append(statements, "CREATE TABLE IF NOT EXISTS audit (id INT AUTO_INCREMENT PRIMARY KEY, what TEXT)")
		for _, event := range []string{"INSERT", "UPDATE", "DELETE"} {
			statements = append(statements, fmt.Sprintf("CREATE TRIGGER %s_%d %s %[1]s ON %[4]s FOR EACH ROW INSERT INTO audit (what) VALUES (UUID())",
				event, len(d.tables), d.oneOf("BEFORE", "AFTER"), t.name))
		}
	}
	return statements
}

func (d *drawing) value(t drawnTable, column int) string {
	if column >= t.keyColumns && d.chance(20) {
		return "NULL"
	}
	return t.columns[column].value()
}

func (d *drawing) insert(verb string, t drawnTable, count int) string {
	names, rows := "n", make([]string, count)
	for i := range t.columns {
		names += fmt.Sprint(",c", i)
	}
	for i := range rows {
		rows[i] = fmt.Sprint(d.IntN(100))
		for column := range t.columns {
			rows[i] += "," + d.value(t, column)
		}
	}
	if t.keyColumns == 0 {
		rows = append(rows, rows[:(count+1)/2]...)
	}
	return fmt.Sprintf("%s INTO %s (%s) VALUES (%s)", verb, t.name, names, strings.Join(rows, "),("))
}

func (d *drawing) statement(t drawnTable) string {
	where := fmt.Sprintf(" WHERE n%%%d=%d", 2+d.IntN(4), d.IntN(2))
	if t.keyColumns == 0 { // changes only some of the equal rows
		where += fmt.Sprint(" LIMIT ", 1+d.IntN(5))
	}
	column := d.IntN(len(t.columns))
	switch d.IntN(7) {
	case 0:
		return d.insert("INSERT IGNORE", t, 1+d.IntN(5))
	case 1:
		return d.insert("REPLACE", t, 2)
	case 2:
		return d.insert("INSERT IGNORE", t, 3) + " ON DUPLICATE KEY UPDATE n=n+1"
	case 3:
		return "DELETE FROM " + t.name + where
	case 4:
		return "UPDATE IGNORE " + t.name + " SET n=n+1" + where
	}
	return fmt.Sprintf("UPDATE IGNORE %s SET c%d=%s%s", t.name, column, d.value(t, column), where)
}

// transactions draws about two for each table.
func (d *drawing) transactions() (statements []string) {
	next := func() string { return d.statement(d.tables[d.IntN(len(d.tables))]) }
	for range 1 + d.IntN(3) + 2*len(d.tables) {
		statements = append(statements, "BEGIN", next())
		for range d.IntN(4) {
			statements = append(statements, next())
		}
		if d.chance(20) {
			statements = append(statements, "SAVEPOINT s", next(), d.oneOf("ROLLBACK TO s", "RELEASE SAVEPOINT s"))
		}
		statements = append(statements, "COMMIT")
		if d.chance(10) {
			statements = append(statements, "FLUSH LOCAL BINARY LOGS")
		}
	}
	return statements
}

// logSettings draws the settings that change the form of the binary log.
func (d *drawing) logSettings() []string {
	onOff := func() string { return d.oneOf("0", "0", "1") }
	settings := []string{"SET GLOBAL binlog_checksum=" + d.oneOf("CRC32", "CRC32", "NONE"), "SET GLOBAL binlog_row_metadata=" + d.oneOf("MINIMAL", "FULL")}
	if d.mysql {
		return append(settings, "SET binlog_transaction_compression="+onOff(), "SET binlog_rows_query_log_events="+onOff(), "SET gtid_next="+d.oneOf("'AUTOMATIC'", "'AUTOMATIC:tag'"))
	}
	return append(settings, "SET GLOBAL log_bin_compress_min_len=10, GLOBAL log_bin_compress="+onOff(), "SET binlog_annotate_row_events="+onOff())
}
