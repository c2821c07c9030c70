package datacopy

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// chunkSize is the size from which a chunk takes no further row.
const chunkSize = 512 << 10

// checksum does not depend on the order of the rows, and the checksums of chunks add up to that of their table.
type checksum struct{ rows, sum uint64 }

func total(chunks []chunk) (all checksum) {
	for _, c := range chunks {
		all.rows += c.rows
		all.sum += c.sum
	}
	return all
}

// field says how a column is read.
type field struct {
	column
	// value is the expression that is copied, and compared are those that go into the checksum.
	value    string
	compared []string
	numeric  bool
}

var (
	integerKinds = []string{"tinyint", "smallint", "mediumint", "int", "bigint"}
	stringKinds  = regexp.MustCompile(`(char|binary|text|blob)$`)
	spatialKinds = regexp.MustCompile(`geometry|point|linestring|polygon`)
)

func (t *table) field(c column) field {
	name := sqlquote.Identifier(c.name)
	f := field{column: c, value: "CAST(" + name + " AS BINARY)"}
	switch {
	case t.object == object{"mysql", "event"} && c.name == "status": // as replication would store it
		f.value = "IF(status='ENABLED', 'SLAVESIDE_DISABLED', status)"
	case c.hasLabels(), c.kind == "bit": // a label may be repeated, or look like a number
		f.value, f.compared, f.numeric = "CONCAT(CAST("+name+" AS UNSIGNED))", []string{name}, true
	case slices.Contains(integerKinds, c.kind): // the target reads a number faster than a string
		f.numeric = true
	case c.kind == "float": // it is printed with only six digits
		f.value = "CAST(CAST(" + name + " AS DOUBLE) AS BINARY)"
	case stringKinds.MatchString(c.kind): // CAST returns NULL beyond max_allowed_packet
		f.value = name
	case spatialKinds.MatchString(c.kind):
		return field{column: c, value: name, compared: []string{"CONCAT(" + name + ")"}}
	}
	f.compared = append(f.compared, f.value)
	return f
}

// allColumns includes the implicit columns of system versioning.
func (t *table) allColumns() []column {
	if !t.versioned() || slices.ContainsFunc(t.columns, func(c column) bool { return c.expression == "ROW START" }) {
		return t.columns
	}
	return slices.Concat(t.columns, []column{{name: "row_start", kind: "timestamp", expression: "ROW START"},
		{name: "row_end", kind: "timestamp", expression: "ROW END"}})
}

const noRow = "FALSE"

// oddRows is the condition for the rows that a table can hold and an INSERT may refuse: the empty geometry that ADD COLUMN
// leaves, and history without a duration.
func (t *table) oddRows() string {
	odd, start, end := noRow, "", ""
	for _, c := range t.allColumns() {
		switch name := sqlquote.Identifier(c.name); {
		case c.expression == "ROW START":
			start = name
		case c.expression == "ROW END":
			end = name
		case spatialKinds.MatchString(c.kind):
			odd += " OR LENGTH(" + name + ")<=>0"
		}
	}
	if start != "" {
		odd += " OR " + start + ">=" + end
	}
	return odd
}

// fields returns what is inserted, and the expression for the checksum of a row. That includes stored generated
// columns. Virtual ones follow from the definition, and may depend on the clock.
func (t *table) fields() (inserted []field, hash string) {
	parts := []string{"0"}
	for _, c := range t.allColumns() {
		f := t.field(c)
		if !c.generated() {
			inserted = append(inserted, f)
		}
		if !c.virtual() {
			parts = append(parts, each(f.compared, func(e string) string { return "IFNULL(CRC32(" + e + "),-1)" })...)
		}
	}
	return inserted, "CRC32(CONCAT_WS(','," + strings.Join(parts, ",") + "))"
}

// from is the clause that reads all rows of the table, or of its copy under another name.
func (t *table) from(name object) string {
	if t.versioned() {
		return " FROM " + name.String() + " FOR SYSTEM_TIME ALL"
	}
	return " FROM " + name.String()
}

