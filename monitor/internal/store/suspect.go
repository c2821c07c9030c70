package store

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// SuspectsRow lists the servers whose transactions may differ from the primary's.
type SuspectsRow struct{ single[[]string] }

// Set records whether a server may have other transactions than the primary under the same GTIDs.
// No comparison of positions can show that, so it is remembered until an operator has dealt with it, or it is disproved.
func (r *SuspectsRow) Set(server string, suspect bool) {
	if slices.Contains(r.value, server) == suspect {
		return
	}
	next := slices.DeleteFunc(slices.Clone(r.value), func(name string) bool { return name == server })
	if suspect {
		next = append(next, server)
	}
	r.set(next)
}

// Has reports whether a server is a suspect.
func (r *SuspectsRow) Has(server string) bool { return slices.Contains(r.value, server) }

func (r *SuspectsRow) annotate(sv *topology.Server) {
	sv.Suspect = r.Has(sv.Name) && sv.Name != r.st.state.Primary
}

// Amend returns the servers with the suspects that were read after they had been annotated. A monitor that has
// just taken over reads the table and starts a failover in one tick.
func (r *SuspectsRow) Amend(servers []topology.Server) []topology.Server {
	for _, name := range r.value {
		if i := snapshot.Index(servers, name); i >= 0 && !servers[i].Suspect {
			servers = snapshot.Amend(servers, i, r.annotate)
		}
	}
	return servers
}

func (r *SuspectsRow) faults(s *snapshot.Snapshot) (out []snapshot.Fault) {
	for _, name := range r.value {
		if s.Index(name) >= 0 {
			suspect := topology.Server{Settings: topology.Settings{Name: name}, Suspect: true}
			f := suspect.ReusedGTIDs()
			out = append(out, snapshot.Fault{Code: f.Code, Server: name, Text: f.Text, Remedy: f.Remedy})
		}
	}
	return out
}
