package prepare

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// Replicates reports whether a server has a channel, and all of its channels run.
func Replicates(s *topology.Server) bool {
	return len(s.Replication) > 0 && !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return !r.Running() })
}

// checkIdleChannels refuses a newcomer with a channel that does not run, unless a rejoin can start that channel without a loss.
// A rejoin discards the relay log. The primary must have been read after the newcomer.
func checkIdleChannels(n *Facts, primary *topology.Server) error {
	for _, r := range n.Replication {
		switch only := r.Received.Without(n.BinlogState).Without(primary.BinlogState); {
		case r.Running():
		case r.RelayLogUnopened: // no statement shows what its files have, or whether there are any
			remedy := n.dialect().ForgetSource(r.Name)
			if n.Writable() {
				remedy += "; SET GLOBAL read_only=1"
			}
			return fmt.Errorf("%s has a replication channel whose relay log it cannot open, as after a clone or a restore of a replica. "+
				"If it is such a copy, run this there and repeat the command: %s. If it has replicated itself, first save its relay log, "+
				"which can have the only copy of a commit (docs/runbooks/relay-log.md#a-relay-log-that-cannot-be-opened)", n.Name, remedy)
		case n.Unapplied(&r) > 0 && !only.IsEmpty():
			return fmt.Errorf("the relay log of %s has %s, which %s lacks, and a rejoin would discard that log; "+
				"see docs/runbooks/relay-log.md#applying-a-relay-log", n.Name, only, primary.Name)
		case !r.UsesGTID:
			return fmt.Errorf("%s has a channel without GTIDs that does not run, and its GTID position may not match its data; "+
				"start or repair that channel (SHOW REPLICA STATUS), and repeat the command", n.Name)
		}
	}
	return nil
}
