package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

func (v diagnoser) outageView(d Diagnosis) *OutageView {
	o := &OutageView{Text: d.String(), Since: v.outageBegan(), Unconfirmed: v.outageUnconfirmed()}
	switch {
	case d.Command != "":
		o.Remedy = d.Command + v.where()
	case !d.passes:
		o.Remedy = d.Action
	}
	return o
}

func (v diagnoser) outageBegan() time.Time {
	if v.isolated() && !v.facts.Outage.Ongoing { // since the last tick
		return v.TakenAt.Add(v.facts.HeldFrom - v.latest.seenAt)
	}
	if v.Primary != nil && v.outageReported() && !v.facts.Outage.Ongoing { // the report has no time
		return time.Time{}
	}
	if v.Primary == nil && v.facts.Outage.Since.After(v.TakenAt) && v.Reason != reasonExpired { // withdrawn between two ticks
		return v.TakenAt
	}
	return v.facts.Outage.Since
}

// diagnoseOutage names the root cause of an outage, and returns the faults that it has explained.
func (v diagnoser) diagnoseOutage() (Diagnosis, []FaultView) {
	d, explained := v.outageCause()
	effect := "Applications have no primary"
	if v.stop() == isolated {
		effect = "This monitor holds all requests for the primary, including reads"
	} else if v.holdsRequests() {
		effect = "Writes are blocked, and so are reads through the write port"
	} else if v.Primary != nil {
		effect = "Writes are blocked"
	} else if v.outageUnconfirmed() {
		effect = "This monitor offers no primary"
	}
	if began := v.outageBegan(); !began.IsZero() {
		since := began.UTC().Format(time.DateTime + " MST")
		if v.facts.Outage.FromStart {
			since += " or earlier"
		}
		effect += " (since " + since + ")"
	}
	d.Means = sentences(effect+".", d.Means)
	return d, explained
}

func (v diagnoser) outageCause() (d Diagnosis, explained []FaultView) {
	if v.Reason == reasonExpired {
		return Diagnosis{Code: readiness.CodeNotChecked, Happened: "The monitor has not probed the servers for too long.",
			Action: "See whether lockstepd is frozen or its host is overloaded."}, nil
	}
	if v.stop() == isolated {
		return v.diagnoseIsolation()
	}
	if v.outageReported() {
		return v.reportedCause()
	}
	if f, blocking := untrustedLocks(v.View); blocking && v.Operations.Running == nil && (v.Primary == nil || v.Operations.Failed) {
		return Diagnosis{Code: f.Code, Happened: v.sentence(f.Text), Action: v.capital(f.Remedy)}, v.faultsWith(f.Code)
	}
	if closed := v.faultsWith(evidence.CodeAwaitsRecover); len(closed) > 0 {
		return Diagnosis{Code: closed[0].Code, Happened: v.sentence(closed[0].Text), Action: v.capital(closed[0].Remedy)}, closed
	}
	if d, denials := v.lockedOut(); len(denials) > 0 {
		return d, denials
	}
	d = v.primaryTrouble()
	f, faulty := v.blockingFault()
	if faulty {
		d, explained = v.blockedBy(f)
	} else if v.Operations.awaitsAcknowledger() {
		explained = v.whyCommitsWait(&d)
	}
	onReplica := slices.ContainsFunc(explained, func(f FaultView) bool { return f.Code == topology.CodeNotReplicating })
	switch minority := v.faultsWith(CodeTooFewServers); {
	case onReplica && v.awaitsConnection(explained[len(explained)-1].Server): // waiting for the operation would not help
	case v.Operations.Running != nil:
		r := v.Operations.Running
		d.Means, d.Command = v.sentence(r.progress()), ""
		d.Action, d.passes = v.capital(cmp.Or(r.Remedy, "wait until the "+string(r.Kind)+" has ended.")), r.Remedy == ""
		v.addSetback(&d)
	case len(minority) > 0:
		return v.lostMajority(minority[0])
	case onReplica: // a replica's fault blocks the commits, and a failover would not help
	case v.Operations.Failed:
		v.awaitFailover(&d)
	case f.Code == evidence.CodeReadOnlyPrimary && v.facts.Outage.SwitchoverIn > 0:
		d.Means = "A switchover is tried automatically in " + human.Duration(v.facts.Outage.SwitchoverIn) + "."
	case !faulty:
		v.awaitPrimary(&d)
	}
	return d, explained
}

