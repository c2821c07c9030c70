package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// Diagnosis explains one problem to an operator, in three parts. The texts can change between versions.
type Diagnosis struct {
	// Code is that of a fault, blocker or refusal; docs/reference/codes.md lists them.
	Code string `json:"code"`
	// Server is "" for the whole cluster.
	Server   string `json:"server"`
	Happened string `json:"happened"`
	// Means can be "". Only one diagnosis of a view adds the consequence for the whole cluster.
	Means  string `json:"means"`
	Action string `json:"action"`
	// Command completes Action, if one lockstepctl command is the remedy.
	Command string `json:"command,omitempty"`

	// passes is set if the monitor is already ending the problem.
	passes bool
	// outlook is what the problem does to a failover; "" if it is not to blame.
	outlook string
}

// String gives the three parts in one line.
func (d Diagnosis) String() string {
	return sentences(d.Happened, d.Means, d.Action, d.Command)
}

// DiagnosesOf computes View.Diagnoses.
func DiagnosesOf(v View) []Diagnosis { return diagnoser{&v}.diagnose() }

// diagnoser finds the root causes of what is wrong in a view, and words them. It only reads the view, and has no state.
type diagnoser struct{ *View }

func (v diagnoser) diagnose() []Diagnosis {
	if v.switchingOver() {
		return []Diagnosis{v.diagnoseSwitchover()}
	}
	if v.critical() {
		first, explained := v.diagnoseOutage()
		return v.withPause(append([]Diagnosis{first}, v.diagnoseFaults(explained)...))
	}
	out := v.obstaclesFirst(append(v.diagnoseServers(), v.diagnoseFaults(nil)...))
	if !slices.ContainsFunc(out, func(d Diagnosis) bool { return !report.Is(d.Code, report.OfMonitors) }) {
		out = append(v.diagnoseSymptoms(), out...)
	}
	v.warnOfLastAcknowledger(out)
	if v.Standby != nil { // it is not meant to be ready for a failover
		return v.withConsequence(v.withPause(out))
	}
	for _, b := range v.Readiness.Blockers {
		if !v.followsFromServer(b) && !slices.ContainsFunc(v.Faults, func(f FaultView) bool { return f.restatedBy(b) }) {
			out = append(out, v.diagnoseBlocker(b))
		}
	}
	return v.withConsequence(v.noticesLast(v.withPause(out)))
}

// noticesLast keeps a certificate that has yet to be renewed from hiding a present problem for two weeks.
func (v diagnoser) noticesLast(all []Diagnosis) []Diagnosis {
	var problems, notices []Diagnosis
	for _, d := range all {
		blocks := slices.ContainsFunc(v.Readiness.Blockers, FaultView{Code: d.Code, Server: d.Server}.restatedBy)
		if report.Is(d.Code, report.Notice) && !blocks {
			notices = append(notices, d)
		} else {
			problems = append(problems, d)
		}
	}
	return append(problems, notices...)
}

// obstaclesFirst moves what keeps clients from the primary to the front, because status shows only the first diagnosis.
func (v diagnoser) obstaclesFirst(all []Diagnosis) []Diagnosis {
	var obstacles, others []Diagnosis
	for _, d := range all {
		if v.Primary != nil && (FaultView{Code: d.Code, Server: d.Server}).obstructs(v.Primary.Name) {
			obstacles = append(obstacles, d)
		} else {
			others = append(others, d)
		}
	}
	return append(obstacles, others...)
}

func (f FaultView) restatedBy(b readiness.Blocker) bool {
	return report.Restates(report.Subject{Code: b.Code, Server: b.Server}, report.Subject{Code: f.Code, Server: f.Server})
}

// withPause adds the pause, unless a diagnosis mentions it.
func (v diagnoser) withPause(all []Diagnosis) []Diagnosis {
	mentions := func(d Diagnosis) bool {
		listsGates := v.Operations.Failed && report.IsGate(d.Code)
		// A diagnosis that only leads to the command lacks the reason and the time limit.
		return listsGates || d.Code == readiness.CodePaused && d.Server == "" || d.Command == resumeCommand && v.Operations.Pause == nil
	}
	if v.Operations.Paused == "" && v.Operations.Pause == nil || slices.ContainsFunc(all, mentions) {
		return all
	}
	d := Diagnosis{Code: readiness.CodePaused, Happened: v.sentence(v.pauseText()), Means: "Lockstep makes no server writable meanwhile."}
	v.command(&d, report.Lookup(d.Code).Purpose, resumeCommand)
	return append(all, d)
}

const resumeCommand = "lockstepctl resume"

func (v diagnoser) pauseText() string { return report.PausedText + v.Operations.Pause.Suffix() }

// The codes of faults that a monitor reports, and that decide a diagnosis.
const (
	CodeDenied        = "access_denied"
	CodeTooFewServers = "too_few_servers"
)

