package acks

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// Supply describes a primary that has no acknowledger to spare. It is the zero value for any other.
type Supply struct {
	// Last names the replicas that acknowledge, if they are just enough.
	Last []string
	// These name the other servers that could acknowledge, by what keeps them from it: semi-sync is off on their
	// connection, they are in maintenance, they receive nothing, or they are down.
	Off, Maintained, Stopped, Down []string
	// Stranded have no GTIDs, and have stopped receiving from another source, as after a forced failover.
	Stranded []string
	// Unheard is the other server of a pair if it does not answer, and no vote keeps another monitor from having promoted it.
	Unheard string
}

// Supply finds the servers that could acknowledge for a primary, and do not.
func (r Rule) Supply(servers []topology.Server, g topology.Graph, primary int) (u Supply) {
	p, active := &servers[primary], topology.Acknowledgers(servers, g, primary)
	if !p.SemiSync.Blocks() || len(active) > p.SemiSync.Acknowledgements() {
		return u
	}
	replicas, needed := r.Standings(servers, g, primary), p.SemiSync.Acknowledgements()
	for i := range servers {
		s, link := &servers[i], topology.LinkTo(servers, g, primary, i)
		switch {
		case slices.Contains(active, i):
			if len(active) == needed && !Without(s.Name, replicas, needed).Suffices() {
				u.Last = append(u.Last, s.Name)
			}
		case i == primary || !r.admits(p, s):
		case !s.Up():
			if s.Evidence.Down() && !s.Evidence.Reachable() && !s.Maintenance {
				u.Down = append(u.Down, s.Name)
			}
		case s.Maintenance:
			if len(s.Replication) > 0 || !s.CurrentPos.IsEmpty() { // an empty server may be there only to vote
				u.Maintained = append(u.Maintained, s.Name)
			}
		case link == nil && evidence.WithoutGTIDs(s) && len(s.Replication) == 1 && s.Replication[0].IO != "Yes":
			u.Stranded = append(u.Stranded, s.Name)
		case link == nil || !s.SemiSync.Known:
		case link.IO != "Yes":
			u.Stopped = append(u.Stopped, s.Name)
		case link.SQL != "Yes": // reconnecting would discard its relay log
		case r.CrossSite: // the monitor enlists it when it is needed
		default:
			u.Off = append(u.Off, s.Name)
		}
	}
	return u
}

// admits reports whether the policy and the data of a server let it acknowledge.
func (r Rule) admits(primary, s *topology.Server) bool {
	hasData := !s.Witness && s.SameAs == "" && s.Rebuilding == ""
	return hasData && !Partial(primary, s) && (r.StandIn || !r.Bars(primary, s))
}

// Risk says that one more stop would halt writes; "" unless that is so.
func (u Supply) Risk() string {
	if len(u.Last) == 0 {
		return ""
	}
	return "writes halt if " + human.List(u.Last, "or") + " stops"
}

// Remedy ends the wait of the primary's commits, the quickest way first. It is "" if only a repair can. It never offers
// to turn semi-sync off by hand, which would confirm commits that no replica has and leave the cause.
func (u Supply) Remedy(servers []topology.Server, primary int) string {
	for i := range servers {
		if s := &servers[i]; slices.Contains(u.Off, s.Name) {
			return "make " + s.Name + " acknowledge: " + s.AcknowledgeRemedy(true)
		}
	}
	var ways []string
	name := servers[primary].Name
	if u.Unheard != "" {
		return evidence.UnheardRemedy(u.Unheard, name)
	}
	if len(u.Stranded) > 0 {
		return evidence.MatchingRemedy(name, u.Stranded...)
	}
	for _, s := range u.Maintained {
		ways = append(ways,
			"if the work on "+s+" is done, let it replicate from "+name+": lockstepctl maintenance clear "+human.ShellWord(s))
	}
	if len(u.Down) > 0 { // a clone would wait for the commits
		ways = append(ways, "start "+human.List(u.Down, "or")+", or repair the network to it: commits continue when it replicates from "+
			name+"; if it is lost, add a server that is restored from a backup (docs/runbooks/no-failover.md#all-commits-hang)")
	}
	return strings.Join(ways, "; otherwise ")
}

// Overlooked reports whether replica i has semi-sync off for no reason that the cluster shows, while one more stop would halt writes.
func (u Supply) Overlooked(servers []topology.Server, g topology.Graph, primary, i int) bool {
	s := &servers[i]
	if len(u.Last) == 0 || !slices.Contains(u.Off, s.Name) || s.Promotion == topology.MustNot {
		return false
	}
	// An operator may keep the acknowledgers in other sites without cross_site_semi_sync.
	neighbor := NewRule(true, false, servers).Bars(&servers[primary], s)
	planned := slices.ContainsFunc(servers, func(o topology.Server) bool { return o.Maintenance && !o.Witness })
	return !neighbor && !planned && Fit(servers, g, primary, i)
}
