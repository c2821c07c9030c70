package undo

import (
	"bytes"
	"encoding/json"
	"io"
	"regexp"
)

// storedReversal is what Compare needs. Later versions read it. It holds no SQL, because its storage is not trusted,
// and only the keys of the rows, because its storage is not secret.
type storedReversal struct {
	Tables []storedTable `json:"tables"`
}

type storedTable struct {
	Schema string `json:"schema"`
	Name   string `json:"name"`
	// Columns are the definition at the time of the undo.
	Columns []storedColumn `json:"columns"`
	// Keys has one result of keyCells for each touched key.
	Keys [][][]byte `json:"keys"`
}

type storedColumn struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	Charset  string `json:"charset,omitempty"`
	Key      bool   `json:"key,omitempty"`
	Nullable bool   `json:"nullable,omitempty"`
	Unsigned bool   `json:"unsigned,omitempty"`
	Virtual  bool   `json:"virtual,omitempty"`
	Stored   bool   `json:"stored,omitempty"`
	// Kind and Meta are the column's field.
	Kind byte   `json:"kind"`
	Meta uint16 `json:"meta,omitempty"`
}

// Marshal returns the input for Unmarshal.
func (r *Reversal) Marshal() ([]byte, error) {
	file, err := r.open()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var stored storedReversal
	for _, t := range r.tables {
		s := storedTable{Schema: t.saved.name.schema, Name: t.saved.name.table}
		for i, c := range t.definition.columns {
			f := fieldOf(t.saved.layout, i)
			s.Columns = append(s.Columns, storedColumn{
				c.name, c.dataType, c.charset, c.key, c.nullable, c.unsigned, c.virtual, c.stored, f.kind, uint16(f.meta),
			})
		}
		if s.Keys, err = t.touchedKeys(file); err != nil {
			return nil, err
		}
		stored.Tables = append(stored.Tables, s)
	}
	return json.Marshal(stored)
}

// touchedKeys returns the cells of each key once.
func (t tableReversal) touchedKeys(file io.ReaderAt) (keys [][][]byte, err error) {
	seen := map[key]bool{}
	err = t.eachKeyed(file, func(c keyedChange) error {
		for k, m := range c.keys {
			if seen[k] {
				continue
			}
			cells := t.finder.keyCells(t.saved.layout, m)
			for i := range cells {
				cells[i] = bytes.Clone(cells[i])
			}
			seen[k], keys = true, append(keys, cells)
		}
		return nil
	})
	return keys, err
}

// Touched are the rows that a reversal has changed, by table.
type Touched struct{ tables []touchedTable }

type touchedTable struct {
	definition *table
	finder     *finder
	keys       []key
}

var (
	charsetName      = regexp.MustCompile(`^\w*$`)
	errDamagedRecord = refuse(Damaged, "the record of the undo is damaged")
)

// Unmarshal needs neither the salvage file nor the tables as they were.
func Unmarshal(data []byte) (touched *Touched, err error) {
	defer func() {
		if recover() != nil { // keyFrom does not check lengths
			touched, err = nil, errDamagedRecord
		}
	}()
	var stored storedReversal
	if json.Unmarshal(data, &stored) != nil {
		return nil, errDamagedRecord
	}
	touched = &Touched{}
	for _, s := range stored.Tables {
		t := touchedTable{definition: &table{name: tableName{s.Schema, s.Name}}}
		for _, c := range s.Columns {
			if !charsetName.MatchString(c.Charset) {
				return nil, errDamagedRecord
			}
			t.definition.columns = append(t.definition.columns, column{
				name: c.Name, dataType: c.Type, charset: c.Charset,
				key: c.Key, nullable: c.Nullable, unsigned: c.Unsigned, virtual: c.Virtual, stored: c.Stored,
			})
		}
		t.finder = newFinder(t.definition, func(i int) field { return field{s.Columns[i].Kind, int(s.Columns[i].Meta)} })
		for _, cells := range s.Keys {
			k, err := t.finder.keyFrom(cells)
			if err != nil {
				return nil, errDamagedRecord
			}
			t.keys = append(t.keys, k)
		}
		touched.tables = append(touched.tables, t)
	}
	return touched, nil
}
