package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	problems "github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor"
)

// foldDiagnoses returns the problems of a view as an operator reads them.
func foldDiagnoses(v monitor.View) []problems.Paragraph {
	var all []problems.Diagnosis
	for _, d := range v.Diagnoses {
		all = append(all,
			problems.Diagnosis{Code: d.Code, Server: d.Server, Happened: d.Happened, Means: d.Means, Action: d.Action, Command: d.Command})
	}
	if v.Primary == nil {
		return problems.Fold(all, "")
	}
	return problems.Fold(all, v.Primary.Name)
}

// addressed gives the commands of a view's diagnoses the flags that they need to reach the same daemon and cluster.
func (a *app) addressed(v monitor.View, nameCluster bool) monitor.View {
	v.Diagnoses = slices.Clone(v.Diagnoses)
	for i := range v.Diagnoses {
		d := &v.Diagnoses[i]
		d.Command = a.addressCommand(d.Command, v, nameCluster)
	}
	return v
}

// addressedParagraphs does so for every command that explain sets apart.
func (a *app) addressedParagraphs(v monitor.View) []problems.Paragraph {
	paragraphs := foldDiagnoses(v)
	for _, p := range paragraphs {
		for _, step := range p.Steps {
			for i, command := range step.Commands {
				step.Commands[i] = a.addressCommand(command, v, a.cluster != "")
			}
		}
	}
	return paragraphs
}

// addressCommand leaves SQL as it is, and the commands that need no daemon.
func (a *app) addressCommand(command string, v monitor.View, nameCluster bool) string {
	if !strings.HasPrefix(command, "lockstepctl ") || strings.Contains(command, " --config FILE") || strings.HasSuffix(command, " --help") {
		return command
	}
	flags := [][2]string{{"server", a.server}, {"token-file", a.access.TokenFile},
		{"ca", a.access.CA}, {"cert", a.access.Cert}, {"key", a.access.Key}}
	if strings.Contains(a.server, "@") { // the URL may contain a password
		flags[0][1] = "URL"
	}
	if !v.Monitor.Primary { // the command is for another daemon
		flags = nil
	}
	flags = append(flags, [2]string{"config", a.config})
	if nameCluster {
		flags = append(flags, [2]string{"cluster", v.Cluster})
	}
	for _, flag := range flags {
		if flag[1] != "" {
			command += " --" + flag[0] + " " + human.ShellWord(flag[1])
		}
	}
	return command
}

// withoutDaemon says what it means that no daemon answers, and what to do.
func withoutDaemon(err error) error {
	if !errors.Is(err, apiclient.ErrUnreached) {
		return err
	}
	return fmt.Errorf("%w. Unless another daemon runs, a failed primary is not replaced. "+
		"To see the servers without a daemon: lockstepctl explain --direct --config FILE", err)
}

// writeDiagnoses is the text of explain for a cluster with problems.
func writeDiagnoses(p *page, e explanation, paragraphs []problems.Paragraph) {
	switch {
	case e.Outage != nil && e.Outage.Unconfirmed && e.hasPrimary:
		p.line("%s: this monitor holds all requests for the primary of cluster %s.", p.paint(red, "Outage"), clean(e.Cluster))
	case e.Outage != nil && e.Outage.Unconfirmed:
		p.line("%s: this monitor sees no primary of cluster %s.", p.paint(red, "Outage"), clean(e.Cluster))
	case e.Outage != nil:
		p.line("%s: cluster %s takes no writes.", p.paint(red, "Outage"), clean(e.Cluster))
	case e.Standby != nil:
		p.prose(standbyVerdict(e.Standby))
	default:
		p.prose(verdictLine(e.Readiness))
	}
	for _, problem := range paragraphs {
		p.line("")
		writeParagraph(p, problem)
	}
	p.line("")
	for _, text := range e.progress {
		p.prose(text)
	}
	if e.Outage == nil {
		writePower(p, e.Readiness)
		e.Notes = slices.DeleteFunc(slices.Clone(e.Notes), func(note string) bool { return strings.Contains(e.role, note) })
		writeNotes(p, e)
	} else if slices.Contains(e.Notes, directNote) {
		p.prose(sentence("Note: %s", directNote))
	}
	p.prose(e.role + " Add --verbose for details.")
}

func writeParagraph(p *page, problem problems.Paragraph) {
	label := "What happened:"
	for i, text := range problem.Happened {
		if i == len(problem.Happened)-1 {
			text += " [" + strings.Join(problem.Codes, ", ") + "]"
		}
		p.part(label, clean(text))
		label = ""
	}
	if len(problem.Means) > 0 {
		p.part("What it means:", clean(strings.Join(problem.Means, " ")))
	}
	label = "What to do:"
	for _, step := range problem.Steps {
		p.line("%-*s%s", partIndent, label, clean(step.Text)) // not wrapped, because it may contain a statement to copy
		for _, command := range step.Commands {
			p.line("%*s%s", partIndent, "", clean(command))
		}
		label = ""
	}
}

const partIndent = len("What happened: ")

// part writes a labelled text, wrapped beside its label.
func (p *page) part(label, text string) {
	p.wrap(fmt.Sprintf("%-*s%s", partIndent, label, text), partIndent)
}

// distinct drops the faults that repeat an earlier one word for word, as one about the cluster does for each server.
func distinct(faults []monitor.FaultView) (out []monitor.FaultView) {
	for _, f := range faults {
		if !slices.ContainsFunc(out, func(o monitor.FaultView) bool { return o.Text == f.Text && o.Remedy == f.Remedy }) {
			out = append(out, f)
		}
	}
	return out
}
