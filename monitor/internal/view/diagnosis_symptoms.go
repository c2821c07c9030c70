package view

import (
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// diagnoseSymptoms describes the servers that need attention although no cause is known, so that a warning always has a text.
func (v diagnoser) diagnoseSymptoms() (out []Diagnosis) {
	for i := range v.Servers {
		if s := &v.Servers[i]; s.needsAttention(v.isPrimary(s)) {
			out = append(out, v.completeDiagnosis(v.diagnoseSymptom(s), s))
		}
	}
	return out
}

func (v diagnoser) diagnoseSymptom(s *ServerView) (d Diagnosis) {
	switch {
	case s.Evidence == topology.NotAsked.String():
		d = Diagnosis{Code: readiness.CodeNotChecked, Happened: s.Name + " has not been probed."}
	case s.Unfit != "":
		d = Diagnosis{Code: "drained", Happened: v.sentence(s.Name + " gets no readers: " + s.Unfit)}
	case s.interrupted():
		d = Diagnosis{Code: topology.CodeNotReplicating, Happened: "A replication channel of " + s.Name + " is not running."}
	case s.detached() && !v.isPrimary(s):
		d = Diagnosis{Code: topology.CodeNotReplicating, Happened: s.Name + " does not replicate."}
	default:
		d = Diagnosis{Code: "unfit", Happened: "The state of " + s.Name + " is " + strings.Join(s.State, ", ") + "."}
	}
	d.Action = "If this lasts, see docs/runbooks/replication.md"
	if v.Operations.Running != nil || v.Drain != nil {
		d.Action = "Wait for the operation that is in progress."
	}
	return d
}
