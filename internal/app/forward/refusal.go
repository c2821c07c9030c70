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
func publicDiagnosis(v monitor.View, reason string) monitor.Diagnosis {
	d := monitor.Diagnosis{Happened: strings.ToUpper(reason[:1]) + reason[1:] + ".", Action: seeExplain}
	if o := v.Outage; o != nil && !o.Since.IsZero() {
		d.Means = "Writes have not been possible since " + o.Since.UTC().Format(time.DateTime+" MST") + "."
	}
	if cause := v.Diagnoses[0]; cause.Command != "" && report.IsGate(cause.Code) { // it names no server, account or address
		d.Action, d.Command = "An operator can end this:", cause.Command
	}
	return d
}
