package planning

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// This file compares the positions of servers. Servers are indexes into Cluster.Servers, and "the primary" is
// Cluster.Primary. Package evidence has the comparisons that decide whether a server may lead.

// One server and a position.

// hasApplied reports whether a server has logged or applied every transaction of a position.
func hasApplied(s topology.Server, pos gtid.Position) bool {
	return pos.Except(func(id gtid.GTID) bool {
		cur, ok := s.CurrentPos.Get(id.Domain)
		return s.BinlogState.Contains(id) || (ok && cur == id)
	}, s.BinlogState.Set()).IsEmpty()
}

// hasPassed is hasApplied, but also counts what a MariaDB replica has filtered out, and so has not logged. It measures progress,
// and does not show that the server has the rows.
func hasPassed(s topology.Server, pos gtid.Position) bool {
	filters := slices.ContainsFunc(s.Replication, func(link topology.Replication) bool { return s.Omits(&link) })
	return hasApplied(s, pos.Except(func(id gtid.GTID) bool {
		cur, _ := s.CurrentPos.Get(id.Domain)
		return filters && cur.Server == id.Server && cur.Seq > id.Seq
	}, s.BinlogState.Set()))
}

// reaches reports whether a received and an applied position together reach pos, in the domains that they know.
func reaches(received, applied, pos gtid.Position) bool {
	return pos.Except(func(id gtid.GTID) bool {
		r, receives := received.Get(id.Domain)
		a, applies := applied.Get(id.Domain)
		return max(r.Seq, a.Seq) >= id.Seq || (!receives && !applies)
	}, received.Set().Union(applied.Set())).IsEmpty()
}

// backlog counts what a direct replica has received from the primary and not applied.
func (c Cluster) backlog(i int) uint64 {
	return gtid.Backlog(c.linkFrom(i, c.Primary).Received, c.Servers[i].CurrentPos)
}

// One server and another.

// fullyReplicated reports whether some replica has received all that server i has.
func (c Cluster) fullyReplicated(i int) bool {
	for k := range c.Servers {
		if l := c.linkFrom(k, i); l != nil && c.Servers[k].Up() && reaches(l.Received, c.Servers[k].CurrentPos, c.Servers[i].CurrentPos) {
			return true
		}
	}
	return false
}

// onlyReceivedBy describes what a server has received from the primary and no other replica has applied, "" for nothing.
// It may be the only one that has acknowledged it. For a server that does not answer, the last probe counts.
func onlyReceivedBy(c Cluster, target string) string {
	i := c.Index(target)
	link := c.linkFrom(i, c.Primary)
	if link == nil {
		return ""
	}
	why := ""
	for j, s := range c.Servers {
		l := c.linkFrom(j, c.Primary)
		if j == i || !s.Up() || evidence.TaintOf(&s, nil).Has(evidence.Duplicate|evidence.Incomplete) || l == nil || (l.SQL != "Yes" && l.SQLErrno != 0) {
			continue // it will never apply it
		}
		if c.leavesOut(j) {
			continue // a pair does not wait for its delayed replica
		}
		if hasApplied(s, link.Received) {
			return ""
		}
		why = fmt.Sprintf("%s has received %s, and %s has applied %s: waiting for it to catch up", target, link.Received, s.Name, s.CurrentPos)
	}
	return why
}

// divergedFromPrimary reports whether the primary has refused a replica, and lacks what that replica has logged.
// No other replica can ever receive those transactions.
func divergedFromPrimary(c Cluster, replica string) bool {
	i := c.Index(replica)
	link := c.linkFrom(i, c.Primary)
	if link == nil || !mariadb.SourceRefused(link.IOErrno) {
		return false
	}
	primary, log := c.Servers[c.Primary], c.Servers[i].BinlogState
	logged := link.Received.Except(log.Contains, log.Set()).IsEmpty()
	return primary.Up() && logged && !hasApplied(primary, link.Received)
}

// missingExternal is what replica s has applied from the given external channels and server to has not.
func (c Cluster) missingExternal(to, s topology.Server, domains []uint32) gtid.Position {
	left := s.SlavePos.Except(func(id gtid.GTID) bool {
		have, _ := to.SlavePos.Get(id.Domain)
		return !slices.Contains(domains, id.Domain) || have.Seq >= id.Seq
	}, to.BinlogState.Set())
	if s.Flavor == topology.MySQL {
		return gtid.PositionOfSet(left.Set().ForUUID(topology.Brought(c.Servers, c.Graph, c.Index(s.Name))...))
	}
	return left
}

// What a source can send.

// canServe says whether a MariaDB source can send its binary log from a position on.
func canServe(source topology.Server, h History, pos gtid.Position) gtid.Verdict {
	return gtid.CanReplicate(gtid.Upstream{State: source.BinlogState, SlavePos: source.SlavePos, Oldest: h.Oldest, OldestKnown: h.Known}, pos)
}