// dumpRows writes the rows to the spool. The donor computes their checksums, so these also cover the way through this program.
// clause ends the query.
func (t *table) dumpRows(ctx context.Context, donor *session, clause string, to *spool, done func(chunk)) error {
	if !t.hasRows() {
		return nil
	}
	fields, hash := t.fields()
	selected := append(each(fields, func(f field) string { return f.value }), hash, t.oddRows())
	rows, err := donor.conn.QueryContext(ctx, "SELECT "+strings.Join(selected, ",")+t.from(t.object)+clause) //nolint:gosec // quoted names
	if err != nil {
		return donor.failed(err)
	}
	defer rows.Close()
	var values []byte
	var sum checksum
	var odd, rowOdd bool
	flush := func() error {
		c, err := to.write(values[1:], sum)
		c.odd, odd = odd, false
		t.chunks, values, sum = append(t.chunks, c), values[:0], checksum{}
		done(c)
		return err
	}
	var rowSum uint64
	cells := make([]sql.RawBytes, len(fields))
	into := append(pointers(cells), &rowSum, &rowOdd)
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return donor.failed(err)
		}
		values, sum = appendRow(append(values, ','), fields, cells), checksum{sum.rows + 1, sum.sum + rowSum}
		odd = odd || rowOdd
		if len(values) >= chunkSize {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	if err := rows.Err(); err != nil || sum.rows == 0 {
		return donor.failed(err)
	}
	return flush()
}

func appendRow(out []byte, fields []field, cells []sql.RawBytes) []byte {
	out = append(out, '(')
	for i, cell := range cells {
		if i > 0 {
			out = append(out, ',')
		}
		switch {
		case cell == nil:
			out = append(out, "NULL"...)
		case fields[i].numeric:
			out = append(out, cell...)
		default:
			out = sqlquote.AppendBinary(out, cell)
		}
	}
	return append(out, ')')
}

// insert returns the text before and after the values of a chunk.
func (t *table) insert(into object) (before, after string) {
	fields, _ := t.fields()
	names := strings.Join(each(fields, func(f field) string { return sqlquote.Identifier(f.name) }), ",")
	insert := "INSERT INTO " + into.String() + " (" + names + ") "
	if t.zone == "" || t.zone == utc {
		return insert + "VALUES ", ""
	}
	insert = "SET STATEMENT time_zone=" + sqlquote.Binary(t.zone) + " FOR " + insert
	if !slices.ContainsFunc(fields, func(f field) bool { return f.kind == "timestamp" }) {
		return insert + "VALUES ", ""
	}
	// Timestamps travel in UTC, because local time repeats an hour each autumn. From one table to another they are not converted.
	return createTemporary(names, into) + ";INSERT INTO " + temporary + " (" + names + ") VALUES ",
		";" + insert + "SELECT " + names + " FROM " + temporary
}

var errRowsDiffer = errors.New("its rows differ from the donor's after loading")

// loadRows fills an empty table with some chunks of t, and compares what it then returns with the donor's checksums.
func (d *Dump) loadRows(ctx context.Context, t *table, into object, chunks []chunk) error {
	return d.loadRowsWith(ctx, t, into, chunks, func(chunk) error { return nil })
}

// loadRowsWith is loadRows with a call after each chunk.
func (d *Dump) loadRowsWith(ctx context.Context, t *table, into object, chunks []chunk, loaded func(chunk) error) error {
	if len(chunks) == 0 {
		return nil
	}
	before, after := t.insert(into)
	_, hash := t.fields()
	var found [][]string
	for i, c := range chunks {
		values, err := d.spool.read(c)
		if err != nil {
			return fmt.Errorf("cannot read the dump: %w", err)
		}
		if i == len(chunks)-1 { // a small table takes one round trip
			after += ";SELECT COUNT(*), SUM(" + hash + ") MOD 18446744073709551616" + t.from(into)
		}
		if found, err = d.target.rows(ctx, before+string(values)+after); err != nil {
			return err
		}
		if err := loaded(c); err != nil {
			return err
		}
	}
	if len(found) != 1 || (checksum{number(found[0][0]), number(found[0][1])}) != total(chunks) {
		return errRowsDiffer
	}
	return nil
}
