package undo

import (
	"errors"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// image is a row as the binary log has it: a bitmap of the NULL columns, and then the other columns.
// The parser decodes values but does not say where they end, so this file finds the boundaries.
type image []byte

var errColumnType = errors.New("unsupported column type")

// cutImage splits the first image off the data of a row event.
func cutImage(layout *replication.TableMapEvent, data []byte) (first image, rest []byte, err error) {
	size, err := walk(layout, data, func(int, []byte) {})
	return data[:size], data[size:], err
}

// cells returns the bytes of each column, or nil for NULL. The image must come from cutImage.
func (m image) cells(layout *replication.TableMapEvent) [][]byte {
	cells := make([][]byte, len(layout.ColumnType))
	_, _ = walk(layout, m, func(column int, cell []byte) { cells[column] = cell })
	return cells
}

// walk visits the columns of the first image that are not NULL, and returns its size.
func walk(layout *replication.TableMapEvent, data []byte, visit func(column int, cell []byte)) (int, error) {
	end := bitmapSize(len(layout.ColumnType))
	if end == 0 || end > len(data) {
		return 0, errDamaged
	}
	for i := range layout.ColumnType {
		f := fieldOf(layout, i)
		size, prefix, known := f.size()
		switch {
		case !known:
			return 0, errColumnType
		case bit(data, i):
			continue
		case end+prefix > len(data):
			return 0, errDamaged
		}
		total := uint64(size+prefix) + mysql.FixedLengthInt(data[end:end+prefix])
		if total > uint64(len(data)-end) {
			return 0, errDamaged
		}
		visit(i, data[end:end+int(total)])
		end += int(total)
	}
	return end, nil
}

// field is the type of a column in the binary log.
type field struct {
	kind byte
	meta int
}

func fieldOf(layout *replication.TableMapEvent, column int) field {
	kind, meta := layout.ColumnType[column], int(layout.ColumnMeta[column])
	if kind != mysql.MYSQL_TYPE_STRING {
		return field{kind, meta}
	}
	// The high byte is the real type (CHAR, ENUM or SET). Two of its bits, inverted, extend the length.
	const lengthBits = 0x30
	high := meta >> 8
	return field{byte(high | lengthBits), meta&0xff | (^high&lengthBits)<<4}
}

// size returns either the fixed size of a value, or the size of the length that precedes it.
func (f field) size() (fixed, prefix int, known bool) {
	fraction := (f.meta + 1) / 2
	switch f.kind {
	case mysql.MYSQL_TYPE_TINY, mysql.MYSQL_TYPE_YEAR:
		fixed = 1
	case mysql.MYSQL_TYPE_SHORT:
		fixed = 2
	case mysql.MYSQL_TYPE_INT24, mysql.MYSQL_TYPE_DATE:
		fixed = 3
	case mysql.MYSQL_TYPE_LONG, mysql.MYSQL_TYPE_FLOAT:
		fixed = 4
	case mysql.MYSQL_TYPE_LONGLONG, mysql.MYSQL_TYPE_DOUBLE:
		fixed = 8
	case mysql.MYSQL_TYPE_TIME2:
		fixed = 3 + fraction
	case mysql.MYSQL_TYPE_TIMESTAMP2:
		fixed = 4 + fraction
	case mysql.MYSQL_TYPE_DATETIME2:
		fixed = 5 + fraction
	case mysql.MYSQL_TYPE_NEWDECIMAL:
		precision, scale := f.meta>>8, f.meta&0xff
		return decimalSize(precision-scale) + decimalSize(scale), 0, scale <= precision
	case mysql.MYSQL_TYPE_BIT:
		fixed = f.meta>>8 + bitmapSize(f.meta&0xff)
	case mysql.MYSQL_TYPE_ENUM, mysql.MYSQL_TYPE_SET:
		fixed = f.meta
	case mysql.MYSQL_TYPE_STRING, mysql.MYSQL_TYPE_VARCHAR:
		prefix = 1 + min(f.meta>>8, 1)
	case mysql.MYSQL_TYPE_BLOB, mysql.MYSQL_TYPE_JSON, mysql.MYSQL_TYPE_GEOMETRY, mysql.MYSQL_TYPE_VECTOR:
		return 0, f.meta, f.meta <= 4
	default:
		return 0, 0, false
	}
	return fixed, prefix, true
}

// content returns a string without the length that precedes it.
func (f field) content(cell []byte) []byte {
	_, prefix, _ := f.size()
	return cell[prefix:]
}

// decimalSize is the storage for the digits on one side of the point: four bytes for nine, and one for two of the rest.
func decimalSize(digits int) int { return digits/9*4 + (digits%9+1)/2 }

func bitmapSize(bits int) int { return (bits + 7) / 8 }

func bit(bitmap []byte, i int) bool { return bitmap[i/8]>>(i%8)&1 != 0 }

func full(bitmap []byte, bits int) bool {
	for i := range bits {
		if !bit(bitmap, i) {
			return false
		}
	}
	return true
}
