package advertise

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// preferRecorded weighs the choice made from the topology against the primary recorded in the state table. The record
// matters only to a monitor that has not advertised a primary since it read it. It can be out of date, so it
// wins only where the servers' data agrees with it.
func (m *memory) preferRecorded(s Input, c topology.Choice) topology.Choice {
	i, rival := s.Index(s.Recorded), s.Index(c.Name)
	if m.led || i < 0 || (rival == i && c.Usable) {
		return c
	}
	// The read-only members of a ring all look alike.
	ringPeer := slices.Contains(s.Graph.Ring(i), rival) && s.Servers[rival].ReadOnly == topology.Yes
	advertisedSince := rival >= 0 && c.Name == m.current && m.advertisedAt > s.RecordedAt && !m.superseded
	if advertisedSince && rival != i && !ringPeer {
		return c
	}
	recorded := topology.ChoosePrimary(s.Servers, s.Graph, s.Recorded)
	if recorded.Name != s.Recorded {
		return c
	}
	unconfirmed := rival == i && recorded.Usable // the topology alone doubts it, as when its replicas are stopped
	if rival < 0 || unconfirmed || ringPeer || lacksUnlogged(s, rival, i) {
		if !awaitsUnreachable(s, recorded) && !demoted(s, i, recorded) && lacksOnlyAbandoned(s, i) {
			return unlessSilentConfirms(s, recorded)
		}
		return c
	}
	if recorded.Usable && isFormerPrimary(s, c, i) && !missedPromotion(s, c, i) {
		recorded.Reason = s.Recorded + " is writable and was promoted most recently"
		return recorded
	}
	return c
}

// missedPromotion reports whether a failover has promoted the topology's choice in place of the recorded primary i, and the monitor
// died before it could record that. The probes alone cannot show this: after a move by hand, they look the same even if i has
// confirmed commits that no other server has.
func missedPromotion(s Input, c topology.Choice, i int) bool {
	if !s.ReplacesFailed || s.Successor != c.Name || s.Server(c.Name).Overruled {
		return false
	}
	leftBehind := len(s.Graph.Replicas(i, false)) == 0 && topology.Ahead(s.Servers, i, false) != ""
	return c.Usable && leftBehind && hasConfirmedCommits(s, s.Index(c.Name), i)
}

// demoted reports whether the recorded primary i has become a replica. Dead channels to former primaries do not show that,
// provided that another server still replicates from it: the record alone may be out of date.
func demoted(s Input, i int, recorded topology.Choice) bool {
	neverPrimary := func(source int) bool { return !s.Replaced[s.Servers[source].Name] }
	inService := recorded.Usable && len(s.Graph.Replicas(i, true)) > 0 && !slices.ContainsFunc(s.Graph.Follows(i), neverPrimary)
	return s.Graph.IsReplica(i) && !inService
}

// keepWrites keeps the recorded primary against a former one that lacks its writes. If the recorded primary is writable and
// has a channel to that server, it looks demoted as soon as that server returns writable.
func keepWrites(s Input, c topology.Choice, current string) topology.Choice {
	i, rival := s.Index(s.Recorded), s.Index(c.Name)
	if i < 0 || rival < 0 || c.Name == current || !s.Replaced[c.Name] || c.Name == s.Successor {
		return c
	}
	recorded := &s.Servers[i]
	own := topology.OwnErrant(*recorded, s.Servers[rival])
	if own == "" || !recorded.Writable() || !slices.Contains(s.Graph.Follows(i), rival) {
		return c
	}
	return topology.Choice{Name: s.Recorded, Reason: fmt.Sprintf("the primary %[1]s is set to replicate from the former primary %[2]s, "+
		"which lacks %[3]s: remove that channel from %[1]s", s.Recorded, c.Name, own)}
}

// refuseLeftOver rejects a failed primary that is writable, has no replica, and lacks writes of another former primary. The topology
// ignores the writes of a detached server, but they were found dispensable only beside the recorded primary.
// While that server is read-only, it gives way to the recorded primary: a repair would make it writable, only for it to be rejected.
func (m *memory) refuseLeftOver(s Input, c topology.Choice) topology.Choice {
	i := s.Index(c.Name)
	if m.led || !slices.Contains(s.FailedOver, c.Name) || c.Name == s.Successor || len(s.Graph.Replicas(i, true)) > 0 {
		return c
	}
	for j := range s.Servers {
		if o := &s.Servers[j]; o.Up() && o.Detached && s.Replaced[o.Name] && !o.Overruled && !topology.HasAll(s.Servers, i, j) {
			if !c.Usable {
				return recordedIfEqual(s, c)
			}
			return topology.Choice{Reason: c.Name + " is writable, but has been replaced and lacks transactions of " + o.Name}
		}
	}
	return c
}

// recordedIfEqual replaces a read-only choice by the recorded primary, if that has all its data and the topology could as well choose it.
func recordedIfEqual(s Input, c topology.Choice) topology.Choice {
	i, rival := s.Index(s.Recorded), s.Index(c.Name)
	readOnly := func(j int) bool { return j >= 0 && s.Servers[j].Up() && s.Servers[j].ReadOnly == topology.Yes }
	if !readOnly(i) || !readOnly(rival) || !topology.HasAll(s.Servers, i, rival) || lacksUnlogged(s, i, rival) {
		return c
	}
	servers := slices.Clone(s.Servers)
	for j := range servers {
		if j != i {
			servers[j].Promotion = topology.MustNot
		}
	}
	if recorded := topology.ChoosePrimary(servers, s.Graph, ""); recorded.Name == s.Recorded {
		return recorded
	}
	return c
}

