package undo

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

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

// predictValue follows selectList.
func predictValue(b []byte, c column, f field, cell []byte) (_ []byte, ok bool) {
	switch f.kind {
	case mysql.MYSQL_TYPE_TINY, mysql.MYSQL_TYPE_SHORT, mysql.MYSQL_TYPE_INT24, mysql.MYSQL_TYPE_LONG, mysql.MYSQL_TYPE_LONGLONG:
		if !c.unsigned {
			return appendNumber(b, uint64(signed(cell))), true
		}
		fallthrough
	case mysql.MYSQL_TYPE_ENUM, mysql.MYSQL_TYPE_SET, mysql.MYSQL_TYPE_DOUBLE:
		return appendNumber(b, mysql.FixedLengthInt(cell)), true
	case mysql.MYSQL_TYPE_FLOAT:
		return appendNumber(b, math.Float64bits(float64(math.Float32frombits(binary.LittleEndian.Uint32(cell))))), true
	case mysql.MYSQL_TYPE_BIT:
		return appendText(b, cell), true
	case mysql.MYSQL_TYPE_STRING, mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_BLOB:
		return appendText(b, stringValue(c, f, cell)), !slices.Contains([]string{"inet4", "inet6", "uuid", "vector"}, c.dataType)
	}
	text := ""
	switch f.kind {
	case mysql.MYSQL_TYPE_NEWDECIMAL, mysql.MYSQL_TYPE_DATE:
		text = decodeValue(f, cell)
	case mysql.MYSQL_TYPE_TIME2, mysql.MYSQL_TYPE_DATETIME2:
		text = withFraction(decodeValue(f, cell), f.meta)
	case mysql.MYSQL_TYPE_TIMESTAMP2:
		text = withFraction(timestamp(cell), f.meta)
	}
	return appendText(b, []byte(text)), text != ""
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
