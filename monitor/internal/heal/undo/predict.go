package undo

import (
	"math"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// predict appends what appendRow makes of a row that equals an image, or returns false if only the server knows that.
// A prediction that the row does not meet proves nothing.
func predict(b []byte, t *table, layout *replication.TableMapEvent, m image) (_ []byte, ok bool) {
	cells := m.cells(layout)
	for i, c := range t.columns {
		switch {
		case c.virtual:
		case c.stored: // a replay may compute another value
			return b, false
		case cells[i] == nil:
			b = appendNull(b)
		default:
			if b, ok = predictValue(b, c, fieldOf(layout, i), cells[i]); !ok {
				return b, false
			}
		}
	}
	return b, true
}

// predictValue follows selectList. It goes by DATA_TYPE, because types such as UUID are logged as strings and printed otherwise.
func predictValue(b []byte, c column, f field, cell []byte) (_ []byte, ok bool) {
	switch c.dataType {
	case "tinyint", "smallint", "mediumint", "int", "bigint":
		if !c.unsigned {
			return appendNumber(b, uint64(signed(cell))), true //nolint:gosec // only the bits are compared
		}
		fallthrough
	case "enum", "set":
		return appendNumber(b, mysql.FixedLengthInt(cell)), true
	case "float", "double":
		return appendNumber(b, math.Float64bits(floatValue(f, cell))), true
	case "bit":
		return appendText(b, cell), true
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext",
		"binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob":
		return appendText(b, stringValue(c, f, cell)), true
	case "decimal", "date", "time", "datetime", "timestamp":
		text := printed(f, cell)
		return appendText(b, []byte(text)), text != ""
	}
	return b, false
}
