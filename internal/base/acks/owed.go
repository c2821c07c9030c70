package acks

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Owed reports whether enough connected semi-sync replicas have received all that a primary has logged. A commit that
// keeps waiting then lacks nothing but its acknowledgement. Equal GTIDs are not proof enough to confirm that commit.
func Owed(servers []topology.Server, g topology.Graph, primary int) bool {
	p := &servers[primary]
	complete := slices.DeleteFunc(topology.Acknowledgers(servers, g, primary), func(i int) bool {
		received := topology.LinkTo(servers, g, primary, i).Received
		if p.Flavor == topology.MySQL { // a restart empties the retrieved set
			return !received.Set().Union(servers[i].BinlogState.Set()).Contains(OwnLogged(p))
		}
		relation := gtid.ComparePositions(received, p.BinlogPos)
		return relation == gtid.Behind || relation == gtid.Diverged
	})
	return p.SemiSync.PrimaryOn && len(complete) >= p.SemiSync.Acknowledgements()
}

// OwnLogged returns the transactions that a MySQL server has written itself, including those that still wait.
func OwnLogged(s *topology.Server) gtid.Set {
	return s.BinlogState.Set().Union(s.Committing).ForUUID(s.UUID)
}
