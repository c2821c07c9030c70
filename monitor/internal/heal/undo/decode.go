package undo

import (
	"bufio"
	"bytes"
	"errors"
	"hash/crc32"
	"hash/maphash"
	"io"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/lockstep-ha/lockstep/topology"
)

// savedLog is what the transactions of a file changed.
type savedLog struct {
	format       format
	transactions int
	rows         int
	tables       []*savedTable
}

// savedTable holds the changes of one table, oldest first.
type savedTable struct {
	name tableName
	// layout is the decoded table map event, and tableMap its body.
	layout   *replication.TableMapEvent
	tableMap []byte
	events   []rowsEvent
	// rows counts the changes, and largestImage is in bytes.
	rows, largestImage int
}

// decoder follows the events of a file.
type decoder struct {
	savedLog
	parser *replication.BinlogParser
	// begun is true from a transaction's GTID to its commit, and multiple if it is not a single DDL statement.
	begun, multiple bool
	checksums       bool
	// logsCascades is true for the versions that define the flag sqlForeignKeys.
	logsCascades bool
	imageBytes   int
	// bodyEnd is where the current event ends in the file, without its checksum. inPayload is true for the events that it has compressed.
	bodyEnd   int64
	inPayload bool
	// changes are those of the last row event.
	changes []change
	byName  map[tableName]*savedTable
	// tableMaps and images hold the bytes that the parser does not keep.
	tableMaps map[*replication.TableMapEvent][]byte
	images    map[*replication.RowsEvent][]byte
}

var (
	errDamaged  = refuse(Damaged, "the saved binary log is damaged or incomplete")
	errTooLarge = refuse(TooLarge, "the transactions exceed the limit of %d row changes or %d MiB", MaxRows, MaxBytes>>20)
)

// decode returns the row changes of a binary log, or a *Refusal if it has anything else.
func decode(file io.Reader, size int64) (saved *savedLog, err error) {
	defer func() {
		if recover() != nil { // the parser does not check lengths
			saved, err = nil, errDamaged
		}
	}()
	if size > MaxBytes {
		return nil, errTooLarge
	}
	in := &eventReader{in: bufio.NewReaderSize(file, 64<<10), rest: size}
	if magic, err := in.take(nil, int64(len(replication.BinLogFileHeader))); err != nil {
		return nil, err
	} else if !bytes.Equal(magic, replication.BinLogFileHeader) {
		return nil, errDamaged
	}
	d := newDecoder()
	for in.rest > 0 {
		raw, err := in.next()
		if err != nil {
			return nil, err
		}
		if err := d.parse(raw, size-in.rest); err != nil {
			return nil, err
		}
	}
	if d.begun || d.transactions == 0 {
		return nil, errDamaged
	}
	return &d.savedLog, nil
}

func newDecoder() *decoder {
	d := &decoder{
		parser:    replication.NewBinlogParser(),
		byName:    map[tableName]*savedTable{},
		tableMaps: map[*replication.TableMapEvent][]byte{},
		images:    map[*replication.RowsEvent][]byte{},
	}
	d.parser.SetVerifyChecksum(true)
	d.parser.SetPayloadDecoderConcurrency(1)
	d.parser.SetTableMapOptionalMetaDecodeFunc(func([]byte) error { return nil })
	d.parser.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, body []byte) error {
		start, err := e.DecodeHeader(body)
		d.images[e] = body[start:]
		return err
	})
	return d
}

// parse takes an event and the offset of its end.
func (d *decoder) parse(raw []byte, end int64) error {
	d.bodyEnd, d.inPayload = end, replication.EventType(raw[typeOffset]) == replication.TRANSACTION_PAYLOAD_EVENT
	if d.inPayload && payloadSize(raw) > MaxBytes {
		return errTooLarge
	}
	e, err := d.parser.Parse(raw)
	if err != nil {
		return errDamaged // the parser's message quotes rows
	}
	if d.checksums && e.Header.EventType != replication.FORMAT_DESCRIPTION_EVENT {
		e.RawData, d.bodyEnd = raw[:len(raw)-crc32.Size], end-crc32.Size
	}
	return d.add(e)
}

