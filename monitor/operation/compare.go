package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// behind reports whether server i lacks something that server j, which replicates
// from the primary, has received or applied.
func behind(c Cluster, i, j int) bool {
	link := c.linkFrom(j, c.Primary)
	if link == nil {
		return c.beyond(i, j)
	}
	if mine := c.linkFrom(i, c.Primary); mine != nil && !link.UsesGTID && link.ReadAhead && readLess(mine, link) {
		return true // its Gtid_IO_Pos stands still
	}
	have := gtid.Progress{Received: link.Received, Applied: c.Servers[j].SlavePos}.Have()
	return !have.Except(func(id gtid.GTID) bool { return c.got(i, id) }, c.setOf(i).Union(c.fed(j))).IsEmpty()
}

// readLess reports whether a has read less than b of the binary log of the same source, whose files
// are numbered.
func readLess(a, b *topology.Replication) bool {
	return cmp.Or(cmp.Compare(len(a.ReadFile), len(b.ReadFile)), cmp.Compare(a.ReadFile, b.ReadFile), cmp.Compare(a.ReadPos, b.ReadPos)) < 0
}

// got reports whether server i has received a transaction from the primary, or has
// applied or logged it. What feeds alone have brought it need not have.
func (c Cluster) got(i int, id gtid.GTID) bool {
	if slices.Contains(topology.FeedDomains(c.Servers, c.Graph, c.Primary), id.Domain) {
		return true
	}
	if c.passed(i, id) {
		return false
	}
	if link := c.linkFrom(i, c.Primary); link != nil && !c.passed(c.Primary, id) {
		if last, ok := link.Received.Get(id.Domain); ok && (last.Seq > id.Seq || last == id) {
			return true
		}
	}
	if cur, ok := c.Servers[i].CurrentPos.Get(id.Domain); ok && cur == id {
		return true
	}
	return c.Servers[i].BinlogState.Contains(id)
}

// beyond is behind for a server j that replicates from the primary through others.
// While it is connected to one that answers and has all of it, that one is compared in its place:
// a relay that has lost the end of its log in a crash has not. What it or those others that answer wrote, and the primary had not when it was seen last, is errant
// and does not count, unless who wrote it has lost it in a crash: it may have been the primary then.
func (c Cluster) beyond(i, j int) bool {
	s, primary := c.Servers[j], c.Servers[c.Primary]
	positions := []gtid.Position{s.SlavePos, s.BinlogPos}
	for _, r := range s.Replication {
		positions = append(positions, r.Received)
	}
	writers := []int{j}
	path := []int{j}
	for k := 0; k < len(path); k++ {
		for _, source := range c.Graph.Sources(path[k]) {
			if source == c.Primary || slices.Contains(path, source) {
				continue
			}
			relay := c.Servers[source]
			if link := c.linkFrom(path[k], source); k == 0 && relay.Up() && s.Up() && link != nil && link.IO == "Yes" &&
				!slices.ContainsFunc(positions, func(p gtid.Position) bool { return c.lost(source, p) }) {
				return false
			}
			path = append(path, source)
			if relay.Up() { // else it may have been the primary since
				writers = append(writers, source)
			}
		}
	}
	errant := func(id gtid.GTID) bool {
		last, _ := primary.BinlogState.Last(id.Domain) // what the primary went past without it was errant then
		return primary.EverSeen && !primary.BinlogState.Contains(id) && slices.ContainsFunc(writers, func(w int) bool {
			return uint64(id.Server) == c.Servers[w].ServerID && (w == j || last.Seq >= id.Seq || c.Servers[w].BinlogState.Contains(id))
		})
	}
	set := c.setOf(i).Union(c.fed(j))
	for _, w := range writers {
		if primary.EverSeen {
			set = set.Union(s.BinlogState.Set().ForUUID(c.Servers[w].UUID).Subtract(primary.BinlogState.Set()))
		}
	}
	for id := range s.BinlogState.All() { // a position names the last transaction only, which may be errant
		if !errant(id) && !c.got(i, id) {
			return true
		}
	}
	return slices.ContainsFunc(positions, func(p gtid.Position) bool {
		return !p.Except(func(id gtid.GTID) bool { return errant(id) || c.got(i, id) }, set).IsEmpty()
	})
}

// lost reports whether server i lacks something of a position in a domain, or by a server, of which
// it has anything: a replica of it has the rest from elsewhere.
func (c Cluster) lost(i int, pos gtid.Position) bool {
	s := c.Servers[i]
	lacks := pos.Except(func(id gtid.GTID) bool {
		_, logged := s.BinlogState.Last(id.Domain)
		_, applied := s.CurrentPos.Get(id.Domain)
		return c.has(i, id) || (!logged && !applied)
	}, c.setOf(i))
	return len(lacks.Domains()) > 0 || slices.ContainsFunc(lacks.Set().Sources(), func(id gtid.TSID) bool {
		return !s.BinlogState.Set().ForUUID(id.UUID).IsEmpty()
	})
}

