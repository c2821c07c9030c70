package topology

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Ahead names a server that answers and has applied, logged or received a
// transaction that server i lacks, "" for none. Without local, what a server has
// written itself is left out: such a transaction is errant, not lost. The servers
// are not sampled at one instant: a busy primary can seem to be behind for one
// sample. A server that a person has overruled does not count, nor do FeedDomains
// or the own writes of a Detached server.
func Ahead(servers []Server, i int, local bool) string {
	s := servers[i].withWaitingCommits()
	var feeds *feedsOf // nil until it has to be known
	for j := range servers {
		other := &servers[j]
		if j == i || !other.Up() || other.Overruled {
			continue
		}
		own := local && !other.Detached
		id, more := other.extraTransaction(s, own)
		if more && feeds == nil {
			f := fedFrom(servers, NewGraph(servers), i)
			feeds = &f
		}
		if more && !feeds.isEmpty() {
			id, more = other.without(*feeds).extraTransaction(s, own)
		}
		if more {
			return fmt.Sprintf("%s has transactions that it lacks (%s; it has %q)", other.Name, id, s.CurrentPos)
		}
	}
	return ""
}

// withWaitingCommits counts the commits that wait for an acknowledgement on MySQL as logged: replicas can have them.
// That takes a server which cannot have lost, and then reused, a GTID that it had sent.
func (s *Server) withWaitingCommits() *Server {
	waiting := s.Committing.ForUUID(s.UUID)
	if waiting.IsEmpty() || !s.Durability.KeepsBinlogEnd() {
		return s
	}
	with := *s
	with.BinlogState = gtid.StateOfSet(s.BinlogState.Set().Union(waiting))
	return &with
}

// Overtaken names a server that answers and has every transaction of server i and
// more, "" for none. One that has gone another way, and lacks what server i has, does
// not count.
func Overtaken(servers []Server, i int) string {
	s := &servers[i]
	for j := range servers {
		other := &servers[j]
		if j == i || !other.Up() {
			continue
		}
		if id, more := other.extraTransaction(s, !other.Detached); more && HasAll(servers, j, i) {
			return fmt.Sprintf("%s has all transactions of %s and more (%s)", other.Name, s.Name, id)
		}
	}
	return ""
}

// HasAll reports whether server i has every transaction that server j has logged,
// applied or received.
func HasAll(servers []Server, i, j int) bool {
	_, more := servers[j].extraTransaction(servers[i].withWaitingCommits(), true)
	return !more
}

// extraTransaction names a transaction that a server has logged, applied or received and that
// another lacks. Without local, what the server wrote itself is left out.
func (s *Server) extraTransaction(other *Server, local bool) (string, bool) {
	set := other.BinlogState.Set()
	if !local {
		set = set.Union(s.BinlogState.Set().ForUUID(s.UUID))
	}
	had := func(id gtid.GTID) bool {
		return other.has(id) || (!local && uint64(id.Server) == s.ServerID && !s.handedOver(id, other))
	}
	for _, p := range [...]gtid.Position{s.CurrentPos, s.BinlogPos} {
		if left := p.Except(had, set); !left.IsEmpty() {
			return left.First(), true
		}
	}
	for i := range s.Replication {
		if left := s.Replication[i].Received.Except(had, set); !left.IsEmpty() {
			return left.First(), true
		}
	}
	if !local {
		return s.extraBeforeOwnWrite(other)
	}
	return "", false
}

// handedOver reports whether a MariaDB replica wrote a transaction before it was demoted, and has all that its
// successor has. The successor can have lost that transaction in a crash. A write on a replica never enters gtid_slave_pos.
func (s *Server) handedOver(id gtid.GTID, successor *Server) bool {
	if applied, _ := s.SlavePos.Get(id.Domain); applied != id || len(s.Replication) == 0 {
		return false
	}
	_, more := successor.extraTransaction(s, true)
	return !more
}

// extraBeforeOwnWrite names a transaction from another server that a MariaDB server has
// below its own last write, and the other lacks: the position names the last transaction of a domain
// only. Numbers rise within a domain, so a server whose position is beyond has it, though its binary
// log may never have had it, as after a rebuild.
func (s *Server) extraBeforeOwnWrite(other *Server) (string, bool) {
	for id := range s.BinlogState.All() {
		cur, ok := other.CurrentPos.Get(id.Domain)
		last, _ := s.BinlogState.Last(id.Domain)
		beforeOwnWrite := uint64(last.Server) == s.ServerID && uint64(id.Server) != s.ServerID
		if beforeOwnWrite && ok && cur.Seq < id.Seq && !other.BinlogState.Contains(id) {
			return id.String(), true
		}
	}
	return "", false
}

// has reports whether a server has a transaction, as far as its binary log state
// and its position tell. An equal number by another server is another transaction.
func (s *Server) has(id gtid.GTID) bool {
	if s.BinlogState.Contains(id) {
		return true
	}
	cur, ok := s.CurrentPos.Get(id.Domain)
	if !ok || cur.Seq < id.Seq {
		return false
	}
	last, logged := s.BinlogState.Last(id.Domain)
	if own := uint64(id.Server) == s.ServerID; own && last.Server == id.Server && len(s.Replication) > 0 {
		return false // lost in a crash: in a ring it comes back, is skipped, and still advances the position
	}
	return cur.Server == id.Server || !logged
}