// payloadSize is the size of a compressed transaction after decompression.
func payloadSize(raw []byte) uint64 {
	for f := raw[replication.EventHeaderSize:]; f[0] != replication.OTW_PAYLOAD_HEADER_END_MARK; f = f[2+int(f[1]):] {
		if f[0] == replication.OTW_PAYLOAD_UNCOMPRESSED_SIZE_FIELD {
			size, _, _ := mysql.LengthEncodedInt(f[2:])
			return size
		}
	}
	return 0
}

// add takes an event without its checksum.
func (d *decoder) add(raw *replication.BinlogEvent) error {
	switch e := raw.Event.(type) {
	case *replication.FormatDescriptionEvent:
		d.checksums = e.ChecksumAlgorithm == replication.BINLOG_CHECKSUM_ALG_CRC32
		d.format = format{description: raw.RawData, checksums: d.checksums, mariaDB: bytes.Contains(raw.RawData, []byte("MariaDB"))}
		version, _ := topology.ParseVersion(e.ServerVersion)
		d.logsCascades = !d.format.mariaDB && version.AtLeast(9, 6, 0)
	case *replication.MariadbGTIDEvent:
		const preparedXA, completedXA = 64, 128
		if e.Flags&(preparedXA|completedXA) != 0 {
			return refuse(XA, "transaction %d is an XA transaction", d.transactions+1)
		}
		return d.begin(!e.IsStandalone() && !e.IsDDL())
	case *replication.GTIDEvent, *replication.GtidTaggedLogEvent:
		return d.begin(false)
	case *replication.QueryEvent:
		return d.query(e.Query)
	case *replication.XIDEvent:
		return d.commit()
	case *replication.TransactionPayloadEvent:
		for _, inner := range e.Events {
			if err := d.add(inner); err != nil {
				return err
			}
		}
	case *replication.TableMapEvent:
		d.tableMaps[e] = raw.RawData[replication.EventHeaderSize:]
	case *replication.RowsEvent:
		return d.addRows(raw.Header.EventType, e)
	case *replication.RowsQueryEvent, *replication.MariadbAnnotateRowsEvent: // comments
	default:
		return d.unsupported(raw.Header.EventType)
	}
	return nil
}

func (d *decoder) begin(multiple bool) error {
	if d.begun || d.format.description == nil {
		return errDamaged
	}
	d.begun, d.multiple = true, multiple
	d.transactions++
	return nil
}

func (d *decoder) commit() error {
	if !d.begun {
		return errDamaged
	}
	d.begun = false
	clear(d.tableMaps)
	return nil
}

func (d *decoder) query(text []byte) error {
	verb, _, _ := bytes.Cut(text, []byte(" "))
	switch {
	case string(text) == "BEGIN":
		d.multiple = true
		return nil
	case string(text) == "COMMIT":
		return d.commit()
	case string(verb) == "SAVEPOINT":
		return nil
	case string(verb) == "XA":
		return refuse(XA, "transaction %d is an XA transaction", d.transactions)
	case string(verb) == "ROLLBACK": // logged only if the server could not roll everything back
		return refuse(NotTransactional, "transaction %d was rolled back only in part", d.transactions)
	case !d.multiple:
		return refuse(DDL, "transaction %d is DDL or an administrative statement", d.transactions)
	}
	return d.statement()
}

func (d *decoder) statement() error {
	return refuse(Statement, "transaction %d was logged as a statement, not with binlog_format=ROW", d.transactions)
}

