package undo

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// key selects one row or, in a table without a unique key, all rows with the same values. It is an SQL condition, or an
// element of an IN list. It stands for bytes: 'a' and 'A' are different keys in every collation. Different keys never select the same row.
type key string

// longValue is the size above which a value is written out only if an index needs it.
const longValue = 256

// finder makes the keys of one table.
type finder struct {
	columns []keyColumn
	// places has, for each column of the table, its index in columns or -1.
	places []int
	// listed is true if the keys are elements of an IN list, which costs the server a third as much as conditions.
	listed bool
}

type keyColumn struct {
	column
	field field
}

func newFinder(t *table, fieldAt func(column int) field) *finder {
	unique := t.unique()
	f := &finder{listed: unique, places: slices.Repeat([]int{-1}, len(t.columns))}
	for i, c := range t.columns {
		if c.inKey(unique) {
			f.places[i] = len(f.columns)
			f.columns, f.listed = append(f.columns, keyColumn{c, fieldAt(i)}), f.listed && c.listable()
		}
	}
	return f
}

// keyOf returns "" for a nil image.
func (f *finder) keyOf(layout *replication.TableMapEvent, m image) (key, error) {
	if m == nil {
		return "", nil
	}
	return f.keyFrom(f.keyCells(layout, m))
}

// keyCells returns the cells of an image that are in the table's keyColumns.
func (f *finder) keyCells(layout *replication.TableMapEvent, m image) [][]byte {
	cells := make([][]byte, len(f.columns))
	_, _ = walk(layout, m, func(column int, cell []byte) {
		if i := f.places[column]; i >= 0 {
			cells[i] = cell
		}
	})
	return cells
}

// keyFrom takes a result of keyCells.
func (f *finder) keyFrom(cells [][]byte) (key, error) {
	terms := make([]string, len(f.columns))
	for i, c := range f.columns {
		switch {
		case cells[i] == nil && c.key:
		case f.listed:
			terms[i] = literal(c.column, c.field, cells[i])
		default:
			terms[i] = equals(c.column, c.field, cells[i])
		}
		if terms[i] == "" {
			return "", errDamaged
		}
	}
	if f.listed {
		return tuple(terms), nil
	}
	return key(cmp.Or(strings.Join(terms, " AND "), "TRUE")), nil
}

func tuple(terms []string) key {
	if len(terms) == 1 {
		return key(terms[0])
	}
	return key("(" + strings.Join(terms, ",") + ")")
}

// withGenerated narrows a condition to the row whose stored generated columns are those of an image. MySQL computes them again
// when it replays a row, and the result can depend on the session, such as on its time zone. Long values and the
// types that are not comparable are left to Compare.
func withGenerated(k key, t *table, layout *replication.TableMapEvent, m image) key {
	for i, cell := range m.cells(layout) {
		if c := t.columns[i]; c.recomputed() && len(cell) <= longValue {
			if term := equals(c, fieldOf(layout, i), cell); term != "" {
				k += key(" AND " + term)
			}
		}
	}
	return k
}

// equals returns the condition that a column has a value, or "" if the value cannot be written.
func equals(c column, f field, cell []byte) string {
	name := sqlquote.Identifier(c.name)
	if cell == nil {
		return name + "<=>NULL"
	}
	switch f.kind {
	case mysql.MYSQL_TYPE_FLOAT, mysql.MYSQL_TYPE_DOUBLE:
		name += "*1e0"
	case mysql.MYSQL_TYPE_SET:
		name = "CAST(" + name + " AS UNSIGNED)"
	case mysql.MYSQL_TYPE_STRING, mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_BLOB:
		value := f.content(cell)
		if !c.key && len(value) > longValue {
			return fmt.Sprintf("SHA2(CAST(%s AS BINARY),256)='%x'", name, sha256.Sum256(value))
		}
		if c.charset != "" { // the first term uses the index
			return name + "=" + literal(c, f, cell) + " AND CAST(" + name + " AS BINARY)=" + stringLiteral("", value)
		}
	}
	if value := literal(c, f, cell); value != "" {
		return name + "=" + value
	}
	return ""
}

