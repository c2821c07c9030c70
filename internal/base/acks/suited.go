package acks

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// Partial reports whether a server is meant to have less than the primary: it is delayed, or has a wider filter than
// the primary. Nobody sets it up to acknowledge, or advises that. It need not answer, nor follow that primary yet.
func Partial(primary, s *topology.Server) bool {
	return slices.ContainsFunc(s.Replication, func(link topology.Replication) bool {
		unnamed := link.Filtered && len(link.Filters) == 0
		return link.Delay > 0 || unnamed || topology.FilterBeyond(link.Filters, primary.Apply.Filters) != ""
	})
}

// IsReserve reports whether replica i could not pass on what it acknowledges, so that a failover would be refused if
// it alone had the last commit. That is so if it is Partial, and while it has a defect.
func IsReserve(servers []topology.Server, g topology.Graph, primary, i int) bool {
	return topology.CannotRelay(servers, g, primary, i).Code != ""
}

// Fit reports whether server i is a replica in service that commits can rely on, once it has semi-sync on.
func Fit(servers []topology.Server, g topology.Graph, primary, i int) bool {
	s, link := &servers[i], topology.LinkTo(servers, g, primary, i)
	inService := !s.Maintenance && s.Rebuilding == ""
	return inService && link != nil && link.Running() && len(s.Replication) == 1 && !IsReserve(servers, g, primary, i)
}
