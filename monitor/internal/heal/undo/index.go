package undo

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// index is a unique index, with its columns in order.
type index struct {
	name    string
	columns []string
}

// keyIndex returns the index of the keyColumns, or nil.
func (t *table) keyIndex(unique map[string][]string) (found *index) {
	if !t.unique() {
		return nil
	}
	keyNames := each(t.keyColumns(), func(c column) string { return c.name })
	slices.Sort(keyNames)
	for name, columns := range unique {
		if slices.Equal(slices.Sorted(slices.Values(columns)), keyNames) && (found == nil || name == "PRIMARY") {
			found = &index{name, columns}
		}
	}
	return found
}

// steering has the parts of a query that make the server look up keys, whatever its statistics say.
// After a stop during a bulk load they say that the table is empty, and each batch would scan it.
type steering struct {
	// column follows a select list that has only the key, hint the table, and order the condition.
	column, hint, order string
}

// steer forces the index. Most servers would still scan that, if it had every column of the query.
// Where the table has no other column, an order keeps MariaDB 10 from doing so. Nothing keeps MySQL from it.
func (t *table) steer() steering {
	if t.index == nil {
		return steering{}
	}
	s := steering{hint: " FORCE INDEX (" + sqlquote.Identifier(t.index.name) + ")"}
	if i := slices.IndexFunc(t.columns, func(c column) bool { return !c.key && !c.virtual }); i >= 0 {
		s.column = "," + sqlquote.Identifier(t.columns[i].name) + " IS NULL"
	} else {
		s.order = " ORDER BY " + t.name.String() + "." + sqlquote.Identifier(t.index.columns[0])
	}
	return s
}
