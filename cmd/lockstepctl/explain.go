package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/election"
	problems "github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// explanation is the JSON form of explain: sentences by subject.
type explanation struct {
	Cluster    string               `json:"cluster"`
	Outage     *monitor.OutageView  `json:"outage,omitempty"`
	Diagnoses  []monitor.Diagnosis  `json:"diagnoses,omitempty"`
	Readiness  readiness.Verdict    `json:"readiness,omitzero"`
	Primary    string               `json:"primary"`
	Monitor    string               `json:"monitor"`
	Operations []string             `json:"operations"`
	Servers    []string             `json:"servers"`
	Faults     []monitor.FaultView  `json:"faults"`
	Notes      []string             `json:"notes"`
	Standby    *monitor.StandbyView `json:"standby,omitempty"`

	// progress is the part of Operations that says what is running.
	progress []string
	// role is the short form of Primary and Monitor.
	role           string
	hasPrimary     bool
	awaitsWritable bool
}

func explainCommand(a *app) *cobra.Command {
	var verbose bool
	cmd := &cobra.Command{
		Use: "explain", Short: "Explain the state of a cluster and whether it can fail over", Args: a.clusterArgument,
		Long: "Say whether a failover would work now, and for each problem what happened, what it means\n" +
			"and what to do. What only follows from a problem is left out, unless you give --verbose.",
		Example: "  lockstepctl explain",
		RunE: a.runE(func(ctx context.Context, _ []string) (answer, error) {
			a.awaitVerdict()
			v, err := a.pick(ctx)
			if err != nil {
				return answer{}, withoutDaemon(err)
			}
			e := explain(v)
			if a.direct {
				e.Notes = append(e.Notes, directNote)
			}
			if !verbose && len(e.Diagnoses)+len(e.Servers)+len(e.progress) == 0 && e.Readiness.Ready && e.hasPrimary {
				return answer{data: e, text: func(p *page) { writeHealthy(p, v, e) }}, nil
			}
			if verbose || len(e.Diagnoses) == 0 {
				return answer{data: e, text: func(p *page) { writeExplanation(p, e) }}, nil
			}
			return answer{data: e, text: func(p *page) { writeDiagnoses(p, e, a.addressedParagraphs(v)) }}, nil
		}),
	}
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "list every blocker, fault and note, and the state of each server")
	return cmd
}

const directNote = "--direct does not show running operations, a pause or a failover block"

func explain(v monitor.View) explanation {
	e := explanation{Cluster: v.Cluster, Readiness: v.Readiness, Primary: explainPrimary(v), Monitor: explainMonitor(v.Monitor), Operations: explainOperations(v),
		Servers: []string{}, Faults: []monitor.FaultView{}, Notes: []string{}, hasPrimary: v.Primary != nil, role: roleAndLimits(v)}
	if v.Primary != nil {
		e.role = "The primary is " + clean(v.Primary.Name) + ". " + e.role
	}
	e.Outage, e.Diagnoses, e.progress, e.awaitsWritable = v.Outage, v.Diagnoses, explainProgress(v.Operations), awaitsWritable(v)
	for _, s := range v.Servers {
		if text := explainServer(s); text != "" {
			e.Servers = append(e.Servers, text)
		}
	}
	e.Standby, e.Faults = v.Standby, append(e.Faults, v.Faults...)
	e.Notes = append(e.Notes, v.Notes...)
	return e
}

func explainPrimary(v monitor.View) string {
	if v.Primary == nil {
		return sentence("Cluster %s has no primary: %s", v.Cluster, or(v.Reason, "the monitor gives no reason"))
	}
	return sentence("The primary of cluster %s is %s (%s): %s", v.Cluster, v.Primary.Name, v.Primary.Address, or(v.Reason, "the monitor gives no reason")) +
		fmt.Sprintf(" The lease expires in %s.", about(v.ValidForMS))
}

// roleAndLimits gives the monitor's role, and says what a secondary cannot know.
func roleAndLimits(v monitor.View) string {
	text := monitorRole(v.Monitor) + "."
	if v.Report != nil && v.Report.Reason != "" {
		text += " " + sentence("Note: %s", v.Report.Reason)
	}
	return text
}

func monitorRole(m monitor.MonitorView) string {
	does := map[election.Role]string{
		election.Primary:   "the primary monitor, which acts",
		election.Settling:  "settling, and does not act yet",
		election.Secondary: "a secondary monitor, which only watches",
	}[m.Role]
	return "Monitor " + or(m.Name, "(no name)") + " is " + does
}

func explainMonitor(m monitor.MonitorView) string {
	text := sentence("%s: %s", monitorRole(m), or(m.Reason, "it gives no reason"))
	if m.Role == election.Settling {
		text += fmt.Sprintf(" It settles in %s.", about(m.SettlesInMS))
	}
	if m.Role != election.Secondary && m.Majority.Mode != election.None {
		text += fmt.Sprintf(" Its lease lasts another %s.", about(m.LeaseLeftMS))
	}
	return text
}