// primaryTrouble says what has happened to the primary, if no fault does.
func (v diagnoser) primaryTrouble() Diagnosis {
	name := v.facts.Outage.Primary
	if v.Primary != nil {
		name = v.Primary.Name
	}
	d := Diagnosis{Code: readiness.CodeNoPrimary, Server: name, Happened: v.sentence(cmp.Or(v.Reason, "there is no primary"))}
	switch p := v.server(name); {
	case v.Operations.awaitsAcknowledger():
		d.Code, d.Happened = topology.CodeCommitsWait, "The new primary "+name+" waits for a replica to connect."
	case p != nil && v.facts.Outage.PrimaryAlive:
		d.Happened = "This monitor cannot reach the primary " + name + ", but its replicas can."
	case p != nil && p.unresolved() && v.Operations.Failed:
		d.Code, d.Happened = "primary_down", "The primary "+name+" has failed: its replicas have lost it too."
	case p != nil && p.silent():
		d.Code, d.Happened = "primary_down", "The primary "+p.silence()+"."
	case v.Primary != nil:
		d.Happened = "The primary " + name + " has failed."
	}
	return d
}

// blockingFault returns the fault that keeps the primary from taking writes.
func (v diagnoser) blockingFault() (FaultView, bool) {
	for _, f := range v.Faults {
		if f.Code == evidence.CodeReadOnlyPrimary || (v.Primary != nil && f.blocksWritesOn(v.Primary.Name)) {
			return f, true
		}
	}
	denial := v.denialByPrimary()
	return denial, denial.Code != ""
}

// blockedBy describes a blocking fault. It returns that fault, and the fault of a replica that causes it.
func (v diagnoser) blockedBy(f FaultView) (Diagnosis, []FaultView) {
	d := Diagnosis{Code: f.Code, Server: f.Server, Happened: v.sentence(f.Text), Means: report.Lookup(f.Code).Means}
	v.remedy(&d, f)
	explained := []FaultView{f}
	if f.Code == topology.CodeCommitsWait {
		explained = append(explained, v.whyCommitsWait(&d)...)
	}
	return d, explained
}

func (r *RunningView) progress() string {
	text := fmt.Sprintf("a %s to %s is in progress", r.Kind, r.To)
	if r.Step != "" {
		text += ", at the step " + r.Step
	}
	if r.Detail != "" && r.Remedy == "" {
		text += " (" + r.Detail + ")"
	}
	return text
}

// awaitFailover says why a failed primary has not been replaced. A refusal comes before a closed gate,
// because opening the gate would not end the outage then.
func (v diagnoser) awaitFailover(d *Diagnosis) {
	o := v.Operations
	if v.facts.Outage.PrimaryAlive {
		d.Means, d.Action = "Lockstep does not replace a primary that is alive.", "Repair the network between this monitor and the primary."
		return
	}
	var gates []readiness.Blocker
	var texts []string
	for _, b := range v.Readiness.Blockers {
		if b.Server == "" && b.Code == cmp.Or(v.facts.Refusal, readiness.CodeNoPrimary) {
			d.Code, d.Means, d.Action = b.Code, v.sentence("a failover is refused: "+b.Text), v.action(b.Code, b.Remedy)+v.where()
			return
		}
		if report.IsGate(b.Code) {
			gates, texts = append(gates, b), append(texts, b.Text)
		}
	}
	if len(gates) == 0 && v.uninformed() {
		v.askPrimaryMonitor(d)
		return
	}
	if len(gates) == 0 {
		d.Means = v.sentence("a failover is pending: " + cmp.Or(o.Pending, "the monitor is checking the replicas"))
		if i := slices.IndexFunc(v.Servers, func(s ServerView) bool { return s.facts.Unconfirmed }); i >= 0 {
			d.Action = "Start the primary again, or decide whether to keep the writes of " + v.Servers[i].Name + " and name the successor."
		} else if d.Action == "" {
			d.Action, d.passes = "Wait. If no failover starts, see docs/runbooks/no-failover.md", true
		}
		v.addSetback(d)
		return
	}
	d.Code, d.Means = gates[0].Code, v.sentence("no failover starts, because "+human.List(texts, "and"))
	switch {
	case v.outdated() != "":
		d.Action = v.capital(UnlessRestored(v.View, "lockstepctl failover")) + v.where()
	case len(gates) == 1 && report.Lookup(d.Code).Command != "":
		v.command(d, "let the failover start", gates[0].Remedy)
	case v.facts.Outage.TooEarly:
		v.command(d, "in a moment, when the failure is confirmed, start the failover yourself", "lockstepctl failover")
	default:
		v.command(d, "start the failover yourself", "lockstepctl failover") // an operator's failover passes every gate
	}
}

