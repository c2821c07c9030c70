package store

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// A write on a read-only MySQL server turns super_read_only off, and a privileged client can write in that moment.
// This file says which writes are left out.

// optionalIf makes a row one that a read-only MySQL server gets only together with other rows, as long as the value
// that the server holds is harmless. held is "" for a missing row.
func (s *single[T]) optionalIf(harmless func(held string) bool) {
	i := slices.IndexFunc(s.st.kinds, func(k kind) bool { return k.name == s.name })
	s.st.kinds[i].harmless = harmless
}

// wantsWrite reports whether a server lacks a row that is worth a write there.
func (st *Store) wantsWrite(sv *topology.Server) bool {
	lifts := isMySQL(*sv) && !sv.Writable()
	return st.stale[sv.Name] || st.lacksOptional[sv.Name] && !lifts
}

// sawAll reports whether a read has shown every value that a row has anywhere, and no other monitor can change one.
// A monitor that is still settling may have a predecessor whose write is on its way.
func (st *Store) sawAll(s *snapshot.Snapshot, found map[string]map[string]row) bool {
	for _, rows := range found {
		for name, r := range rows {
			if newest := st.rows[name]; r.version == newest.version && r.value != newest.value {
				return false // only a new version decides between those
			}
		}
	}
	return s.Election.Role == election.Primary && len(found) == len(s.Servers)
}

// repeats reports whether every server has a value already. That is the zero value if the row has never been set.
// It is for rows whose time and version say nothing.
func repeats[T any](st *Store, name string, value T) bool {
	var zero T
	known := st.Persistent() && st.fresh && st.readAll && len(st.stale) == 0
	return known && encode(value) == cmp.Or(st.rows[name].value, encode(zero))
}
