package undo

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// key is an SQL condition that selects one row or, in a table without a unique key, all rows with the same values.
// It compares bytes: 'a' and 'A' are different keys in every collation. Different keys never select the same row.
type key string

// longValue is the size above which a value is written out only if an index needs it.
const longValue = 256

// keyOf returns "" for a nil image.
func keyOf(t *table, layout *replication.TableMapEvent, m image) (key, error) {
	if m == nil {
		return "", nil
	}
	return keyFrom(t, func(column int) field { return fieldOf(layout, column) }, keyCells(t, layout, m))
}

// keyCells returns the cells of an image that are in the table's keyColumns.
func keyCells(t *table, layout *replication.TableMapEvent, m image) (cells [][]byte) {
	unique := t.unique()
	for i, cell := range m.cells(layout) {
		if t.columns[i].inKey(unique) {
			cells = append(cells, cell)
		}
	}
	return cells
}

// keyFrom takes a result of keyCells.
func keyFrom(t *table, fieldAt func(column int) field, cells [][]byte) (key, error) {
	var terms []string
	unique := t.unique()
	for i, c := range t.columns {
		if !c.inKey(unique) {
			continue
		}
		cell := cells[len(terms)]
		term, ok := equals(c, fieldAt(i), cell)
		if !ok || cell == nil && c.key {
			return "", errDamaged
		}
		terms = append(terms, term)
	}
	return key(cmp.Or(strings.Join(terms, " AND "), "TRUE")), nil
}

// withGenerated narrows a key to the row whose stored generated columns are those of an image. MySQL computes them again
// when it replays a row, and the result can depend on the session, such as on its time zone. Long values and the
// types that are not comparable are left to Compare.
func withGenerated(k key, t *table, layout *replication.TableMapEvent, m image) key {
	for i, cell := range m.cells(layout) {
		if c := t.columns[i]; c.stored && c.comparable() && len(cell) <= longValue {
			if term, ok := equals(c, fieldOf(layout, i), cell); ok {
				k += key(" AND " + term)
			}
		}
	}
	return k
}

// equals returns the condition that a column has a value.
func equals(c column, f field, cell []byte) (condition string, ok bool) {
	name := sqlquote.Identifier(c.name)
	if cell == nil {
		return name + "<=>NULL", true
	}
	var literal string
	switch f.kind {
	case mysql.MYSQL_TYPE_FLOAT:
		name, literal = name+"*1e0", float(float64(math.Float32frombits(binary.LittleEndian.Uint32(cell))))
	case mysql.MYSQL_TYPE_DOUBLE:
		name, literal = name+"*1e0", float(math.Float64frombits(binary.LittleEndian.Uint64(cell)))
	case mysql.MYSQL_TYPE_SET:
		name, literal = "CAST("+name+" AS UNSIGNED)", integer(cell, true)
	case mysql.MYSQL_TYPE_TINY, mysql.MYSQL_TYPE_SHORT, mysql.MYSQL_TYPE_INT24, mysql.MYSQL_TYPE_LONG, mysql.MYSQL_TYPE_LONGLONG:
		literal = integer(cell, c.unsigned)
	case mysql.MYSQL_TYPE_ENUM:
		literal = integer(cell, true)
	case mysql.MYSQL_TYPE_BIT:
		literal = strconv.FormatUint(mysql.BFixedLengthInt(cell), 10)
	case mysql.MYSQL_TYPE_NEWDECIMAL, mysql.MYSQL_TYPE_YEAR:
		literal = decodeValue(f, cell)
	case mysql.MYSQL_TYPE_DATE, mysql.MYSQL_TYPE_TIME2, mysql.MYSQL_TYPE_DATETIME2:
		literal = sqlquote.Backslashed(decodeValue(f, cell))
	case mysql.MYSQL_TYPE_TIMESTAMP2:
		literal = sqlquote.Backslashed(timestamp(cell))
	case mysql.MYSQL_TYPE_STRING, mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_BLOB:
		_, prefix, _ := f.size()
		value := cell[prefix:]
		if !c.key && len(value) > longValue {
			return fmt.Sprintf("SHA2(CAST(%s AS BINARY),256)='%x'", name, sha256.Sum256(value)), true
		}
		if c.charset != "" { // the first term uses the index
			return fmt.Sprintf("%[1]s=_%[2]s X'%[3]x' AND CAST(%[1]s AS BINARY)=X'%[3]x'", name, c.charset, value), true
		}
		padding := 0
		if f.kind == mysql.MYSQL_TYPE_STRING { // the binary log omits trailing zeros
			padding = max(f.meta-len(value), 0)
		}
		literal = fmt.Sprintf("X'%x%s'", value, strings.Repeat("00", padding))
	}
	return name + "=" + literal, literal != ""
}

func integer(cell []byte, unsigned bool) string {
	n := mysql.FixedLengthInt(cell)
	if unsigned {
		return strconv.FormatUint(n, 10)
	}
	unused := 64 - 8*len(cell)
	return strconv.FormatInt(int64(n<<unused)>>unused, 10)
}

// float is compared with an expression. For a plain column, the server would round it or find it out of range.
func float(x float64) string {
	if x == 0 {
		x = 0 // SQL does not tell -0 from 0, so both must have one key
	}
	return strconv.FormatFloat(x, 'e', -1, 64)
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
