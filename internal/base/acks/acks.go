package acks

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// Rule is the operator's policy. Under the zero value any replica will do, and none is changed without need.
type Rule struct {
	// CrossSite has all replicas outside the primary's site acknowledge, and none of the primary's neighbors.
	CrossSite bool
	// StandIn lets neighbors acknowledge while too few other replicas can.
	StandIn bool
	// oneSite is true if only one site is left, as after a recovery. Its servers still start with the replica side off.
	oneSite bool
}

// NewRule returns the rule for a cluster. Servers without a site count as one site, and in a single site all replicas acknowledge.
func NewRule(crossSite, standIn bool, servers []topology.Server) Rule {
	several := slices.ContainsFunc(servers, func(s topology.Server) bool { return s.Site != servers[0].Site })
	return Rule{CrossSite: crossSite, StandIn: standIn, oneSite: !several}
}

// Bars reports whether a replica is a neighbor of the primary that should not acknowledge.
func (r Rule) Bars(primary, replica *topology.Server) bool {
	return r.CrossSite && !r.oneSite && primary.Site == replica.Site
}

// Dismisses reports whether the replica side of semi-sync is turned off on a neighbor that does not stand in. MariaDB
// needs that side to fetch the server's own lost transactions, and the setting also applies to external channels.
func (r Rule) Dismisses(primary, replica *topology.Server) bool {
	return r.Bars(primary, replica) && len(replica.Replication) <= 1 && len(evidence.OwnLost(replica, primary)) == 0
}

// Candidate is a server that replicates from the primary, or is about to.
type Candidate struct {
	// Index is its place among the servers.
	Index int
	// Acknowledges is true if it does so without a change. Fixed is true if it cannot be changed.
	Acknowledges, Fixed bool
	// Reserve is true if it is enlisted only when commits need it.
	Reserve bool
}

// Wish says which candidates should acknowledge, by their Index.
type Wish struct {
	Chosen []int
	// Enlist are those of Chosen that do not acknowledge yet. Dismiss are the neighbors that should stop.
	Enlist, Dismiss []int
	// Missing is how many acknowledgements a commit lacks even then.
	Missing int
}

// Choose finds the acknowledgers for commits that need a number of them. The candidates are in the order of preference.
func (r Rule) Choose(servers []topology.Server, primary, need int, candidates []Candidate) Wish {
	w, p := Wish{Missing: need}, &servers[primary]
	for _, neighbors := range []bool{false, true} {
		for _, c := range candidates {
			wanted := w.Missing > 0 || r.CrossSite && need > 0 && !c.Reserve
			if neighbors {
				wanted = w.Missing > 0 && r.StandIn
			}
			switch s := &servers[c.Index]; {
			case r.Bars(p, s) != neighbors:
			case wanted && (c.Acknowledges || !c.Fixed):
				w.Chosen, w.Missing = append(w.Chosen, c.Index), max(w.Missing-1, 0)
				if !c.Acknowledges {
					w.Enlist = append(w.Enlist, c.Index)
				}
			case (c.Acknowledges || s.SemiSync.ReplicaOn) && !c.Fixed && r.Dismisses(p, s):
				w.Dismiss = append(w.Dismiss, c.Index)
			}
		}
	}
	return w
}

// Current is Choose among the replicas that receive from the primary now.
func (r Rule) Current(servers []topology.Server, g topology.Graph, primary, need int) Wish {
	return r.Choose(servers, primary, need, receiving(servers, g, primary))
}

// receiving lists the replicas that receive from the primary, the reserves last.
func receiving(servers []topology.Server, g topology.Graph, primary int) []Candidate {
	var sound, reserves []Candidate
	for _, i := range g.Replicas(primary, false) {
		s, link := &servers[i], topology.LinkTo(servers, g, primary, i)
		if !s.Up() || s.SameAs != "" || link.IO != "Yes" {
			continue
		}
		c := Candidate{Index: i, Acknowledges: evidence.Acknowledges(servers, g, primary, i), Reserve: IsReserve(servers, g, primary, i)}
		// Stopping the IO thread beside a stopped SQL thread would discard the relay log.
		c.Fixed = !s.SemiSync.Known || s.Maintenance || s.Rebuilding != "" || link.SQL != "Yes" || len(s.Replication) > 1
		if c.Reserve {
			reserves = append(reserves, c)
		} else {
			sound = append(sound, c)
		}
	}
	return append(sound, reserves...)
}

// Excluded names the direct replicas on which no monitor turns acknowledging on while the wish holds.
func (r Rule) Excluded(servers []topology.Server, g topology.Graph, primary int, w Wish) (names []string) {
	for _, i := range g.Replicas(primary, false) {
		if r.Dismisses(&servers[primary], &servers[i]) && !slices.Contains(w.Chosen, i) {
			names = append(names, servers[i].Name)
		}
	}
	return names
}

// Off is the statement that turns the replica side of semi-sync off. It takes effect when the IO thread connects again.
func Off(s *topology.Server) string {
	return "SET GLOBAL rpl_semi_sync_" + s.SemiSync.ReplicaWord() + "_enabled=0"
}