// SameAs begins a remedy that refers to the remedy of another server.
const SameAs = "the same as for "

const (
	codeDown              = "down"
	codeNoQuorum          = "no_quorum"
	codeLongStatement     = "long_statement"
	codeRebuildUnfinished = "rebuild_unfinished"
	codePrimaryMaintained = "primary_in_maintenance"
)

// diagnoseFaults leaves out repetitions, consequences, and the faults that the outage's diagnosis has explained.
func (v diagnoser) diagnoseFaults(explained []FaultView) (out []Diagnosis) {
	for _, f := range v.Faults {
		if v.followsFromFault(f) || v.followsFromDenial(f) || slices.Contains(explained, f) {
			continue
		}
		if d := v.diagnoseFault(f); !slices.ContainsFunc(out, d.readsLike) {
			out = append(out, d)
		}
	}
	return out
}

func (v diagnoser) diagnoseFault(f FaultView) Diagnosis {
	blockers := v.blockersWhere(func(b readiness.Blocker) bool { return f.restatedBy(b) || v.leadsTo(v.server(f.Server), b) })
	d := Diagnosis{Code: f.Code, Server: f.Server, Happened: v.sentence(f.Text), Means: report.Lookup(f.Code).Means,
		outlook: v.failoverOutlook(blockers...)}
	v.remedy(&d, f)
	if s := v.server(f.Server); s != nil && f.Code == codeErrant {
		d.Happened = sentences(d.Happened, v.describeReaders(s))
	}
	if v.facts.LacksRebuildMethod && report.Is(f.Code, report.NeedsRebuild) {
		d.Means = sentences(d.Means, "A rebuild asks for an administrator's login, or takes it as -u USER -p.")
	}
	return d
}

// readsLike reports whether showing both diagnoses would print the same twice, as for a fault of the cluster that each server shows.
func (d Diagnosis) readsLike(other Diagnosis) bool {
	other.Server = d.Server
	return d == other
}

// followsFromFault reports whether a fault is only a consequence of another one, or of the outage.
func (v diagnoser) followsFromFault(f FaultView) bool {
	if s := v.server(f.Server); s != nil && f.Code == topology.CodeNotReplicating {
		cannotReceive := slices.ContainsFunc(s.Replication, func(r ReplicationView) bool { return r.IOError != "" })
		cannotApply := slices.ContainsFunc(s.Replication, func(r ReplicationView) bool { return r.SQLError != "" })
		switch {
		case v.hasFault(f.Server, snapshot.CodeNotJoined): // starting the threads would not help, but their errors are worth showing
			return !cannotReceive && !cannotApply
		case cannotReceive && NeedsRebuild(v.View, f.Server): // wrong data explains only an error of the applier
			return false
		}
	}
	return v.hasFault(f.Server, report.Lookup(f.Code).Causes...) || (v.critical() && report.Is(f.Code, report.FollowsOutage))
}

// remedy gives a diagnosis the remedy of a fault.
func (v diagnoser) remedy(d *Diagnosis, f FaultView) {
	if row := report.Lookup(f.Code); row.IsCommand(f.Remedy, f.Server) {
		v.command(d, row.Purpose, f.Remedy)
		return
	}
	d.Action = v.action(f.Code, cmp.Or(f.Remedy, v.adviseOnConnection(f)))
}

func (v diagnoser) diagnoseBlocker(b readiness.Blocker) Diagnosis {
	d := Diagnosis{Code: b.Code, Server: b.Server, Happened: v.sentence(b.Text), outlook: v.failoverOutlook(b)}
	if report.IsGate(b.Code) { // any other row describes the fault with that code
		d.Means = report.Lookup(b.Code).Means
	}
	v.remedy(&d, FaultView(b))
	return d
}

// command makes a lockstepctl command the remedy.
func (v diagnoser) command(d *Diagnosis, purpose, command string) {
	d.Action, d.Command = v.capital(purpose)+v.where()+":", command
}

// action adds no full stop, because many remedies end with a command.
func (v diagnoser) action(code, remedy string) string {
	return v.capital(cmp.Or(remedy, "look up "+code+" in docs/reference/codes.md"))
}

func (v diagnoser) sentence(text string) string {
	return v.capital(strings.TrimRight(text, ". ")) + "."
}

// capital capitalizes a text that begins with an ordinary word, and not with the name of a server, setting or program.
func (v diagnoser) capital(text string) string {
	word, _, _ := strings.Cut(text, " ")
	word = strings.TrimRight(word, ",;:.")
	ordinary := word != "" && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") == "" && !strings.HasPrefix(word, "lockstep")
	if !ordinary || v.server(word) != nil {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// sentences joins the texts that are not empty.
func sentences(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), " ")
}