// explainServer says what is not well with a server, "" for nothing.
func explainServer(s monitor.ServerView) string {
	var why []string
	if s.Evidence != topology.Answered.String() {
		text := "last probe: " + or(s.Evidence, "nothing")
		if s.Detail != "" {
			text += " (" + clean(s.Detail) + ")"
		}
		if s.ProbeAgeMS >= 0 {
			text += fmt.Sprintf(", its last answer is %s old", about(s.ProbeAgeMS))
		} else {
			text += ", it has never answered"
		}
		why = append(why, text)
	}
	if slices.Contains(s.StateWithoutExpected(), topology.LabelLagging) {
		why = append(why, "its lag is "+lagText(s))
	}
	if slices.Contains(s.State, topology.LabelMaintenance) {
		why = append(why, "it is in maintenance"+s.Maintenance.Suffix())
	}
	if slices.Contains(s.State, topology.LabelRebuilding) {
		why = append(why, "it is being rebuilt")
	}
	if s.Avoided {
		why = append(why, "errant transactions have changed its rows")
	} else if slices.Contains(s.StateWithoutExpected(), topology.LabelDrained) {
		why = append(why, "it is being drained")
	}
	if up(s) {
		why = append(why, explainReplication(s.Replication)...)
	}
	if len(why) == 0 && up(s) {
		return ""
	}
	if len(why) == 0 {
		why = append(why, "it is not running")
	}
	state := strings.Join(s.State, ", ")
	return sentence("Server %s (%s) needs attention [%s]: %s", s.Name, s.Address, or(state, "unknown"), strings.Join(why, "; "))
}

func explainReplication(list []monitor.ReplicationView) []string {
	var why []string
	for _, r := range list {
		text := fmt.Sprintf("replication from %s has IO %s, SQL %s", r.Source, or(r.IO, "unknown"), or(r.SQL, "unknown"))
		if r.IO == "Yes" && r.SQL == "Yes" {
			continue
		}
		for _, e := range []string{r.IOError, r.SQLError} {
			if e != "" {
				text += ": " + clean(e)
			}
		}
		why = append(why, text)
	}
	return why
}

// writeHealthy is three lines, and the warnings that call for action although they block no failover.
func writeHealthy(p *page, v monitor.View, e explanation) {
	p.prose(verdictLine(e.Readiness))
	p.prose(fmt.Sprintf("The primary is %s (%s). All servers are healthy.", clean(v.Primary.Name), clean(v.Primary.Address)))
	risks := readiness.Verdict{PowerRisks: e.Readiness.PowerRisks}
	for _, site := range e.Readiness.Sites {
		if site.Remedy != "" {
			risks.Sites = append(risks.Sites, site)
		}
	}
	writePower(p, risks)
	for _, note := range e.Notes {
		if note == directNote || strings.HasPrefix(note, problems.SparesLostText) || strings.HasPrefix(note, problems.WritableStartText) {
			p.prose(sentence("Note: %s", note))
		}
	}
	more := "details"
	if n := len(v.Notes) + len(e.Readiness.Advice); n > 0 {
		more = fmt.Sprintf("details and notes (%d)", n)
	}
	p.prose(roleAndLimits(v) + " Add --verbose for " + more + ".")
}

func writeExplanation(p *page, e explanation) {
	if e.awaitsWritable {
		e.Readiness.Blockers = nil
	}
	switch {
	case e.Outage != nil:
		writeOutage(p, e.Outage, e.Readiness.Blockers)
	case e.Standby != nil:
		p.prose(standbyVerdict(e.Standby))
	default:
		writeVerdict(p, e.Readiness)
	}
	p.prose(e.Primary)
	p.prose(e.Monitor)
	for _, o := range e.Operations {
		p.prose(o)
	}
	if e.hasPrimary && len(e.Servers) == 0 && len(e.Faults) == 0 && len(e.Readiness.Blockers) == 0 {
		p.prose("All servers are healthy.")
	}
	for _, s := range e.Servers {
		p.prose(s)
	}
	for _, f := range distinct(e.Faults) {
		if !slices.ContainsFunc(e.Readiness.Blockers, func(b readiness.Blocker) bool { return restates(b, f) }) {
			p.problem(p.paint(red, "Fault"), f.Text, f.Remedy)
		}
	}
	writeNotes(p, e)
}

func writeNotes(p *page, e explanation) {
	for _, n := range e.Notes {
		p.prose(sentence("Note: %s", n))
	}
}

// sentence ends with one full stop.
func sentence(format string, args ...any) string {
	s := strings.TrimSpace(clean(fmt.Sprintf(format, args...)))
	return strings.TrimRight(s, ".;") + "."
}
