package undo

import (
	"encoding/base64"
	"io"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// catalog is what a reversal depends on in the server.
type catalog struct {
	tables    map[tableName]*table
	maxPacket int
	// unsafeSetting makes the server replay row events inexactly; "" if there is none.
	unsafeSetting string
	// scansOnly is true if the server does not look up the rows of an event one by one, even in a unique key.
	scansOnly bool
}

// tableReversal undoes the changes of one table, newest first.
type tableReversal struct {
	saved      *savedTable
	definition *table
	finder     *finder
	// shareEvents is false if MySQL might change the rows of one event in the order of a scan.
	shareEvents bool
}

func newTableReversal(s *savedTable, server catalog) tableReversal {
	t := server.tables[s.name]
	f := newFinder(t, func(column int) field { return fieldOf(s.layout, column) })
	f.listed = f.listed && !slices.ContainsFunc(t.columns, column.recomputed) // withGenerated needs conditions
	return tableReversal{saved: s, definition: t, finder: f, shareEvents: t.unique() && !server.scansOnly}
}

// reverse returns the reversal of a log, or a *Refusal. It depends only on its arguments.
func reverse(saved *savedLog, file io.ReaderAt, server catalog) (*Reversal, error) {
	if server.unsafeSetting != "" {
		return nil, refuse(Setting, "row events are not replayed exactly with %s", server.unsafeSetting)
	}
	r := &Reversal{Transactions: saved.transactions, Rows: saved.rows, format: saved.format}
	for _, s := range saved.tables {
		t := server.tables[s.name]
		if err := checkTable(t); err != nil {
			return nil, err
		}
		if err := checkColumns(t, s); err != nil {
			return nil, err
		}
		reversal := newTableReversal(s, server)
		if err := reversal.checkChanges(file); err != nil {
			return nil, err
		}
		if err := checkScans(t, s); err != nil {
			return nil, err
		}
		if err := checkPacket(s, server.maxPacket); err != nil {
			return nil, err
		}
		r.Tables, r.tables = append(r.Tables, s.name.String()), append(r.tables, reversal)
	}
	return r, nil
}

func checkTable(t *table) error {
	switch {
	case t.name.schema == "mysql":
		return refuse(SystemTable, "%s is a system table, which the server also keeps in memory", t.name)
	case len(t.columns) == 0:
		return refuse(Definition, "%s does not exist, or the monitor's account lacks the SELECT privilege for it", t.name)
	case t.kind == "SEQUENCE":
		return refuse(Sequence, "%s is a sequence", t.name)
	case t.kind == "SYSTEM VERSIONED":
		return refuse(Versioned, "%s is system-versioned", t.name)
	case t.engine != "InnoDB":
		return refuse(NotTransactional, "%s uses the engine %s, not InnoDB", t.name, t.engine)
	case t.functionalIndex: // the BINLOG statement fails on some such tables
		return refuse(Definition, "%s has a functional index, whose hidden column is not in the binary log", t.name)
	}
	return nil
}

func checkColumns(t *table, s *savedTable) error {
	if logged := len(s.layout.ColumnType); logged != len(t.columns) {
		return refuse(Definition, "%s has %d columns and the binary log %d: it was altered, or has a hidden column such as that of a UNIQUE key USING HASH",
			t.name, len(t.columns), logged)
	}
	for i, c := range t.columns {
		switch kinds := loggedTypes[c.dataType]; {
		case kinds == nil:
			return refuse(ColumnType, "column %s of %s has the unknown type %s", sqlquote.Identifier(c.name), t.name, c.dataType)
		case c.name == "FTS_DOC_ID":
			return refuse(ColumnType, "%s has a column FTS_DOC_ID, whose values InnoDB does not accept twice", t.name)
		case !slices.Contains(kinds, fieldOf(s.layout, i).kind) || c.nullable != bit(s.layout.NullBitmap, i):
			return refuse(Definition, "column %s of %s was altered after the transactions", sqlquote.Identifier(c.name), t.name)
		}
	}
	return nil
}

// checkChanges makes sure that each change has its keys, and that no foreign key has passed it on.
func (t tableReversal) checkChanges(file io.ReaderAt) error {
	risk := cascadeRiskOf(t.definition)
	return t.eachKeyed(file, func(c keyedChange) error { return risk.check(t.definition, t.saved.layout, c.change) })
}

// checkScans refuses a table without a key if finding the rows would outlast the flashback.
func checkScans(t *table, s *savedTable) error {
	if t.scanned*s.rows > maxScanned {
		return refuse(NoKey, "%s has no primary key, and the server would read about %d rows for each of %d changes",
			t.name, t.scanned, s.rows)
	}
	return nil
}

// checkPacket makes sure that the largest statement fits. An update has two images.
func checkPacket(s *savedTable, maxPacket int) error {
	const headers = 2048
	if size := base64.StdEncoding.EncodedLen(2*s.largestImage + len(s.tableMap) + headers); size > maxPacket {
		return refuse(TooLarge, "a row of %s needs a max_allowed_packet of %d bytes", s.name, size)
	}
	return nil
}
