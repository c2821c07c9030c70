package store

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// row is one row of the table. Its version is higher than that of the row before:
// only the primary monitor writes, and it has read before.
type row struct {
	value   string
	version uint64
	// at is when it was set, on the clock of this monitor; witnesses is how many servers have said so.
	at        time.Duration
	witnesses int
}

// ownRow is the number of witnesses of a row that this monitor has set itself.
const ownRow = math.MaxInt

// supersedes reports whether a row that was read replaces the known one. The time of an identical row is corrected
// only by more witnesses than before, because a server's clock may have been changed.
func (r row) supersedes(known row) bool {
	switch {
	case r.version != known.version:
		return r.version > known.version
	case r.value != known.value:
		return r.at > known.at
	}
	return r.witnesses > known.witnesses
}

// whenSet estimates when a row was set. Servers disagree if one froze or its clock was changed. The median counts,
// so that no single server ends or prolongs a cooldown; of two times the later one, which is the safe side. For
// rows that detect a restart or expire the earliest time is the safe side.
func whenSet(at []time.Duration, earliest bool) time.Duration {
	slices.Sort(at)
	if earliest {
		return at[0]
	}
	return at[len(at)/2]
}

// parseRows returns the rows of one server by name.
func parseRows(t *sqlrows.Table, now time.Duration) map[string]row {
	out := map[string]row{}
	for k := range t.Rows {
		r := t.Row(k)
		version, _, err := r.Uint("version")
		if age, bad := strconv.ParseInt(r.String("age"), 10, 64); bad == nil && err == nil {
			// The age is negative if the clock was set back.
			at := now - time.Duration(max(age, 0))*time.Microsecond
			out[r.String("name")] = row{value: r.String("value"), version: version, at: at}
		}
	}
	return out
}

// merge applies the newest rows and notes which servers lack them.
func (st *Store) merge(found map[string]map[string]row, operating bool) {
	type content struct {
		name, value string
		version     uint64
	}
	set := map[content][]time.Duration{}
	for _, rows := range found {
		for name, r := range rows {
			c := content{name, r.value, r.version}
			set[c] = append(set[c], r.at)
		}
	}
	// Sorted, because the first of two equally new rows counts.
	for _, c := range slices.SortedFunc(maps.Keys(set), func(a, b content) int {
		return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.version, b.version), strings.Compare(a.value, b.value))
	}) {
		at := set[c]
		r := row{c.value, c.version, whenSet(at, st.has(c.name, earliest)), len(at)}
		if was, ok := st.rows[c.name]; ok && !r.supersedes(was) {
			continue
		}
		if err := st.apply(c.name, r, operating); err != nil {
			st.env.Log.Warn().Str("event", "state_unreadable").Str("row", c.name).AnErr("error", err).
				Msg("an invalid row of the state table is ignored")
		}
		if st.has(c.name, premise) && r.value != st.rows[c.name].value {
			st.revision++
		}
		st.rows[c.name] = r
	}
	st.Epoch.read(found)
	st.Pause.read(found)
	for server, rows := range found {
		st.markCurrent(server)
		for name, r := range st.rows {
			held := rows[name]
			if held.version >= r.version {
				continue
			}
			if k, _ := st.kindOf(name); k.harmless != nil && k.harmless(held.value) {
				st.lacksOptional[server] = true
			} else {
				st.markStale(server, name, held.value)
			}
		}
	}
}
