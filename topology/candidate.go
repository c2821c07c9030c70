package topology

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Candidate is a server seen as the next primary.
type Candidate struct {
	Server string
	// Rejected says why it cannot be promoted, "" if it can.
	Rejected string
	// Backlog is how many transactions it has received and not applied; it has to
	// apply them before it is promoted.
	Backlog uint64
}

// Ranking says which server is the best next primary.
type Ranking struct {
	// Best is its name, "" for none.
	Best string
	// Reason says why it is the best, or why there is none.
	Reason string
	// Candidates are all servers but the primary, in the order of the servers.
	Candidates []Candidate
}

// RankCandidates compares the servers that could take the place of server
// primary, which may be dead: what is said of it is what was seen last.
//
// Of the servers that can be promoted the one that has received the most is
// the best, since nothing that a replica has may be lost; of those the one that
// has applied the most, since it is ready first. Only among equals do the version, a lock that
// keeps all from writing, free connections, space on its disk, the promotion rule, the sources outside of
// the cluster, which had better be those of the primary, the site of the primary and at last the order of the servers decide.
// Where two have transactions that the other lacks, the domain of the primary decides;
// where it does not, there is no best one. FeedDomains are not compared.
//
// A replica need not be connected to the primary to be a candidate: a dead
// primary has no connected replicas.
func RankCandidates(servers []Server, g Graph, primary int) Ranking {
	return RankAmong(servers, g, primary, func(i int) string { return Ineligible(servers, g, primary, primary, i).Text })
}

// RankAmong is RankCandidates with the caller's reason against each server, "" for none.
func RankAmong(servers []Server, g Graph, primary int, rejected func(i int) string) Ranking {
	r := Ranking{Candidates: make([]Candidate, 0, len(servers))}
	able, progress := make([]int, 0, len(servers)), make([]gtid.Progress, 0, len(servers))
	feeds := fedFrom(servers, g, primary)
	for i := range servers {
		if i == primary {
			continue
		}
		s := &servers[i]
		c := Candidate{Server: s.Name, Rejected: rejected(i)}
		if link := LinkTo(servers, g, primary, i); link != nil {
			c.Backlog = gtid.Backlog(link.Received, s.CurrentPos)
			if c.Rejected == "" {
				able = append(able, i)
				progress = append(progress, gtid.Progress{Received: feeds.outOf(link.Received), Applied: feeds.outOf(s.CurrentPos)})
			}
		}
		r.Candidates = append(r.Candidates, c)
	}
	if len(able) == 0 {
		r.Reason = "no server can replace " + servers[primary].Name
		return r
	}
	most := gtid.MostAdvanced(progress, uint32(servers[primary].DomainID))
	if !most.OK {
		r.Reason = fmt.Sprintf("%s and %s each have transactions that the other lacks: promote one manually", servers[able[most.Best[0]]].Name, servers[able[most.Best[len(most.Best)-1]]].Name)
		return r
	}
	if most.ByPreference {
		r.Reason = fmt.Sprintf("no server has all transactions of all domains (%s has the most of domain %d, the primary's): promote one manually", servers[able[most.Best[0]]].Name, servers[primary].DomainID)
		return r
	}
	backlog := func(k int) uint64 { return gtid.Backlog(progress[k].Received, progress[k].Applied) }
	best := slices.MinFunc(most.Best, func(a, b int) int {
		return cmp.Or(CompareEquals(servers, g, primary, able[a], able[b]), cmp.Compare(a, b))
	})
	r.Best = servers[able[best]].Name
	switch {
	case len(able) == 1:
		r.Reason = r.Best + " is the only suitable candidate"
	case len(most.Best) == 1:
		r.Reason = fmt.Sprintf("%s is the most advanced of %d servers that can be promoted", r.Best, len(able))
	default:
		by := "promotion rule and site"
		if slices.ContainsFunc(most.Best, func(k int) bool { return len(g.External[able[k]]) > 0 }) {
			by = "promotion rule, external channels and site"
		}
		if slices.ContainsFunc(most.Best, func(k int) bool { return servers[able[k]].ShortLog }) {
			by += ", then the reach of its binary log,"
		}
		if slices.ContainsFunc(most.Best, func(k int) bool { return servers[able[k]].LowDisk != "" }) {
			by = "disk space, " + by
		}
		if slices.ContainsFunc(most.Best, func(k int) bool { return servers[able[k]].Full }) {
			by = "free connections, " + by
		}
		if slices.ContainsFunc(most.Best, func(k int) bool { return servers[able[k]].Locked || servers[able[k]].ForgedLock != 0 }) {
			by = "locks, " + by
		}
		if slices.ContainsFunc(most.Best, func(k int) bool { return servers[able[k]].Powerless }) {
			by = "privileges, " + by
		}
		r.Reason = fmt.Sprintf("%s ranks first by %s among %d equally advanced servers", r.Best, by, len(most.Best))
	}
	if servers[able[best]].Locked {
		r.Reason += "; a backup or another session has locked it"
	}
	if id := servers[able[best]].ForgedLock; id != 0 {
		r.Reason += fmt.Sprintf("; connection %d, which is not a monitor, holds its primary lock", id)
	}
	if low := servers[able[best]].LowDisk; low != "" {
		r.Reason += "; " + low
	}
	if n := backlog(best); n > 0 {
		r.Reason += fmt.Sprintf("; it has yet to apply %d transactions", n)
	}
	return r
}

