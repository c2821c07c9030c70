package topology

import (
	"iter"
	"slices"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// FeedDomains are the GTID domains of MariaDB that come from outside of the cluster alone: the primary never had them,
// no server of the cluster has written there, and only replicas with a source outside, and what replicates from these,
// have them. Who has more of them says nothing about the primary's writes. In doubt a domain is none of these: an
// acknowledged write that is left out of a comparison is lost.
func FeedDomains(servers []Server, g Graph, primary int) []uint32 {
	if primary < 0 || len(g.External) == 0 {
		return nil
	}
	fed := make([]bool, len(servers))
	for i := range g.External {
		fed[i] = true
		for _, j := range g.Below(i, false) {
			fed[j] = true
		}
	}
	if fed[primary] || slices.ContainsFunc(servers, func(s Server) bool { return !s.EverSeen }) {
		return nil
	}
	feeds, own := map[uint32]bool{}, map[uint32]bool{uint32(servers[primary].DomainID): true}
	for i := range servers {
		for id := range servers[i].known() {
			inside := slices.ContainsFunc(servers, func(s Server) bool { return s.ServerID == uint64(id.Server) })
			feeds[id.Domain], own[id.Domain] = true, own[id.Domain] || inside || !fed[i]
		}
	}
	var out []uint32
	for d := range feeds {
		if !own[d] {
			out = append(out, d)
		}
	}
	slices.Sort(out)
	return out
}

// FeedUUIDs are FeedDomains for MySQL: the servers whose transactions come from outside of the cluster alone. One that was
// installed anew has another UUID than when it wrote: only what a feed has brought counts.
func FeedUUIDs(servers []Server, g Graph, primary int) []gtid.UUID {
	if primary < 0 || len(g.External) == 0 || len(g.External[primary]) > 0 || slices.ContainsFunc(servers, func(s Server) bool { return !s.EverSeen }) {
		return nil
	}
	var feeds, own gtid.Set
	for i := range servers {
		s := &servers[i]
		for k := range s.Replication {
			if r := &s.Replication[k]; slices.Contains(g.External[i], r.Address()) {
				feeds = feeds.Union(r.Received.Set())
			} else {
				own = own.Union(r.Received.Set())
			}
		}
		if len(g.External[i]) == 0 {
			own = own.Union(s.BinlogState.Set())
		}
	}
	return slices.DeleteFunc(outsiders(servers, feeds), func(id gtid.UUID) bool { return !own.ForUUID(id).IsEmpty() })
}

// Brought are the servers outside of the cluster that have written what the feeds of MySQL server i bring.
func Brought(servers []Server, g Graph, i int) []gtid.UUID {
	var feeds gtid.Set
	for k := range servers[i].Replication {
		if r := &servers[i].Replication[k]; slices.Contains(g.External[i], r.Address()) {
			feeds = feeds.Union(r.Received.Set())
		}
	}
	return outsiders(servers, feeds)
}

// outsiders are those who have written something of a set and are no servers of the cluster, and were none.
func outsiders(servers []Server, set gtid.Set) []gtid.UUID {
	var out []gtid.UUID
	for _, id := range set.Sources() {
		inside := slices.ContainsFunc(servers, func(s Server) bool { return s.UUID == id.UUID || slices.Contains(s.WroteAs, id.UUID) })
		if !inside && !slices.Contains(out, id.UUID) {
			out = append(out, id.UUID)
		}
	}
	return out
}

// known are the GTIDs by which a MariaDB server tells what it has.
func (s *Server) known() iter.Seq[gtid.GTID] {
	return func(yield func(gtid.GTID) bool) {
		all := []iter.Seq[gtid.GTID]{s.BinlogState.All(), s.BinlogPos.All(), s.SlavePos.All(), s.CurrentPos.All()}
		for i := range s.Replication {
			all = append(all, s.Replication[i].Received.All())
		}
		for _, ids := range all {
			for id := range ids {
				if !yield(id) {
					return
				}
			}
		}
	}
}

// feedsOf is what comes from outside of the cluster alone.
type feedsOf struct {
	domains []uint32
	uuids   []gtid.UUID
}

func fedFrom(servers []Server, g Graph, primary int) feedsOf {
	return feedsOf{FeedDomains(servers, g, primary), FeedUUIDs(servers, g, primary)}
}

func (f feedsOf) isEmpty() bool { return len(f.domains) == 0 && len(f.uuids) == 0 }

// outOf returns what of a position is none of that.
func (f feedsOf) outOf(p gtid.Position) gtid.Position {
	if f.isEmpty() {
		return p
	}
	return p.Except(func(id gtid.GTID) bool { return slices.Contains(f.domains, id.Domain) }, p.Set().ForUUID(f.uuids...))
}

// without is a server as if it had nothing of that.
func (s Server) without(f feedsOf) *Server {
	s.CurrentPos, s.BinlogPos, s.Replication = f.outOf(s.CurrentPos), f.outOf(s.BinlogPos), slices.Clone(s.Replication)
	for i := range s.Replication {
		s.Replication[i].Received = f.outOf(s.Replication[i].Received)
	}
	return &s
}

// passedOn reports whether the primary receives from an address outside of the cluster, so that server i gets that from it.
func passedOn(servers []Server, i, primary int, address string) bool {
	return primary >= 0 && i != primary && slices.ContainsFunc(servers[primary].Replication, func(r Replication) bool { return r.Address() == address && r.Running() })
}

// otherFeeds reports whether server i has other sources outside of the cluster than the primary, or fewer.
func otherFeeds(g Graph, i, primary int) bool {
	lacks := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(address string) bool { return !slices.Contains(b, address) })
	}
	return lacks(g.External[i], g.External[primary]) || lacks(g.External[primary], g.External[i])
}

// starved reports whether a feed of server i has failed which another server gets: that one has more by now, and could
// not follow server i.
func starved(servers []Server, g Graph, i int) bool {
	return slices.ContainsFunc(servers[i].Replication, func(r Replication) bool {
		stopped := r.IO == "No" && r.SQL == "No"
		return !r.Running() && !stopped && slices.Contains(g.External[i], r.Address()) && slices.ContainsFunc(servers, func(o Server) bool {
			return o.Up() && slices.ContainsFunc(o.Replication, func(other Replication) bool { return other.Address() == r.Address() && other.Running() })
		})
	})
}
