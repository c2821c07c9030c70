package store

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// SetSuspect records whether a server may have other transactions than the primary under the same GTIDs.
// No comparison of positions can show that, so it is remembered until an operator has dealt with it.
func (st *Store) SetSuspect(server string, suspect bool) {
	if slices.Contains(st.suspects, server) == suspect {
		return
	}
	st.suspects = slices.DeleteFunc(slices.Clone(st.suspects), func(name string) bool { return name == server })
	if suspect {
		st.suspects = append(st.suspects, server)
	}
	st.set(rowSuspects, st.suspects)
}

func (st *Store) suspectFaults(s *snapshot.Snapshot) (out []snapshot.Fault) {
	for _, name := range st.suspects {
		if s.Index(name) >= 0 {
			out = append(out, snapshot.Fault{Code: "reused_gtids", Server: name,
				Text:   "the data of " + name + " may differ: while it was away, a restarted primary was made writable manually and may have reused its GTIDs",
				Remedy: "lockstepctl call rebuild " + name + "; or compare its tables with the primary's, and run lockstepctl call rejoin " + name + " --force"})
		}
	}
	return out
}