// CompareEquals orders two candidates as if they had the same transactions, the better one first.
func CompareEquals(servers []Server, g Graph, primary, a, b int) int {
	x, y := &servers[a], &servers[b]
	site := servers[primary].Site
	return cmp.Or(
		CompareBool(x.Powerless, y.Powerless),
		CompareBool(olderReplica(servers, g, primary, a) != "", olderReplica(servers, g, primary, b) != ""),
		CompareBool(x.Locked, y.Locked),
		CompareBool(x.ForgedLock != 0, y.ForgedLock != 0),
		CompareBool(x.Full, y.Full),
		CompareBool(x.LowDisk != "", y.LowDisk != ""),
		CompareBool(forgotten(servers, primary, a) != "", forgotten(servers, primary, b) != ""),
		CompareBool(starved(servers, g, a), starved(servers, g, b)),
		-CompareBool(x.Promotion == Prefer, y.Promotion == Prefer),
		CompareBool(otherFeeds(g, a, primary), otherFeeds(g, b, primary)),
		CompareBool(len(g.External[a]) > 0, len(g.External[b]) > 0),
		-CompareBool(x.Site == site, y.Site == site),
		CompareBool(x.ShortLog, y.ShortLog))
}

// CompareBool orders false before true, as cmp.Compare orders numbers.
func CompareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// LinkTo is the connection by which server i replicates from the primary, nil
// for none.
func LinkTo(servers []Server, g Graph, primary, i int) *Replication {
	for _, l := range g.Links {
		if l.Replica == i && l.Source == primary {
			return &servers[i].Replication[l.connection]
		}
	}
	return nil
}

// OwnErrant names a transaction that a replica wrote itself and that its primary
// did not have when it was last seen, "" for none. What others wrote counts only if it is in ForeignErrant:
// the primary may have gone on after that.
func OwnErrant(s, primary Server) string { return ownErrant(&s, &primary) }

func ownErrant(s, primary *Server) string {
	if !primary.EverSeen {
		return ""
	}
	for id := range s.BinlogState.All() {
		if s.isErrant(id, primary) {
			return id.String()
		}
	}
	return s.errantSet(s.BinlogState.Set(), primary).String()
}

// ErrantIn returns the part of a history of a replica that is errant in the sense of OwnErrant.
func ErrantIn(history gtid.State, s, primary *Server) gtid.State {
	if s.Flavor == MySQL {
		return gtid.StateOfSet(s.errantSet(history.Set(), primary).Intersect(history.Set()))
	}
	errant := slices.DeleteFunc(slices.Collect(history.All()), func(id gtid.GTID) bool { return !s.isErrant(id, primary) })
	state, _ := gtid.NewState(errant...) // a part of a state is valid
	return state
}

func (s *Server) isErrant(id gtid.GTID, primary *Server) bool {
	own := uint64(id.Server) == s.ServerID || s.ForeignErrant.Contains(id)
	if !own || primary.BinlogState.Contains(id) || primary.Inherited.Contains(id) {
		return false
	}
	lost := primary.Evidence == Outdated && s.handedOver(id, primary)
	return !lost
}

func (s *Server) errantSet(history gtid.Set, primary *Server) gtid.Set {
	return history.ForUUID(s.UUID).Union(s.ForeignErrant.Set()).Subtract(primary.BinlogState.Set())
}

// skipped names a transaction that a replica has written itself, as the primary knows, and lacks
// though it has gone past it, "" for none. It had lost the end of its binary log, or its data is from
// an older backup, and what bears its own server_id is not replicated to it.
func skipped(s, primary *Server) string {
	if len(s.Replication) == 0 {
		return ""
	}
	return missingOwn(s, primary)
}

// missingOwn is skipped for a server that need not replicate any more.
func missingOwn(s, primary *Server) string {
	if !primary.EverSeen {
		return ""
	}
	for id := range primary.BinlogState.All() {
		own, logged := s.BinlogState.Get(id.Domain, id.Server)
		applied, _ := s.SlavePos.Get(id.Domain)
		if uint64(id.Server) == s.ServerID && logged && own.Seq < id.Seq && applied.Seq >= id.Seq {
			return id.String()
		}
	}
	return s.OwnSet(primary.BinlogState.Set()).Subtract(s.BinlogState.Set()).String()
}

// olderReplica names a server that would have to replicate from server i though
// its version is older.
func olderReplica(servers []Server, g Graph, primary, i int) string {
	v := servers[i].Version
	for _, j := range g.Replicas(primary, false) {
		o := &servers[j]
		if j != i && o.Up() && !o.Version.AtLeast(v.Major, v.Minor, 0) {
			return fmt.Sprintf("it has version %d.%d, from which %s with version %d.%d cannot safely replicate", v.Major, v.Minor, o.Name, o.Version.Major, o.Version.Minor)
		}
	}
	return ""
}
