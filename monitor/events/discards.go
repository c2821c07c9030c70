package events

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// discardWait is how long discarded transactions wait for an alarm or an all-clear. It outlasts the cooldown of a healthy cluster.
const discardWait = 3 * time.Minute

// discards are the operations that have removed transactions from a server, until an alarm or an all-clear has told of them.
// Hooks that notify people listen to those two events, and not to the end of each flashback, restart or rebuild.
//
// They wait only while the cluster has a warning and no alarm is open, as in the cooldown after a failover. An all-clear would
// be false then, and an alarm would call an operator to a cluster that has just healed itself.
type discards struct {
	texts, servers []string
	since          time.Time
	// raised is set after an alarm of their own, which needs an all-clear.
	raised bool
	// files has the last noted file of each server, which a continued flashback names again.
	files map[string]string
}

// noteDiscard takes in an operation that has ended.
func (b *batch) noteDiscard(r operation.Record) {
	d := &b.d.discards
	if !hasDiscarded(r) || d.files[r.To] == r.SalvageFile {
		return
	}
	d.files[r.To] = r.SalvageFile
	if len(d.texts) == 0 {
		d.since = b.now
	}
	d.texts = append(d.texts, b.discardText(r))
	if !slices.Contains(d.servers, r.To) {
		d.servers = append(d.servers, r.To)
	}
}

// hasDiscarded includes a flashback that has failed after its own undo, or after that of the attempt which it continues.
func hasDiscarded(r operation.Record) bool {
	undid := func(s operation.StepRecord) bool { return s.Name == evidence.UndoStep && s.Outcome == operation.Done }
	continues := r.Kind == operation.Flashback && r.Salvaged == 0
	return r.SalvageFile != "" && (r.Outcome == operation.Done || continues || slices.ContainsFunc(r.Steps, undid))
}

func (b *batch) discardText(r operation.Record) string {
	what, where := "the transactions", "the host of the monitor that began the flashback, which lockstepctl history names"
	wroteFile := func(o operation.Record) bool { return o.SalvageFile == r.SalvageFile && o.Salvaged > 0 }
	if i := slices.IndexFunc(b.ops, wroteFile); i >= 0 {
		what, where = fmt.Sprintf("the transactions (%d)", b.ops[i].Salvaged), ownHost(b.v.Monitor.Name)
	}
	did := "A " + string(r.Kind) + " has undone "
	if r.Kind == operation.Restart { // it may leave them to a flashback or a rebuild
		did = "Lockstep has restarted " + r.To + " to undo "
	}
	return did + what + " that only " + r.To + " had. The primary does not have them.\n" +
		"They are saved on " + where + ", in this file:\n    " + r.SalvageFile + "\n" +
		"Review them before you apply any (docs/operate/healing.md#saved-transactions).\n" + operationText(r)
}

// ownHost does not rely on the monitor's name, which an operator can choose.
func ownHost(monitor string) string {
	if host, err := os.Hostname(); err == nil {
		return "the host " + host + " (monitor " + monitor + ")"
	}
	return "the host of the monitor " + monitor
}

// tellDiscards adds the discards to an alarm or an all-clear of this view, or else gives them their own.
func (b *batch) tellDiscards() {
	d := &b.d.discards
	if len(d.texts) == 0 && !d.raised {
		return
	}
	const headline = "Transactions were undone. For the state of the cluster, run lockstepctl status."
	notifies := func(e Event) bool { return e.Name == Alarm || e.Name == AllClear }
	summary := "transactions that only " + human.List(d.servers, "and") + " had were undone and saved"
	switch {
	case slices.ContainsFunc(b.out, notifies):
		d.raised = false // that incident has its own all-clear
	case b.v.Tick > 0 && b.allClearHeadline() != "":
		b.notify(AllClear, "Resolved: "+summary, b.allClearHeadline())
		d.raised = false
	case len(d.texts) == 0:
		return
	case b.v.Tick > 0 && b.v.Alarm.Open && !b.v.Alarm.OnlyMonitors: // that incident's all-clear ends this alarm too
		b.notify(Alarm, "Needs attention: "+summary, headline)
		d.raised = false
	case b.v.Tick == 0: // no other monitor would tell of them
		b.notify(Alarm, "Needs attention: "+summary, headline+" This monitor is stopping, so no all-clear follows this alarm.")
	case b.now.Sub(d.since) >= discardWait:
		b.notify(Alarm, "Needs attention: "+summary, headline)
		d.raised = true
	default:
		return
	}
	e := &b.out[slices.IndexFunc(b.out, notifies)]
	e.Reason = strings.Join(append([]string{e.Reason}, d.texts...), "\n\n")
	if d.texts = nil; !d.raised {
		d.servers = nil
	}
}