func (d *decoder) unsupported(kind replication.EventType) error {
	switch kind {
	case replication.INTVAR_EVENT, replication.RAND_EVENT, replication.USER_VAR_EVENT, replication.BEGIN_LOAD_QUERY_EVENT:
		return d.statement()
	case replication.INCIDENT_EVENT:
		return refuse(Damaged, "the server recorded that its binary log lacks changes")
	}
	return refuse(UnknownEvent, "transaction %d has an event of type %d, which cannot be reversed", d.transactions, kind)
}

func (d *decoder) addRows(kind replication.EventType, e *replication.RowsEvent) error {
	t, err := d.table(e.Table)
	switch {
	case err != nil:
		return err
	case !d.begun || t.tableMap == nil || e.ColumnCount != e.Table.ColumnCount:
		return errDamaged
	case kind == replication.PARTIAL_UPDATE_ROWS_EVENT:
		return refuse(PartialJSON, "an update of %s was logged with binlog_row_value_options=PARTIAL_JSON", t.name)
	case !full(e.ColumnBitmap1, len(e.Table.ColumnType)) || e.ColumnBitmap2 != nil && !full(e.ColumnBitmap2, len(e.Table.ColumnType)):
		return refuse(PartialImage, "a change of %s was logged without all columns: not with binlog_row_image=FULL, "+
			"or by a server that omits generated columns", t.name)
	}
	return d.addImages(t, kind, e)
}

func (d *decoder) addImages(t *savedTable, kind replication.EventType, e *replication.RowsEvent) error {
	data, err := d.expand(kind, d.images[e])
	if delete(d.images, e); err != nil || len(data) == 0 {
		return err
	}
	event := rowsEvent{
		hasBefore: e.Type() != replication.EnumRowsEventTypeInsert, hasAfter: e.Type() != replication.EnumRowsEventTypeDelete,
		cascadesLogged: d.logsCascades && e.Flags&sqlForeignKeys != 0,
	}
	if d.inPayload || compressed(kind) {
		event.decompressed = data
	} else {
		event.offset, event.size, event.hash = d.bodyEnd-int64(len(data)), len(data), maphash.Bytes(imageSeed, data)
	}
	d.changes, err = t.cut(d.changes[:0], event, data)
	if d.rows += len(d.changes); d.rows > MaxRows {
		return errTooLarge
	}
	if errors.Is(err, errColumnType) {
		return refuse(ColumnType, "%s has a compressed column, a temporal column in an old format, or a column of an unknown type", t.name)
	}
	t.events, t.rows = append(t.events, event), t.rows+len(d.changes)
	for _, c := range d.changes {
		t.largestImage = max(t.largestImage, len(c.before), len(c.after))
	}
	return err
}

func compressed(kind replication.EventType) bool {
	return kind >= replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1
}

// expand decompresses row images if necessary, and counts them against the limit.
func (d *decoder) expand(kind replication.EventType, data []byte) ([]byte, error) {
	size := uint64(len(data))
	if compressed(kind) {
		size = mysql.BFixedLengthInt(data[1 : 1+data[0]&7])
	}
	if size > uint64(MaxBytes-d.imageBytes) {
		return nil, errTooLarge
	}
	d.imageBytes += int(size)
	if !compressed(kind) {
		return data, nil
	}
	data, err := mysql.DecompressMariadbData(data)
	if err != nil {
		return nil, errDamaged
	}
	return data, nil
}

func (d *decoder) table(layout *replication.TableMapEvent) (*savedTable, error) {
	name := tableName{string(layout.Schema), string(layout.Table)}
	t := d.byName[name]
	if t == nil {
		t = &savedTable{name: name, layout: layout, tableMap: d.tableMaps[layout]}
		d.byName[name], d.tables = t, append(d.tables, t)
	}
	if !bytes.Equal(t.layout.ColumnType, layout.ColumnType) || !slices.Equal(t.layout.ColumnMeta, layout.ColumnMeta) {
		return nil, refuse(Definition, "the definition of %s changed between the transactions", name)
	}
	return t, nil
}
