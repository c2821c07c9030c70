package store

import (
	"cmp"
	"encoding/json"
	"slices"
)

// Tentatively runs declare, which sets the rows that announce a move of the primary. The result takes them back in memory, unless
// one has changed again. Each keeps its version and gets its earlier time, so that any stored copy of that version supersedes it.
func (st *Store) Tentatively(declare func()) (retract func()) {
	names := []string{st.Intent.name, st.Stops.name, st.Move.name}
	current := func() (rows []row) {
		for _, name := range names {
			rows = append(rows, st.rows[name])
		}
		return rows
	}
	before := current()
	declare()
	declared := current()
	return func() {
		if !slices.EqualFunc(current(), declared, func(a, b row) bool { return a.version == b.version && a.value == b.value }) {
			return
		}
		st.retracted = map[string]row{}
		for i, name := range names {
			earlier := row{cmp.Or(before[i].value, "{}"), declared[i].version, before[i].at, ownRow}
			if declared[i] != before[i] && st.apply(name, earlier, false) == nil {
				st.rows[name], st.retracted[name] = earlier, earlier
			}
		}
		st.Invalidate()
	}
}

// ConfirmRetraction follows the first read of a term. It gives new versions to the retracted rows that nothing has superseded,
// because another monitor may have read the declaration from a server that is now unreachable.
func (st *Store) ConfirmRetraction() {
	for name, r := range st.retracted {
		if st.rows[name] != r {
			continue
		}
		st.set(name, json.RawMessage(r.value))
		r.version = st.rows[name].version
		st.rows[name] = r // it keeps its time
	}
	st.retracted = nil
}
