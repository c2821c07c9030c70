package undo

import (
	"encoding/binary"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/stretchr/testify/require"
)

// A scan would change the rows of one event in its own order, which can violate a unique key.
func TestRowsShareEventsOnlyIfLookedUp(t *testing.T) {
	saved := &savedTable{
		tableMap: make([]byte, 8),
		layout:   &replication.TableMapEvent{ColumnCount: 1, ColumnType: []byte{mysql.MYSQL_TYPE_TINY}, ColumnMeta: []uint16{0}},
	}
	changes := []change{{before: image{0, 2}, after: image{0, 3}}, {before: image{0, 1}, after: image{0, 2}}}
	for _, c := range []struct {
		key, scansOnly bool
		rowEvents      int
	}{{key: true, rowEvents: 1}, {key: true, scansOnly: true, rowEvents: 2}, {rowEvents: 2}} {
		definition := &table{columns: []column{{dataType: "tinyint", key: c.key}}}
		reversal := newTableReversal(saved, catalog{tables: map[tableName]*table{saved.name: definition}, scansOnly: c.scansOnly})
		events, n := format{description: make([]byte, sizeOffset)}.appendChanges(nil, reversal, changes), 0
		for ; len(events) > 0; n++ {
			events = events[binary.LittleEndian.Uint32(events[sizeOffset:]):]
		}
		require.Equal(t, c.rowEvents, n-1, "%+v", c)
	}
}
