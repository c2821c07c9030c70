package undo

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// Offsets in an event's header.
const (
	typeOffset = 4
	sizeOffset = 9
)

// Flags of a row event.
const (
	endOfStatement     = 1 << 0
	noForeignKeyChecks = 1 << 1
	sqlForeignKeys     = 1 << 4 // MySQL only: the SQL layer, not InnoDB, has enforced the foreign keys
	noCheckConstraints = 1 << 7 // MariaDB only
)

// format writes events that fit a format description event.
type format struct {
	description []byte
	checksums   bool
	mariaDB     bool
}

func binlogStatement(events []byte) string {
	var s strings.Builder
	s.Grow(len("BINLOG ''") + base64.StdEncoding.EncodedLen(len(events)))
	s.WriteString("BINLOG '")
	encoder := base64.NewEncoder(base64.StdEncoding, &s)
	_, _ = encoder.Write(events) // a Builder does not fail
	_ = encoder.Close()
	s.WriteString("'")
	return s.String()
}

// appendChanges writes the events that make the changes, in order.
// Foreign keys are not checked, so that tables can be reversed one after another.
func (f format) appendChanges(events []byte, t tableReversal, changes []change) []byte {
	events = f.appendEvent(events, replication.TABLE_MAP_EVENT, t.saved.tableMap)
	for len(changes) > 0 {
		n := 1
		for t.shareEvents && n < len(changes) && sameKind(changes[0], changes[n]) {
			n++
		}
		events, changes = f.appendRows(events, t.saved, changes[:n], n == len(changes)), changes[n:]
	}
	return events
}

func sameKind(a, b change) bool {
	return (a.before == nil) == (b.before == nil) && (a.after == nil) == (b.after == nil)
}

// appendRows writes changes of the same kind as one event.
func (f format) appendRows(events []byte, t *savedTable, changes []change, last bool) []byte {
	const tableIDSize = 6
	flags := uint16(noForeignKeyChecks)
	if last {
		flags |= endOfStatement
	}
	kind, extra := replication.WRITE_ROWS_EVENTv2, []byte{2, 0} // the size of the extra data, which is empty
	if f.mariaDB {
		kind, extra, flags = replication.WRITE_ROWS_EVENTv1, nil, flags|noCheckConstraints
	}
	allColumns := bytes.Repeat([]byte{0xff}, bitmapSize(len(t.layout.ColumnType)))
	var afterColumns []byte
	switch { // the types are numbered in the order write, update, delete
	case changes[0].after == nil:
		kind += 2
	case changes[0].before != nil:
		kind, afterColumns = kind+1, allColumns
	}
	body := [][]byte{
		t.tableMap[:tableIDSize], binary.LittleEndian.AppendUint16(nil, flags), extra,
		mysql.PutLengthEncodedInt(t.layout.ColumnCount), allColumns, afterColumns,
	}
	body = slices.Grow(body, 2*len(changes))
	for _, c := range changes {
		body = append(body, c.before, c.after)
	}
	return f.appendEvent(events, kind, body...)
}

func (f format) appendEvent(events []byte, kind replication.EventType, body ...[]byte) []byte {
	start := len(events)
	events = append(events, f.description[:sizeOffset]...) // for the time and the server ID
	events = append(events, make([]byte, replication.EventHeaderSize-sizeOffset)...)
	for _, part := range body {
		events = append(events, part...)
	}
	e := events[start:]
	e[typeOffset] = byte(kind)
	if !f.checksums {
		binary.LittleEndian.PutUint32(e[sizeOffset:], uint32(len(e)))
		return events
	}
	binary.LittleEndian.PutUint32(e[sizeOffset:], uint32(len(e)+crc32.Size))
	return binary.LittleEndian.AppendUint32(events, crc32.ChecksumIEEE(e))
}
