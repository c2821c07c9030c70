package members

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// A witness only votes. To every rule that uses or changes a server, it is a server in maintenance with the promotion rule
// must_not. The role adds that this state is healthy, and that no command ends it.

// IsWitness reports whether a server is a witness. It must be configured as one, and must not have had the cluster's data.
// The two settings that the role implies are not enough: a replica that is down or not yet seeded can have them too.
func IsWitness(s *topology.Server, servers []topology.Server) bool {
	return s.Witness && Unrelated(s, servers)
}

// Unrelated reports whether nothing shows that a server has had the data of any of the others.
func Unrelated(s *topology.Server, servers []topology.Server) bool {
	related := func(other topology.Server) bool { return other.Name != s.Name && sharesHistory(s, &other) }
	return neverReplicated(s) && !slices.ContainsFunc(servers, related)
}

// neverReplicated reports whether a server has no replication channel, and no transactions but its own.
func neverReplicated(s *topology.Server) bool {
	if len(s.Replication) > 0 {
		return false
	}
	if executed := s.BinlogState.Set(); s.Flavor == topology.MySQL {
		return s.OwnSet(executed).Equal(executed)
	}
	for id := range s.BinlogState.All() {
		if uint64(id.Server) != s.ServerID {
			return false
		}
	}
	return s.SlavePos.IsEmpty()
}

// sharesHistory reports whether two servers have transactions in common, as a former primary and its replicas do.
func sharesHistory(a, b *topology.Server) bool {
	for id := range a.BinlogState.All() {
		if _, shared := b.BinlogState.Get(id.Domain, id.Server); shared {
			return true
		}
	}
	return !a.BinlogState.Set().Intersect(b.BinlogState.Set()).IsEmpty()
}