// awaitPrimary covers a cluster without a primary in which no primary is known to have failed.
func (v diagnoser) awaitPrimary(d *Diagnosis) {
	for _, b := range v.Readiness.Blockers {
		if b.Code == codePrimaryMaintained {
			d.Code, d.Server, d.Happened = b.Code, b.Server, v.sentence(b.Text)
			v.command(d, report.Lookup(b.Code).Purpose, b.Remedy)
			return
		}
	}
	for _, s := range v.Servers {
		source := v.server(s.Source)
		if v.Operations.Next == "" && s.Evidence == topology.Answered.String() && source != nil && source.silent() {
			d.Happened = source.silence() + ", and " + s.Name + " replicates from it."
			d.Means = s.Source + " may have confirmed commits that no other server has."
			d.Action = source.howToReach() + " Make no other server writable."
			return
		}
	}
	switch source, obstacle := v.sourceOfPrimary(), Obstacle(v.View, v.facts.Outage.Primary); {
	case v.Drain != nil:
		d.Means, d.Action = "A switchover from "+v.Drain.Server+" has not ended.", "Run lockstepctl explain"+v.where()
	case v.Tick == 0:
		d.Action, d.passes = "Wait.", true
	case v.Monitor.Role == election.Settling:
		d.Means, d.Action, d.passes = "The monitor has just won the majority, and is settling.", "Wait.", true
	case v.where() != "":
		d.Action = "Run lockstepctl explain" + v.where()
	case v.Holder == HolderNone && v.Operations.Next != "": // the servers are well
		d.Code, d.Happened = readiness.CodeNoHolder, v.sentence(noHolderText(v.View))
		d.Action = v.capital(noHolderRemedy(v.View))
	case v.Holder == HolderNone:
		d.Means = v.sentence(noHolderText(v.View))
		d.Action = v.capital(noHolderRemedy(v.View)) + "; see docs/runbooks/majority-lost.md"
	case obstacle.Code != "":
		v.remedy(d, obstacle)
	case source != "":
		d.Action = "To keep " + v.facts.Outage.Primary + " as the primary, let it apply all that " + source + " has sent. " +
			"Then run STOP REPLICA; RESET REPLICA ALL there, for that channel only."
	default:
		d.Action = "See docs/runbooks/no-failover.md#primary-lost"
	}
}

// sourceOfPrimary names the member from which an operator has made the last primary replicate; "" for none.
func (v diagnoser) sourceOfPrimary() string {
	if p := v.server(v.facts.Outage.Primary); p != nil && !p.silent() && v.server(p.Source) != nil {
		return p.Source
	}
	return ""
}

// reportedCause is the primary monitor's diagnosis of the outage, and the faults that it explains.
func (v diagnoser) reportedCause() (d Diagnosis, explained []FaultView) {
	o := v.reported.Outage
	d = Diagnosis{Code: o.Code, Server: o.Server, Happened: o.Text, Means: o.Means, Action: o.Remedy, Command: o.Command, passes: o.Passes}
	switch {
	case o.Command != "":
		v.command(&d, strings.TrimSuffix(o.Remedy, ":"), o.Command)
	case o.Code == topology.CodeCannotOperate: // its remedy is SQL
	case !o.Passes && (o.Failed || len(report.Lookup(o.Code).Offers) > 0):
		d.Action += v.referToHolder("if you need lockstepctl, run it on")
	}
	for _, f := range v.Faults {
		covers := func(p report.Problem) bool { return p.Explained && p.Code == f.Code && p.Server == f.Server }
		if slices.ContainsFunc(v.reported.Faults, covers) {
			explained = append(explained, f)
		}
	}
	return d, explained
}

// askPrimaryMonitor completes the diagnosis of an uninformed view.
func (v diagnoser) askPrimaryMonitor(d *Diagnosis) {
	d.Means = v.sentence(cmp.Or(v.Report.Reason, "the primary monitor has not reported an outage"))
	d.Action, d.Command = "Run lockstepctl explain"+cmp.Or(v.where(), " on the primary monitor"), ""
}

func (v diagnoser) diagnoseSwitchover() Diagnosis {
	d := Diagnosis{Code: readiness.CodeNoPrimary, Server: v.gap.from, Happened: "A switchover from " + v.gap.from + " is in progress.",
		Means: "Writes pause until the next primary is published.", Action: "Wait.", passes: true}
	if r := v.Operations.Running; r != nil && v.reported == nil { // a reported step is out of date
		d.Happened = v.sentence(r.progress())
	}
	return d
}