// canServeSet says whether a MySQL source can send all that a server has not executed.
func canServeSet(source, s topology.Server) gtid.MySQLVerdict {
	executed := source.BinlogState.Set().Union(source.Committing)
	return gtid.CanReplicateMySQL(gtid.MySQLSource{UUID: source.UUID, Executed: executed, Purged: source.Purged}, s.BinlogState.Set())
}

// purgedFor names what replica i has yet to apply and a source has purged or may not have logged, "" for nothing.
func (c Cluster) purgedFor(i int, source topology.Server) string {
	s := c.Servers[i]
	if s.Flavor == topology.MySQL {
		return source.Purged.Subtract(s.BinlogState.Set()).String()
	}
	for _, p := range canServe(source, c.Histories[source.Name], s.SlavePos).Problems {
		if p.Kind == gtid.Purged {
			return p.GTID.String()
		}
	}
	return unsearched(source, c.Histories[source.Name], s.SlavePos)
}

// Errant and lost transactions.

// errantGTIDs lists the last errant transaction of a MariaDB server in each domain, "" for none.
func errantGTIDs(s, primary topology.Server) string {
	var list []string
	for _, id := range gtid.Errant(s.BinlogState, primary.BinlogState) {
		if !primary.Inherited.Contains(id) {
			list = append(list, id.String())
		}
	}
	return strings.Join(list, ", ")
}

// errantSet is what a MySQL server has, or is about to apply, and the primary lacks. Not errant are transactions from
// external channels, and those with the primary's UUID, which may still be waiting there for an acknowledgement.
// Nor is the relay log of a delayed replica, which a repointing discards.
func (c Cluster) errantSet(s, primary topology.Server) gtid.Set {
	return c.errantAfterApplying(s, primary, func(link topology.Replication) bool { return link.Delay == 0 })
}

// eventuallyErrant is errantSet for a server that keeps its relay logs.
func (c Cluster) eventuallyErrant(s, primary topology.Server) gtid.Set {
	return c.errantAfterApplying(s, primary, func(topology.Replication) bool { return true })
}

func (c Cluster) errantAfterApplying(s, primary topology.Server, applies func(topology.Replication) bool) gtid.Set {
	held := s.BinlogState.Set()
	for _, link := range s.Replication {
		if link.SQL == "Yes" && applies(link) {
			held = held.Union(link.Received.Set())
		}
	}
	errant := held.Subtract(primary.BinlogState.Set())
	return errant.Subtract(errant.ForUUID(append(topology.Brought(c.Servers, c.Graph, c.Index(s.Name)), primary.UUID)...))
}

// errantAfterPromotion is what MySQL replica i has received or executed and a successor lacks. What the old primary
// wrote counts only if it has stopped writing.
func (c Cluster) errantAfterPromotion(i, successor int, primaryStopped bool) gtid.Set {
	own := c.Facts().GTIDSet(i).Subtract(c.Facts().GTIDSet(successor))
	own = own.Subtract(own.ForUUID(topology.Brought(c.Servers, c.Graph, i)...))
	if !primaryStopped {
		own = own.Subtract(own.ForUUID(c.Servers[c.Primary].UUID))
	}
	return own
}

// onlyThere describes the transactions that a server has and the primary lacks, whatever their origin; "" for none.
func onlyThere(s, primary topology.Server) string {
	if s.Flavor == topology.MySQL {
		own := s.BinlogState.Set().Subtract(primary.BinlogState.Set())
		return own.Subtract(own.ForUUID(primary.UUID)).String()
	}
	if errant := errantGTIDs(s, primary); errant != "" {
		return "up to " + errant + " in each domain"
	}
	return ""
}

// writtenTo names a transaction that a server wrote itself, and that is neither on the primary nor in before; "" for none.
func writtenTo(t, primary topology.Server, before gtid.State) string {
	for id := range t.BinlogState.All() {
		if uint64(id.Server) == t.ServerID && !primary.BinlogState.Contains(id) && !before.Contains(id) {
			return id.String()
		}
	}
	return t.BinlogState.Set().ForUUID(t.UUID).Subtract(primary.BinlogState.Set()).Subtract(before.Set()).String()
}

// ownLostSet is evidence.OwnLost for MySQL.
func ownLostSet(s, primary topology.Server) gtid.Set {
	return s.OwnSet(primary.BinlogState.Set()).Subtract(s.BinlogState.Set())
}

// stillLogged reports whether the binary log of a server contains all of an earlier state.
func stillLogged(s topology.Server, earlier gtid.State) bool {
	for id := range earlier.All() {
		if !s.BinlogState.Contains(id) {
			return false
		}
	}
	return true
}
