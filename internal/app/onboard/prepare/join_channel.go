package prepare

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// Replicates reports whether a server has a channel, and all of its channels run.
func Replicates(s *topology.Server) bool {
	return len(s.Replication) > 0 && !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return !r.Running() })
}

// checkIdleChannels refuses a newcomer with a channel that does not run, unless a rejoin can start that channel without a loss.
// A rejoin discards the relay log. The primary must have been read after the newcomer. direct is the newcomer's channel from
// the primary, or nil. As in a rejoin, the primary is trusted to send again what that channel no longer shows.
func checkIdleChannels(n *Facts, primary *topology.Server, direct *topology.Replication) error {
	for _, r := range n.Replication {
		switch only := evidence.OnlyInRelayLog(n.Server.Server, r, *primary); {
		case r.Running():
		case !r.UsesGTID: // before any advice to reset the channel, which would erase its only coordinates
			return fmt.Errorf("%s has a channel without GTIDs that does not run, and its GTID position may not match its data; "+
				"%sstart or repair that channel (SHOW REPLICA STATUS), and repeat the command", n.Name, n.stopAcknowledging())
		case r.RelayLogUnopened: // no statement shows what its files have, or whether there are any
			return fmt.Errorf("%s has a replication channel whose relay log it cannot open, as after a clone or a restore of a replica. "+
				"If it is such a copy, run this there and repeat the command: %s. If it has replicated itself, first save its relay log, "+
				"which can have the only copy of a commit (docs/runbooks/relay-log.md#a-relay-log-that-cannot-be-opened)",
				n.Name, n.forgetChannel(r.Name))
		case only != "":
			return fmt.Errorf("the relay log of %s has %s, which %s lacks, and a rejoin would discard that log; "+
				"see docs/runbooks/relay-log.md#applying-a-relay-log", n.Name, only, primary.Name)
		case evidence.RelayLogUnknown(&n.Server.Server, &r) && (direct == nil || direct.Name != r.Name):
			return fmt.Errorf("%s has not replicated since it started, so it does not show what its relay log has from %s, which is not "+
				"the primary. If a primary has been lost since it received that log, first copy its files *-relay-bin.* to a safe place, "+
				"because they can have the only copy of a commit. Then run this there and repeat the command: %s",
				n.Name, r.Address(), n.forgetChannel(r.Name))
		}
	}
	return nil
}

// forgetChannel is the SQL that leaves a newcomer as a restore from a backup would.
func (f *Facts) forgetChannel(name string) string {
	if f.Writable() {
		return f.dialect().ForgetSource(name) + "; SET GLOBAL read_only=1"
	}
	return f.dialect().ForgetSource(name)
}

// stopAcknowledging begins the advice to start a newcomer's channel, which must not acknowledge commits before it is a member.
func (f *Facts) stopAcknowledging() string {
	if name := f.semiSync("slave_enabled"); f.Variables[name] == "ON" {
		return "run SET GLOBAL " + name + "=OFF there, "
	}
	return ""
}

// RestartAdvice tells an operator how to restart a newcomer with its drop-in, which has been shown above.
func (n *Newcomer) RestartAdvice() string {
	if len(n.Replication) == 0 {
		return "add the lines above to its my.cnf, restart it and repeat the command"
	}
	return fmt.Sprintf("add the lines above and %s to its my.cnf, restart it and repeat the command. Without %[1]s, "+
		"it could acknowledge commits before it is a member. Remove that option once it has been added", n.term("skip_slave_start"))
}
