package undo

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/internal/wire"
)

// digest identifies the rows that a key selects, in any order. It is zero if there are none.
type digest struct {
	rows int
	// sum adds up the hashes of the rows. With XOR, two equal rows would cancel each other.
	sum [sha256.Size / 8]uint64
}

// add takes a result of appendRow.
func (d *digest) add(row []byte) {
	hash := sha256.Sum256(row)
	d.rows++
	for i := range d.sum {
		d.sum[i] += binary.LittleEndian.Uint64(hash[8*i:])
	}
}

// appendRow encodes values so that different rows have different bytes.
func appendRow(b []byte, row []mysql.FieldValue) []byte {
	for i := range row {
		switch v := &row[i]; v.Type {
		case mysql.FieldValueTypeNull:
			b = appendNull(b)
		case mysql.FieldValueTypeString:
			b = appendText(b, v.AsString())
		default:
			b = appendNumber(b, v.AsUint64())
		}
	}
	return b
}

func appendNull(b []byte) []byte { return append(b, 0) }

func appendText(b, text []byte) []byte {
	return append(binary.AppendUvarint(append(b, 1), uint64(len(text))), text...)
}

// appendNumber takes the bits of any number.
func appendNumber(b []byte, bits uint64) []byte {
	return binary.LittleEndian.AppendUint64(append(b, 2), bits)
}

// How rows are read.
const (
	unlocked = ""
	locked   = " LOCK IN SHARE MODE" // FOR UPDATE would need more than the SELECT privilege
)

// search is the part of a query that finds the rows with some keys.
type search struct {
	// labels are expressions that tell which key a row has.
	labels []string
	where  string
	// identify takes the values of labels, and returns the position of the key, noKey or unexpectedRow.
	identify func(labels []mysql.FieldValue) int
}

const (
	// noKey is for a row whose key equals one of the keys only in its collation.
	noKey         = -1
	unexpectedRow = -2
)

// read returns the digest of the rows with each key.
func (s *session) read(t *table, f *finder, keys []key, locking string) ([]digest, error) {
	digests := make([]digest, len(keys))
	var encoded []byte
	err := s.eachRow(t, f.search(keys, locking), t.selectList(), locking, func(position int, row []mysql.FieldValue) {
		encoded = appendRow(encoded[:0], row)
		digests[position].add(encoded)
	})
	return digests, err
}

// count locks the rows with each key, and returns their number.
func (s *session) count(t *table, f *finder, keys []key) ([]int, error) {
	counts := make([]int, len(keys))
	err := s.eachRow(t, f.search(keys, locked), "NULL"+t.steer().column, locked, func(position int, _ []mysql.FieldValue) {
		counts[position]++
	})
	return counts, err
}

// eachRow visits some columns of the rows that a search finds, with the position of their key.
func (s *session) eachRow(t *table, q search, columns, locking string, visit func(position int, row []mysql.FieldValue)) error {
	query := func(by steering) string {
		return fmt.Sprintf("SELECT %s,%s FROM %s%s WHERE %s%s%s",
			strings.Join(q.labels, ","), columns, t.name, by.hint, q.where, by.order, locking)
	}
	deliver := func(row []mysql.FieldValue) error {
		switch i := q.identify(row[:len(q.labels)]); i {
		case unexpectedRow:
			return fmt.Errorf("the key of %s does not identify a row", t.name)
		case noKey:
		default:
			visit(i, row[len(q.labels):])
		}
		return nil
	}
	err := s.conn.Stream(query(t.steer()), deliver)
	if wire.HasCode(err, sqlcode.KeyDoesNotExist) { // the definition may be the primary's
		return s.conn.Stream(query(steering{}), deliver)
	}
	return err
}

func (f *finder) search(keys []key, locking string) search {
	if f.listed {
		return f.searchList(keys, locking)
	}
	return searchConditions(keys)
}

func searchConditions(keys []key) search {
	var which strings.Builder
	for i, k := range keys {
		fmt.Fprintf(&which, " WHEN %s THEN %d", k, i)
	}
	identify := func(labels []mysql.FieldValue) int {
		i := labels[0].AsInt64()
		if labels[0].Type == mysql.FieldValueTypeNull || i < 0 || i >= int64(len(keys)) {
			return unexpectedRow
		}
		return int(i)
	}
	return search{labels: []string{"CASE" + which.String() + " END"}, where: join(keys, " OR "), identify: identify}
}

// searchList has the server compare in the columns' collations, which can use the index, and then compares the bytes itself.
func (f *finder) searchList(keys []key, locking string) search {
	var names, labels []string
	other := unexpectedRow
	for _, c := range f.columns {
		name := sqlquote.Identifier(c.name)
		label := name
		if !c.integer() {
			label = "CAST(" + name + " AS BINARY)"
		}
		if c.charset != "" {
			other = noKey
		}
		names, labels = append(names, name), append(labels, label)
	}
	positions := make(map[key]int, len(keys))
	for i, k := range keys {
		positions[k] = i
	}
	literals := make([]string, len(f.columns))
	identify := func(labels []mysql.FieldValue) int {
		for i, c := range f.columns {
			if literals[i] = labelLiteral(c.column, &labels[i]); literals[i] == "" {
				return unexpectedRow
			}
		}
		if i, found := positions[tuple(literals)]; found {
			return i
		}
		return other
	}
	condition := inList
	if len(f.columns) == 1 && f.columns[0].integer() && locking == unlocked { // a range would also lock the row after it
		condition = inRuns
	}
	return search{labels: labels, where: condition(string(tuple(names)), keys), identify: identify}
}

// labelLiteral writes a value as a key has it. It returns "" if the value does not fit the column.
func labelLiteral(c column, v *mysql.FieldValue) string {
	switch {
	case v.Type == mysql.FieldValueTypeSigned:
		return strconv.FormatInt(v.AsInt64(), 10)
	case v.Type == mysql.FieldValueTypeUnsigned:
		return strconv.FormatUint(v.AsUint64(), 10)
	case v.Type == mysql.FieldValueTypeString && !c.integer():
		return stringLiteral(c.charset, v.AsString())
	}
	return ""
}

func join(keys []key, separator string) string {
	return strings.Join(each(keys, func(k key) string { return string(k) }), separator)
}
