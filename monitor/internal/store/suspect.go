package store

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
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

// Suspect reports whether SetSuspect holds for a server.
func (st *Store) Suspect(server string) bool { return slices.Contains(st.suspects, server) }

// annotateSuspect keeps a suspect replica from being promoted, copied or given new clients.
func (st *Store) annotateSuspect(sv *topology.Server) {
	sv.Suspect = st.Suspect(sv.Name) && sv.Name != st.state.Primary
	sv.Drain = sv.Drain || sv.Suspect
}

// WithSuspects returns the servers with the suspects that were read after they had been annotated. A monitor that has
// just taken over reads the table and starts a failover in one tick.
func (st *Store) WithSuspects(servers []topology.Server) []topology.Server {
	for _, name := range st.suspects {
		if i := snapshot.Index(servers, name); i >= 0 && !servers[i].Suspect {
			servers = snapshot.Amend(servers, i, st.annotateSuspect)
		}
	}
	return servers
}

func (st *Store) suspectFaults(s *snapshot.Snapshot) (out []snapshot.Fault) {
	for _, name := range st.suspects {
		if s.Index(name) >= 0 {
			suspect := topology.Server{Settings: topology.Settings{Name: name}, Suspect: true}
			f := suspect.ReusedGTIDs()
			out = append(out, snapshot.Fault{Code: f.Code, Server: name, Text: f.Text, Remedy: f.Remedy})
		}
	}
	return out
}

// Awaited is a restarted primary that stays read-only, and the replicas that do not answer and for which it waits.
// They become suspects if the primary takes writes first.
type Awaited struct {
	Primary  string   `json:"primary,omitempty"`
	Replicas []string `json:"replicas,omitempty"`
}

// SetAwaited records the wait, or its end for the zero value, and reports whether that is a change.
func (st *Store) SetAwaited(a Awaited) bool {
	if was := st.state.Awaited; was.Primary == a.Primary && slices.Equal(was.Replicas, a.Replicas) {
		return false
	}
	st.state.Awaited = a
	st.set(rowAwaited, a)
	return true
}
