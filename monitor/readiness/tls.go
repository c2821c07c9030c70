package readiness

import (
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/channeltls"
	"github.com/lockstep-ha/lockstep/topology"
)

// tlsBlockers names the replicas that a failover would give TLS options with which they have never connected.
// The monitor cannot try those options, because the files are on the servers' hosts.
func tlsBlockers(in *Input) []Blocker {
	s := &in.Sight
	if !in.primary().SemiSync.Waits() {
		return nil
	}
	var untried []string
	for _, i := range s.Graph.Replicas(s.Primary, false) {
		sv, link := &s.Servers[i], topology.LinkTo(s.Servers, s.Graph, s.Primary, i)
		lacks := channeltls.Compare(link, s.Policy.ReplicationTLS, s.Policy.ReplicationTLSOptions[sv.Name])
		if sv.Up() && !sv.Maintenance && len(lacks) > 0 {
			untried = append(untried, sv.Name)
		}
	}
	if len(untried) == 0 {
		return nil
	}
	return []Blocker{{Code: codeReplicationTLS,
		Text: "the replication_tls keys are untried on " + strings.Join(untried, ", ") +
			": a failover or switchover applies them, and commits wait if they do not work",
		Remedy: "apply them with lockstepctl prepare; if that fails, correct or remove the keys, and reload the monitors"}}
}