// literal writes a value that is not NULL. It returns "" if it cannot.
func literal(c column, f field, cell []byte) string {
	switch f.kind {
	case mysql.MYSQL_TYPE_FLOAT, mysql.MYSQL_TYPE_DOUBLE:
		return float(floatValue(f, cell))
	case mysql.MYSQL_TYPE_TINY, mysql.MYSQL_TYPE_SHORT, mysql.MYSQL_TYPE_INT24, mysql.MYSQL_TYPE_LONG, mysql.MYSQL_TYPE_LONGLONG:
		return integer(cell, c.unsigned)
	case mysql.MYSQL_TYPE_ENUM, mysql.MYSQL_TYPE_SET:
		return integer(cell, true)
	case mysql.MYSQL_TYPE_BIT:
		return strconv.FormatUint(mysql.BFixedLengthInt(cell), 10)
	case mysql.MYSQL_TYPE_NEWDECIMAL, mysql.MYSQL_TYPE_YEAR:
		return printed(f, cell)
	case mysql.MYSQL_TYPE_DATE, mysql.MYSQL_TYPE_TIME2, mysql.MYSQL_TYPE_DATETIME2, mysql.MYSQL_TYPE_TIMESTAMP2:
		return sqlquote.Backslashed(printed(f, cell))
	case mysql.MYSQL_TYPE_STRING, mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_BLOB:
		return stringLiteral(c.charset, stringValue(c, f, cell))
	}
	return ""
}

// stringValue restores the trailing zeros of a BINARY column, which the binary log omits.
func stringValue(c column, f field, cell []byte) []byte {
	value := f.content(cell)
	if c.charset == "" && f.kind == mysql.MYSQL_TYPE_STRING && len(value) < f.meta {
		return slices.Concat(value, make([]byte, f.meta-len(value)))
	}
	return value
}

// stringLiteral takes the charset "" for bytes.
func stringLiteral(charset string, value []byte) string {
	if charset == "" {
		return "X'" + hex.EncodeToString(value) + "'"
	}
	return "_" + charset + " X'" + hex.EncodeToString(value) + "'"
}

func integer(cell []byte, unsigned bool) string {
	if unsigned {
		return strconv.FormatUint(mysql.FixedLengthInt(cell), 10)
	}
	return strconv.FormatInt(signed(cell), 10)
}

func signed(cell []byte) int64 {
	unused := 64 - 8*len(cell)
	return int64(mysql.FixedLengthInt(cell)<<unused) >> unused //nolint:gosec // extends the sign
}

func floatValue(f field, cell []byte) float64 {
	if f.kind == mysql.MYSQL_TYPE_FLOAT {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(cell)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(cell))
}

// float is compared with an expression. For a plain column, the server would round it or find it out of range.
func float(x float64) string {
	if x == 0 {
		x = 0 // SQL does not tell -0 from 0, so both must have one key
	}
	return strconv.FormatFloat(x, 'e', -1, 64)
}

// printed returns a decimal or temporal value as text, or "" if it cannot.
func printed(f field, cell []byte) string {
	switch f.kind {
	case mysql.MYSQL_TYPE_TIME2, mysql.MYSQL_TYPE_DATETIME2:
		return withFraction(decodeValue(f, cell), f.meta)
	case mysql.MYSQL_TYPE_TIMESTAMP2:
		return withFraction(timestamp(cell), f.meta)
	}
	return decodeValue(f, cell)
}

// withFraction adds or removes zeros, so that a time has as many digits after the point as the server prints.
func withFraction(time string, digits int) string {
	whole, fraction, _ := strings.Cut(time, ".")
	fraction = strings.TrimRight(fraction, "0")
	if fraction += strings.Repeat("0", max(digits-len(fraction), 0)); fraction == "" || whole == "" {
		return whole
	}
	return whole + "." + fraction
}

// decodeValue has the parser decode a row of one column. It returns "" if that fails.
func decodeValue(f field, cell []byte) string {
	e := replication.RowsEvent{
		Table:       &replication.TableMapEvent{ColumnCount: 1, ColumnType: []byte{f.kind}, ColumnMeta: []uint16{uint16(f.meta)}},
		ColumnCount: 1, ColumnBitmap1: []byte{1},
	}
	if e.DecodeData(0, append([]byte{0}, cell...)) != nil {
		return ""
	}
	return fmt.Sprint(e.Rows[0][0])
}

// timestamp is in UTC, like the session. The parser would use the monitor's time zone.
func timestamp(cell []byte) string {
	seconds, fraction := binary.BigEndian.Uint32(cell), cell[4:]
	text := "0000-00-00 00:00:00"
	if micro := mysql.BFixedLengthInt(fraction); seconds != 0 || micro != 0 {
		text = time.Unix(int64(seconds), 0).UTC().Format(time.DateTime) + fmt.Sprintf(".%0*d", 2*len(fraction), micro)
	}
	return text
}
