package planning

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// maxPlaceholders bounds the syncs of the binary log that a promotion waits for.
const maxPlaceholders = 16

// placeholderPlan is what a planner knows about the placeholders of a successor: see attach.Placeholder. Their GTIDs are
// known only when it has caught up.
type placeholderPlan struct {
	from, to string
	// rewound are the replicas that will fetch everything after their last logged transaction from the successor.
	rewound []string
}

// planPlaceholders returns nil unless the successor has filters, and all servers share them.
func (pl planner) planPlaceholders(to topology.Server) *placeholderPlan {
	c := pl.c
	if !c.filtersLikeAll(c.Index(to.Name)) {
		return nil
	}
	p := &placeholderPlan{from: c.Servers[c.Primary].Name, to: to.Name}
	for _, d := range (builder{planner: pl}).replicaDuties(operation.Switchover, to, false) { // a failover rewinds the same ones
		if d.Task == reconcile.Follow && d.Rewind {
			p.rewound = append(p.rewound, d.Server)
		}
	}
	return p
}

// filtersLikeAll reports whether MariaDB replica i has filters, and lacks nothing else. A forced promotion can lack more.
func (c Cluster) filtersLikeAll(i int) bool {
	s := &c.Servers[i]
	return s.Flavor == topology.MariaDB && len(s.Replication) == 1 && s.Omits(&s.Replication[0]) && attach.PassesPlaceholders(s) &&
		len(topology.Unfit(c.Servers, c.Graph, c.Primary, i)) == 0
}

// due lists the placeholders that hide no missing transaction, and that all other servers will get. It may be called on nil.
func (p *placeholderPlan) due(c Cluster) []attach.Placeholder {
	if p == nil {
		return nil
	}
	c = c.withPrimary(p.from)
	to := c.Index(p.to)
	if c.Primary < 0 || to < 0 || c.Servers[to].NoSpace || !c.filtersLikeAll(to) {
		return nil
	}
	list := slices.DeleteFunc(attach.Placeholders(&c.Servers[to]), func(h attach.Placeholder) bool {
		return !c.wasFiltered(to, h) || !p.reachesAll(c, h)
	})
	return list[:min(len(list), maxPlaceholders)]
}

// wasFiltered reports whether server i has filtered out all that it has not logged. It may also have skipped that, or
// have got it from a backup.
func (c Cluster) wasFiltered(i int, h attach.Placeholder) (proven bool) {
	name, domain := c.Servers[i].Name, h.ID.Domain
	complete, _ := c.Histories[name].Oldest.Get(domain)
	mayBeRestored := !c.Histories[name].Searched() || complete.Seq > h.After.Seq
	own := c.Servers[i].Replication[0].Filters
	wider := func(link topology.Replication) bool { return topology.FilterBeyond(link.Filters, own) != "" }
	for j := range c.Servers {
		s := &c.Servers[j]
		if j == i || !holdsData(s) {
			continue
		}
		logged, _ := s.BinlogPos.Get(domain)
		current, _ := s.CurrentPos.Get(domain)
		switch {
		case s.ServerID == uint64(h.ID.Server): // the writer logs everything
		case logged.Seq > h.After.Seq:
			return false
		case mayBeRestored && current.Seq < h.ID.Seq:
			return false // it could take the placeholder for a real transaction
		}
		if !slices.ContainsFunc(s.Replication, wider) { // or else its gap may have another cause
			proven = proven || attach.FilteredGap(s, h.After, h.ID) || c.Logging.safe[rewind{name, s.Name, domain}]
		}
	}
	return proven
}

// reachesAll reports whether no replica stays at the placeholder's GTID without logging it. If such a replica were
// promoted later, all that have the placeholder would look errant.
func (p *placeholderPlan) reachesAll(c Cluster, h attach.Placeholder) bool {
	for j := range c.Servers {
		s := &c.Servers[j]
		current, _ := s.CurrentPos.Get(h.ID.Domain)
		switch {
		case s.Name == p.to || !holdsData(s) || s.ServerID == uint64(h.ID.Server):
		case s.Up() && slices.Contains(p.rewound, s.Name):
		case s.Up() && j != c.Primary && c.linkFrom(j, c.Primary) == nil && current.Seq <= h.After.Seq: // as below a relay
		case !s.Up() && s.EverSeen && j != c.Primary && current.Seq < h.After.Seq: // it has failed earlier
		default:
			return false
		}
	}
	return true
}

func holdsData(s *topology.Server) bool { return !s.Witness && s.SameAs == "" && s.Rebuilding == "" }
