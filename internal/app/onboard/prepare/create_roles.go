package prepare

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
)

// roles are the parts that the servers without a source get in a new cluster.
type roles struct {
	primary *Facts
	// serving is true if the primary has replicas already.
	serving bool
	// replicas do not replicate yet.
	replicas []*Facts
}

// assignRoles returns no replicas if the servers are not those of a new cluster.
func assignRoles(facts []Facts) (roles, error) {
	graph := topology.NewGraph(serversOf(facts))
	var sources, single []*Facts
	for i := range facts {
		switch s := &facts[i]; {
		case s.everMonitored():
			return roles{}, nil // an empty server may have lost commits that the monitors count on; server add knows what to do
		case len(graph.Sources(i)) > 0 || s.Maintenance && s.Contents.empty():
		case s.Maintenance || s.Contents == nil:
			return roles{}, nil // the real primary may be this server, or its source
		case len(graph.Replicas(i, false))+len(s.ReaderHosts) > 0:
			sources = append(sources, s)
		default:
			single = append(single, s)
		}
	}
	var r roles
	switch {
	case len(sources) == 1 && sources[0].Writable() && (!sources[0].mySQL() || sources[0].GTIDMode == "ON"):
		r.primary, r.serving = sources[0], true
	case len(graph.Links)+len(sources) == 0 && len(single) > 1:
		r.primary = slices.MaxFunc(single, func(a, b *Facts) int { return slices.Compare(claimToLead(a, single), claimToLead(b, single)) })
	default:
		return roles{}, nil
	}
	r.replicas = slices.DeleteFunc(single, func(s *Facts) bool { return s == r.primary })
	return r, r.checkContents()
}

func (f *Facts) everMonitored() bool { return f.Monitored || f.Versions[statetable.PrimaryName] > 0 }

// claimToLead ranks a server by what it holds, and then by its promotion rule. Of equals, the first in the file leads.
func claimToLead(s *Facts, all []*Facts) []int {
	if s.Contents.HalfCopied || slices.ContainsFunc(all, s.copiedFrom) {
		return nil
	}
	rules := map[topology.Promotion]int{topology.Prefer: 1, topology.MustNot: -1}
	return []int{len(s.Contents.Objects), len(s.Contents.beyond(&Contents{})), len(s.Contents.Details), rules[s.Promotion]}
}

// checkContents refuses if a new replica has anything of its own.
func (r roles) checkContents() error {
	for _, s := range r.replicas {
		if r.primary.Contents.HalfCopied {
			return fmt.Errorf("%s has an unfinished copy, and no server has the original; add that server to the configuration",
				r.primary.Name)
		}
		own := s.Contents.beyond(r.primary.Contents)
		if len(own) == 0 || s.copiedFrom(r.primary) {
			continue
		}
		others := r.primary.Contents.beyond(s.Contents)
		if len(others) == 0 {
			others = []string{"replicas"}
		}
		return fmt.Errorf("each of %s, %s could be the primary: %[1]s has %[3]s, and %[2]s has %[4]s. prepare overwrites no data, "+
			"so check the addresses, drop what one of them does not need, or start the replication between them yourself",
			r.primary.Name, s.Name, someOf(others), someOf(own))
	}
	return nil
}

func someOf(names []string) string { return strings.Join(names[:min(len(names), 3)], ", ") }

// checkDistinct finds what equal server IDs would show in a cluster that replicates.
func checkDistinct(servers []topology.Server) error {
	for i, s := range servers {
		for _, o := range servers[:i] {
			switch {
			case s.Instance != "" && s.Instance == o.Instance && s.ServerID == o.ServerID && s.UUID == o.UUID:
				return fmt.Errorf("%s and %s seem to be the same server (%s); list it once, or give each host its own name",
					o.Name, s.Name, s.Instance)
			case !s.UUID.IsZero() && s.UUID == o.UUID:
				return fmt.Errorf("%s and %s have the same server_uuid, as copies of one disk image do; "+
					"delete auto.cnf in the data directory of the new one, and restart it", o.Name, s.Name)
			}
		}
	}
	return nil
}
