package forward

import (
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
)

const (
	// maxReason leaves room in an error packet for the longest name of a cluster, and the words around it.
	maxReason  = maxErrorText - 128
	seeExplain = "Run lockstepctl explain"
)

// fitted shortens a diagnosis for an error packet. It leaves out whole parts, because half a remedy could do harm.
func fitted(d monitor.Diagnosis) string {
	if len(d.String()) > maxReason {
		d.Action, d.Command = seeExplain, ""
	}
	if len(d.String()) > maxReason {
		d.Means = ""
	}
	if over := len(d.String()) - maxReason; over > 0 {
		d.Happened = strings.ToValidUTF8(d.Happened[:len(d.Happened)-over-len("...")], "") + "..."
	}
	return d.String()
}

// publicDiagnosis describes an outage to a remote client, which has not authenticated.
func publicDiagnosis(v monitor.View) monitor.Diagnosis {
	reason := publicReason(v)
	d := monitor.Diagnosis{Happened: strings.ToUpper(reason[:1]) + reason[1:] + ".", Action: seeExplain}
	if o := v.Outage; o != nil && !o.Since.IsZero() {
		d.Means = "Writes have not been possible since " + o.Since.UTC().Format(time.DateTime+" MST") + "."
	}
	if cause := v.Diagnoses[0]; cause.Command != "" && report.IsGate(cause.Code) { // it names no server, account or address
		d.Action, d.Command = "An operator can end this:", cause.Command
	}
	return d
}

func publicReason(v monitor.View) string {
	switch {
	case v.Drain != nil && v.Drain.Hold:
		return "a switchover is in progress"
	case v.Tick == 0:
		return "the monitor is starting or stopping"
	case v.Primary != nil: // reported only after this view has expired
		return "the lease on the primary has expired"
	case v.Operations.Running != nil:
		return "a " + string(v.Operations.Running.Kind) + " is in progress"
	case !reachesQuorum(v):
		return "the monitor cannot reach a majority of the servers"
	case v.Operations.Failed:
		return "the primary has failed and has not been replaced"
	}
	return "no monitor publishes a primary"
}
