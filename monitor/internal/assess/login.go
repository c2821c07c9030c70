package assess

import (
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// tlsBlockers names the replicas that have never connected with the configured TLS options.
func tlsBlockers(in *Input) []readiness.Blocker {
	s := &in.Sight
	if !in.primary().SemiSync.Waits() {
		return nil
	}
	untried := attach.UntriedTLS(s.Servers, s.Graph, s.Primary, s.Policy.ReplicationTLS, s.Policy.ReplicationTLSOptions)
	if len(untried) == 0 {
		return nil
	}
	return []readiness.Blocker{{Code: codeReplicationTLS,
		Text: "the replication_tls keys are untried on " + strings.Join(untried, ", ") +
			": a former primary gets them when it rejoins, and cannot acknowledge commits if they do not work",
		Remedy: "apply them with lockstepctl prepare; if that fails, correct or remove the keys, and reload the monitors"}}
}