// setOf is all that a MySQL server has received or executed.
func (c Cluster) setOf(i int) gtid.Set {
	set := c.Servers[i].BinlogState.Set()
	if link := c.linkFrom(i, c.Primary); link != nil {
		set = set.Union(link.Received.Set())
	}
	return set
}

// fed is what a MySQL server has from outside of the cluster alone.
func (c Cluster) fed(i int) gtid.Set {
	return c.Servers[i].BinlogState.Set().ForUUID(topology.FeedUUIDs(c.Servers, c.Graph, c.Primary)...)
}

// origin says where server j has its transactions from.
func (c Cluster) origin(j int, from topology.Server) string {
	if c.linkFrom(j, c.Primary) != nil {
		return "from " + from.Name
	}
	var relays []string
	for _, i := range c.Graph.Sources(j) {
		relays = append(relays, c.Servers[i].Name)
	}
	return fmt.Sprintf("from %s through %s", from.Name, strings.Join(relays, ", "))
}

// foreign names a transaction that server j has received or applied, or has logged and
// not written itself, and that server to lacks, "" for none.
func (c Cluster) foreign(to, j int) string {
	s := c.Servers[j]
	own := func(id gtid.GTID) bool { return uint64(id.Server) == s.ServerID }
	positions := []gtid.Position{s.SlavePos, s.BinlogPos.Except(own, s.BinlogState.Set().ForUUID(s.UUID))}
	for _, r := range s.Replication {
		positions = append(positions, r.Received)
	}
	for _, p := range positions {
		if id := c.lacking(to, p); id != "" {
			return id
		}
	}
	return ""
}

// common names a transaction that the primary had when it answered last and that
// server j has too, but server to has not, "" for none.
func (c Cluster) common(j, to int) string {
	for id := range c.Servers[c.Primary].BinlogState.All() {
		// A state names only the last transaction of each writer; both have those up to the lower number.
		other, ok := c.Servers[j].BinlogState.Get(id.Domain, id.Server)
		if id.Seq = min(id.Seq, other.Seq); ok && !c.has(to, id) {
			return id.String()
		}
	}
	both := c.Servers[c.Primary].BinlogState.Set().Intersect(c.Servers[j].BinlogState.Set())
	return both.Subtract(c.setOf(to)).String()
}

// passed reports whether the binary log of server i has gone past the number of a
// transaction without it, on another way. Where it has none of the server that wrote
// it, and the primary has it, a copy of the data may have come with it.
func (c Cluster) passed(i int, id gtid.GTID) bool {
	log, primary := c.Servers[i].BinlogState, c.Servers[c.Primary]
	last, ok := log.Last(id.Domain)
	if !ok || last.Seq < id.Seq || log.Contains(id) {
		return false
	}
	return log.Contains(gtid.GTID{Domain: id.Domain, Server: id.Server}) || (primary.EverSeen && !primary.BinlogState.Contains(id))
}

// has reports whether server i has received, applied or logged a transaction.
func (c Cluster) has(i int, id gtid.GTID) bool {
	s := c.Servers[i]
	if c.passed(i, id) {
		return false
	}
	have := gtid.Progress{Applied: s.CurrentPos}
	if link := c.linkFrom(i, c.Primary); link != nil && !c.passed(c.Primary, id) {
		have.Received = link.Received // a later number stands for all before it that the primary has
	}
	got, ok := have.Have().Get(id.Domain)
	return (ok && (got.Seq > id.Seq || got == id)) || s.BinlogState.Contains(id)
}

// lacks names what server i has not got of what a replica had received, "" for
// nothing.
func (c Cluster) lacks(i int, replica string) string { return c.lacking(i, c.Had[replica]) }

// thrownAway names what replica j had received and neither has nor is to apply yet, "" for
// nothing.
func (c Cluster) thrownAway(j int) string {
	set := c.setOf(j)
	var links []*topology.Replication
	sources := c.Graph.Sources(j)
	for _, k := range sources {
		link := c.linkFrom(j, k)
		links, set = append(links, link), set.Union(link.Received.Set())
	}
	return c.Had[c.Servers[j].Name].Except(func(id gtid.GTID) bool {
		for n, link := range links {
			last, ok := link.Received.Get(id.Domain)
			if ok && (last == id || (last.Seq > id.Seq && !c.passed(sources[n], id))) {
				return true
			}
		}
		return c.has(j, id)
	}, set).First()
}

// lacking names what of a position server i has not got, "" for nothing.
func (c Cluster) lacking(i int, pos gtid.Position) string {
	return pos.Except(func(id gtid.GTID) bool { return c.has(i, id) }, c.setOf(i)).First()
}
