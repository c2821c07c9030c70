package store

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// unlogged is what servers hold outside their binary logs. Replication cannot bring it to any other server.
type unlogged struct {
	// rows is topology.Server.Unlogged by server.
	rows map[string][]string
	// unrecorded is what this monitor has found and no primary monitor is known to have recorded, by server.
	unrecorded map[string]string
	purged     purgedRow
}

// purgedRow is what a MySQL primary has in gtid_purged and a replica lacks, for a monitor that starts after its failure.
type purgedRow struct {
	Server string `json:"server"`
	Set    string `json:"set"`
}

// NoteUnlogged notes that a server may have committed rows without logging them. A monitor in any role calls it: the
// server may restart, which hides the fault, before any monitor has the majority.
func (st *Store) NoteUnlogged(server string) {
	if st.holdsAlone(server) {
		return
	}
	st.Invalidate() // the primary monitor is about to record it
	if st.unlogged.unrecorded[server] == "" {
		st.unlogged.unrecorded[server] = "the rows that " + server + " committed while its binary log was closed (found at " +
			st.env.Clock.Wall().UTC().Format(time.DateTime) + " UTC)"
	}
}

// holdsAlone reports whether a server is already recorded with rows that no other server has.
func (st *Store) holdsAlone(server string) bool {
	return slices.ContainsFunc(st.unlogged.rows[server], func(rows string) bool { return st.holders(st.unlogged.rows, rows) == 1 })
}

func (st *Store) holders(byServer map[string][]string, rows string) (n int) {
	for _, name := range st.env.Servers {
		if slices.Contains(byServer[name], rows) {
			n++
		}
	}
	return n
}

func (st *Store) applyUnlogged(rows map[string][]string) {
	st.unlogged.rows = rows
	maps.DeleteFunc(st.unlogged.unrecorded, func(server, _ string) bool { return st.holdsAlone(server) })
}

// AnnotateUnlogged sets what a server is recorded to hold outside its binary log.
func (st *Store) AnnotateUnlogged(sv *topology.Server) {
	sv.Unlogged = st.unlogged.rows[sv.Name]
	if rows := st.unlogged.unrecorded[sv.Name]; rows != "" {
		sv.Unlogged = append(slices.Clip(sv.Unlogged), rows)
	}
	if p := st.unlogged.purged; !sv.EverSeen && sv.Name == p.Server {
		sv.Purged, _ = gtid.ParseSet(p.Set) // it was formatted from a set
	}
}

// RecordUnlogged records what has been noted, and reports whether there was anything. The table must have been read.
func (st *Store) RecordUnlogged() bool {
	noted := len(st.unlogged.unrecorded) > 0
	for _, server := range slices.Sorted(maps.Keys(st.unlogged.unrecorded)) {
		st.SetUnlogged(server, append(slices.Clip(st.unlogged.rows[server]), st.unlogged.unrecorded[server]))
	}
	return noted
}

// SetUnlogged records which unlogged rows a server has now. Rows that all servers have, or none, are forgotten.
func (st *Store) SetUnlogged(server string, rows []string) {
	delete(st.unlogged.unrecorded, server)
	if slices.Equal(st.unlogged.rows[server], rows) {
		return
	}
	all, next := map[string][]string{}, map[string][]string{}
	maps.Copy(all, st.unlogged.rows)
	all[server] = rows
	for name, list := range all {
		for _, rows := range list {
			if n := st.holders(all, rows); n < len(st.env.Servers) || n == 1 {
				next[name] = append(next[name], rows)
			}
		}
	}
	st.unlogged.rows = next
	st.set(rowUnlogged, next)
}

// unloggedDifference names unlogged rows that a server has and the primary lacks, and the reverse; "" for none.
func (st *Store) unloggedDifference(server string) (has, lacks string) {
	sv, primary := topology.Server{Unlogged: st.unlogged.rows[server]}, topology.Server{Unlogged: st.unlogged.rows[st.state.Primary]}
	return sv.UnloggedBeyond(&primary), primary.UnloggedBeyond(&sv)
}

// restoreDifference records again how a server that is about to be added differed when it was removed.
// The rows that it lacks have been forgotten if all the other servers got them meanwhile.
func (st *Store) restoreDifference(server, has, lacks string) {
	next := map[string][]string{}
	maps.Copy(next, st.unlogged.rows)
	if has != "" && !slices.Contains(next[server], has) {
		next[server] = append(slices.Clip(next[server]), has)
	}
	if lacks != "" && st.holders(next, lacks) == 0 {
		for _, name := range st.env.Servers {
			next[name] = append(slices.Clip(next[name]), lacks)
		}
	}
	if !maps.EqualFunc(next, st.unlogged.rows, slices.Equal) {
		st.unlogged.rows = next
		st.set(rowUnlogged, next)
	}
}

// RecordPurged records what a primary that answers has purged and some replica lacks.
func (st *Store) RecordPurged(primary string, lacked gtid.Set) {
	next := purgedRow{primary, lacked.String()}
	if lacked.IsEmpty() {
		next = purgedRow{}
	}
	if next != st.unlogged.purged {
		st.unlogged.purged = next
		st.set(rowPurged, next)
	}
}
