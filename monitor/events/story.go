package events

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// story is the reason of the event that ends an operation. For a failover or a switchover it is the whole text of a mail.
func (b *batch) story(r operation.Record) string {
	switch r.Kind {
	case operation.Failover:
		r.Reason = withoutMechanism(r.Reason)
		return strings.Join([]string{lossText(r), b.nextFailoverText(r), operationText(r), course(r)}, "\n\n")
	case operation.Switchover:
		return course(r)
	}
	return r.Detail
}

// lossText words the finding that lockstepctl history shows, and never claims more than that finding.
func lossText(r operation.Record) string {
	advice := ""
	if r.TurnedAt != nil && r.From != "" {
		advice = "\nKeep the data of " + r.From + " until you have looked for transactions that only it has (docs/runbooks/errant.md)."
	}
	switch outcome, finding := r.DataLoss(); outcome {
	case operation.Done:
		// The last clause is the proof, which the history has.
		exceptions, _, _ := strings.CutLast(strings.TrimPrefix(finding, evidence.LossNone), "; ")
		if r.Outcome != operation.Done { // a further failover has its own finding
			return "Up to the promotion of " + r.To + ", no confirmed commit was lost" + exceptions + "."
		}
		return "No confirmed commit was lost" + exceptions + "."
	case operation.Warned:
		return "Confirmed commits MAY HAVE BEEN LOST" + strings.TrimPrefix(finding, evidence.LossPossible) + "." + advice
	default:
		return "It is not known whether confirmed commits were lost" + strings.TrimPrefix(finding, evidence.LossUnknown) + "." + advice
	}
}

func (b *batch) nextFailoverText(r operation.Record) string {
	if b.v.Tick == 0 || b.predates(r) {
		return view.NextFailoverUnknown
	}
	return view.ForAlarm(&b.v).NextFailoverText()
}

// predates reports whether the view was taken before an operation ended. A monitor publishes its view first, and then acts.
func (b *batch) predates(r operation.Record) bool {
	running := b.v.Operations.Running
	return running != nil && running.ID == r.ID || r.EndedAt != nil && b.v.TakenAt.Before(*r.EndedAt)
}

// awaitsVerdict holds the end of a failover back for one tick at most, and not at all in a monitor that stops.
func (b *batch) awaitsVerdict(r operation.Record) bool {
	if r.Kind != operation.Failover || r.EndedAt == nil || b.v.Tick == 0 || !b.predates(r) {
		return false
	}
	t := b.v.Monitor.Timing
	return b.now.Sub(*r.EndedAt).Abs() < time.Duration(t.IntervalMS+t.TimeoutMS)*time.Millisecond
}

func operationText(r operation.Record) string {
	return "The ID of the operation is " + r.ID + ". To see its steps:\n    lockstepctl history " + human.ShellWord(r.ID)
}

// withoutMechanism leaves to the history how the primary was fenced, and how a tie between successors was broken.
// The ranking stays if further clauses refer to it.
func withoutMechanism(reason string) string {
	clauses := strings.Split(strings.Replace(reason, ", so its acknowledgements are revoked", "", 1), "; ")
	if strings.HasSuffix(reason, " equally advanced servers") {
		clauses = clauses[:len(clauses)-1]
	}
	return strings.Join(clauses, "; ")
}

// course says what a failover or a switchover has done, and why.
func course(r operation.Record) string {
	parts := []string{r.To + " has replaced " + r.From + " as the primary"}
	if r.Outcome != operation.Done {
		parts[0] = "The " + string(r.Kind) + " from " + r.From + " to " + r.To + " was not completed"
	}
	switch {
	case r.WritesStoppedAt == nil:
	case r.WritesResumedAt != nil:
		parts = append(parts, "Writes stopped for "+human.Duration(r.WritesResumedAt.Sub(*r.WritesStoppedAt)))
	case r.EndedAt != nil:
		parts = append(parts, "Writes had stopped for "+human.Duration(r.EndedAt.Sub(*r.WritesStoppedAt))+", and may still be stopped")
	}
	labelled := func(label string, texts ...string) {
		for _, text := range slices.DeleteFunc(slices.Clone(texts), func(s string) bool { return s == "" }) {
			parts = append(parts, label+": "+strings.TrimRight(text, ". "))
		}
	}
	labelled("Result", r.Detail)
	labelled("Requested by", r.RequestedBy)
	labelled("Reason", r.Reason)
	labelled("Warning", r.Warnings...)
	return strings.Join(parts, ". ") + "."
}

// doneSummary is "" for an operation whose name says enough. The server of failover_done is the successor, which a reader
// could take for the server that has failed.
func doneSummary(r operation.Record) string {
	if r.Kind != operation.Failover || r.From == "" {
		return ""
	}
	return r.From + " has failed, and " + r.To + " is the new primary"
}
