package datacopy

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// column is a column as applications see it. Columns of two servers can be compared with ==.
type column struct {
	name string
	// kind is the bare data type, and declared the whole one.
	kind, declared      string
	nullable, collation string
	initial             string // the default
	extra, expression   string
	// exactType and exactDefault are set, with hexadecimal literals, where the server's own text may be lossy.
	exactType, exactDefault string
}

func (c column) generated() bool {
	return c.expression != "" && c.expression != "ROW START" && c.expression != "ROW END"
}

func (c column) virtual() bool { return strings.Contains(c.extra, "VIRTUAL") }

const columnsQuery = "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, IS_NULLABLE, COLLATION_NAME, " +
	"COLUMN_DEFAULT, EXTRA, GENERATION_EXPRESSION FROM information_schema.COLUMNS WHERE %s ORDER BY ORDINAL_POSITION"

func readColumns(ctx context.Context, s *session, condition string) (map[object][]column, error) {
	rows, err := s.rows(ctx, fmt.Sprintf(columnsQuery, condition))
	columns := map[object][]column{}
	for _, r := range rows {
		of := object{r[0], r[1]}
		columns[of] = append(columns[of], column{name: r[2], kind: r[3], declared: strings.TrimSuffix(r[4], " /* mariadb-5.3 */"),
			nullable: r[5], collation: r[6], initial: r[7], extra: r[8], expression: r[9]})
	}
	return columns, err
}

// The server prints labels and constant defaults in utf8mb3, with a question mark for anything else, such as an emoji.
// It also rounds the default of a FLOAT. The true values can only be read from a row.

const quoted = `'(?:[^'\\]|''|\\.)*'`

var (
	quotedText = regexp.MustCompile(quoted)
	constant   = regexp.MustCompile(`^(` + quoted + `|-?[0-9][0-9.e+-]*)$`)
	// afterName splits a line of SHOW CREATE TABLE into the type, the attributes, and the default with its keyword.
	afterName = regexp.MustCompile(`^(\w+(?:\((?:` + quoted + `|[^')])*\))?)(?:([^'\n]*?)( DEFAULT (?:x?` + quoted + `|[^ ,\n]+)))?`)
)

func lossy(text string) bool { return strings.Contains(text, "?") || !utf8.ValidString(text) }

func (c column) hasLabels() bool { return c.kind == "enum" || c.kind == "set" }

func (c column) lossyDefault() bool {
	if !constant.MatchString(c.initial) {
		return false
	}
	// The default of a TEXT or BLOB column is an expression, which SHOW CREATE TABLE prints exactly.
	short := c.hasLabels() || strings.HasSuffix(c.kind, "char") || strings.HasSuffix(c.kind, "binary")
	return short && lossy(c.initial) || c.kind == "float" && c.initial != "0"
}

// printsExactly reports whether SHOW CREATE TABLE has the true type and default.
func (c column) printsExactly() bool {
	return !lossy(c.declared) && !lossy(c.initial) && !c.lossyDefault()
}

// temporaryTable is the session's temporary table, and temporary its name in a statement.
var (
	temporaryTable = object{"mysql", "lockstep_incoming"}
	temporary      = temporaryTable.String()
)

func createTemporary(columns string, from object) string {
	return "CREATE OR REPLACE TEMPORARY TABLE " + temporary + " ENGINE=MyISAM SELECT " + columns + " FROM " + from.String() + " LIMIT 0"
}

// readExact sets exactType and exactDefault. All tables share the round trips, because the donor may be locked.
func readExact(ctx context.Context, s *session, tables ...*table) error {
	var queries []string
	var setters []func(values string)
	for _, t := range tables {
		for i := range t.columns {
			c := &t.columns[i]
			if c.hasLabels() && lossy(c.declared) {
				queries = append(queries, c.storedQuery(t.object, c.everyLabel()))
				setters = append(setters, func(labels string) { c.exactType = c.kind + "(" + labels + ")" })
			}
			if c.lossyDefault() {
				queries = append(queries, c.defaultQuery(t.object))
				setters = append(setters, func(value string) { c.exactDefault = value })
			}
		}
	}
	results, err := s.query(ctx, queries...)
	if err == nil && len(results) != len(queries) {
		return s.failed(fmt.Errorf("%d queries for labels and defaults returned %d results", len(queries), len(results)))
	}
	for i := range results {
		setters[i](strings.Join(names(results[i:i+1]), ","))
	}
	return err
}

// storedQuery selects what the column stores for a VALUES list, as hexadecimal literals.
func (c column) storedQuery(of object, values string) string {
	name := sqlquote.Identifier(c.name)
	return createTemporary(name, of) + ";INSERT INTO " + temporary + " (" + name + ") VALUES " + values +
		";SELECT CONCAT('X''', HEX(CAST(" + name + " AS BINARY)), '''') AS name FROM " + temporary
}

func (c column) defaultQuery(of object) string {
	if name := sqlquote.Identifier(c.name); c.kind == "float" { // the temporary table would get the rounded default
		return "SELECT CONCAT(CAST(DEFAULT(t." + name + ") AS DOUBLE)) AS name FROM (SELECT 1) one " +
			"LEFT JOIN (SELECT " + name + " FROM " + of.String() + " LIMIT 0) t ON TRUE"
	}
	return c.storedQuery(of, "(DEFAULT)")
}

// everyLabel is a VALUES list with the number of each label.
func (c column) everyLabel() string {
	rows := quotedText.FindAllString(c.declared, -1)
	for i := range rows {
		if rows[i] = fmt.Sprintf("(%d)", i+1); c.kind == "set" {
			rows[i] = fmt.Sprintf("(1<<%d)", i)
		}
	}
	return strings.Join(rows, ",")
}

// withExact puts the exact labels and defaults into a definition. The trial shows whether that has worked.
func withExact(body string, columns []column) string {
	for _, c := range columns {
		if c.exactType == "" && c.exactDefault == "" {
			continue
		}
		start := "\n  " + sqlquote.Identifier(c.name) + " "
		before, line, _ := strings.Cut(body, start)
		m := afterName.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		declared, attributes, initial := m[1], m[2], m[3]
		if c.exactType != "" {
			declared = c.exactType
		}
		if c.exactDefault != "" {
			initial = " DEFAULT " + c.exactDefault
		}
		body = before + start + declared + attributes + initial + line[len(m[0]):]
	}
	return body
}

// differingColumn names the first column that was not created as the donor has it; "" for none.
func differingColumn(donor, copied []column, rename *strings.Replacer) string {
	for _, c := range donor {
		if c.initial = rename.Replace(c.initial); !slices.Contains(copied, c) {
			return sqlquote.Identifier(c.name)
		}
	}
	return ""
}
