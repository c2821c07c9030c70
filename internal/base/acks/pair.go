package acks

import (
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// Partner returns the only server besides the primary that has all the data and can acknowledge commits, if the cluster is such
// a pair. Otherwise it returns -1. A pair can have further servers that only vote. A server that has never answered counts as
// complete, unless it is a witness.
func Partner(servers []topology.Server, primary int) int {
	partner := -1
	for i := 0; i < len(servers) && primary >= 0; i++ {
		switch s := &servers[i]; {
		case i == primary, s.SameAs != "", onlyVotes(&servers[primary], s):
		case partner >= 0:
			return -1
		default:
			partner = i
		}
	}
	return partner
}

func onlyVotes(primary, s *topology.Server) bool {
	return s.Witness || Partial(primary, s) && !evidence.MayAcknowledge(s)
}