// unlessSilentConfirms returns the recorded primary, unless that has no replica and a silent server has one that acknowledges.
// Its promotion may be on record nowhere else. It then counts as the failed primary, so that a failover fences it.
func unlessSilentConfirms(s Input, recorded topology.Choice) topology.Choice {
	if !recorded.Usable || len(s.Graph.Replicas(s.Index(recorded.Name), true)) > 0 {
		return recorded
	}
	for _, l := range s.Graph.Links {
		source, replica := &s.Servers[l.Source], &s.Servers[l.Replica]
		silent := !source.Up() && source.Evidence != topology.Refused
		receives := replica.Up() && topology.LinkTo(s.Servers, s.Graph, l.Source, l.Replica).IO != "No"
		if silent && receives && evidence.MayAcknowledge(replica) {
			return topology.Choice{Name: source.Name,
				Reason: source.Name + " does not answer and may be the primary: " + replica.Name + " can acknowledge its commits"}
		}
	}
	return recorded
}

// isFormerPrimary reports whether the topology's choice has been replaced by the recorded primary i. A former primary
// that is writable, with replicas that were never repointed, still looks like the primary.
func isFormerPrimary(s Input, c topology.Choice, i int) bool {
	rival := s.Index(c.Name)
	looksLikePrimary := c.Usable || outdatedNow(s, c.Name) || s.Servers[rival].Writable()
	return looksLikePrimary && (!topology.HasAll(s.Servers, rival, i) || justReplaced(s, rival, i))
}

// justReplaced reports whether an unfinished operation has promoted the recorded primary i in place of a rival, which
// cannot have confirmed a commit since. The successor may have neither replicas nor writes yet.
func justReplaced(s Input, rival, i int) bool {
	return s.Predecessor == s.Servers[rival].Name && s.Successor == s.Recorded && hasConfirmedCommits(s, i, rival)
}

// hasConfirmedCommits reports whether server i has every commit that a rival can have confirmed to a client.
func hasConfirmedCommits(s Input, i, rival int) bool {
	if topology.HasAll(s.Servers, i, rival) {
		return true
	}
	allAnswer := !slices.ContainsFunc(s.Servers, func(sv topology.Server) bool { return !sv.Up() && sv.SameAs == "" })
	return allAnswer && s.Servers[rival].SemiSync.Weakness() == "" && topology.Ahead(s.Servers, i, false) == ""
}

// lacksUnlogged reports whether a read-only rival lacks rows of the recorded primary i that the GTIDs do not show.
func lacksUnlogged(s Input, rival, i int) bool {
	return s.Servers[rival].ReadOnly == topology.Yes && s.Servers[i].UnloggedBeyond(&s.Servers[rival]) != ""
}

// keepUnlogged keeps the recorded primary against a former one that lacks its unlogged rows. A former primary that is
// still writable looks like a successor: those rows have no GTIDs, and the recorded primary is read-only because of them.
func keepUnlogged(s Input, c topology.Choice) topology.Choice {
	i, rival := s.Index(s.Recorded), s.Server(c.Name)
	if i < 0 || rival == nil || !s.Replaced[c.Name] || c.Name == s.Successor || s.Graph.IsReplica(i) {
		return c
	}
	rows := s.Servers[i].UnloggedBeyond(rival)
	if rows == "" {
		return c
	}
	if recorded := topology.ChoosePrimary(s.Servers, s.Graph, s.Recorded); recorded.Name == s.Recorded {
		return recorded
	}
	return topology.Choice{Name: s.Recorded, Reason: "the primary " + s.Recorded + " cannot take writes, and " + c.Name + " may lack " + rows}
}

// awaitsUnreachable reports whether an unreachable server may have replaced the recorded primary. If that one
// is writable, the wait ends when no monitor can still follow a lock on the unreachable server.
func awaitsUnreachable(s Input, recorded topology.Choice) bool {
	return slices.ContainsFunc(s.Servers, func(sv topology.Server) bool {
		locksGone := s.Now >= max(sv.LockSentAt, s.Election.Since)+s.Timing.StaleAfter()
		return !sv.Up() && sv.SameAs == "" && (!recorded.Usable || !locksGone)
	})
}

// lacksOnlyAbandoned reports whether the recorded primary i has every transaction except those that failovers
// left behind: the last writes of former primaries, which reached no replica.
func lacksOnlyAbandoned(s Input, i int) bool {
	if topology.Ahead(s.Servers, i, true) == "" {
		return true
	}
	if topology.Ahead(s.Servers, i, false) != "" {
		return false
	}
	primary := &s.Servers[i]
	for j := range s.Servers {
		other := &s.Servers[j]
		if j == i || !other.Up() || other.Overruled || topology.HasAll(s.Servers, i, j) {
			continue
		}
		if len(s.Graph.Replicas(j, false)) > 0 {
			return false // a replica may have acknowledged those writes
		}
		cannotCommit := other.ReadOnly == topology.Yes || other.SemiSync.Waits()
		switch order := succession(primary, other); {
		case order < 0, !cannotCommit:
			return false
		case order == 0 && (!primary.Writable() || topology.HasAll(s.Servers, j, i)):
			return false
		}
	}
	return true
}

// succession tells from MariaDB's GTIDs which of two diverged servers replaced the other: the successor is the
// one that replicated from the other more recently. It is positive for a, negative for b, and zero if that
// cannot be told, as on MySQL.
func succession(a, b *topology.Server) int {
	order := 0
	for _, domain := range a.BinlogState.Domains() {
		fromB, _ := a.BinlogState.Get(domain, uint32(b.ServerID))
		fromA, _ := b.BinlogState.Get(domain, uint32(a.ServerID))
		switch {
		case fromA.Seq > fromB.Seq:
			return -1
		case fromB.Seq > fromA.Seq:
			order = 1
		}
	}
	return order
}
