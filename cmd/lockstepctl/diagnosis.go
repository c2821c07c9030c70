package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor"
)

// diagnoses are the daemon's, or are computed here for an older daemon.
func diagnoses(v monitor.View) []monitor.Diagnosis {
	if len(v.Diagnoses) > 0 {
		return v.Diagnoses
	}
	return monitor.DiagnosesOf(v)
}

// addressed gives the commands of a view's diagnoses the flags that they need to reach the same daemon and cluster.
func (a *app) addressed(v monitor.View, nameCluster bool) monitor.View {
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
	v.Diagnoses = slices.Clone(diagnoses(v))
	for i := range v.Diagnoses {
		for _, flag := range flags {
			if d := &v.Diagnoses[i]; d.Command != "" && flag[1] != "" {
				d.Command += " --" + flag[0] + " " + human.ShellWord(flag[1])
			}
		}
	}
	return v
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
func writeDiagnoses(p *page, e explanation) {
	switch {
	case e.Outage != nil && e.Outage.Unconfirmed:
		p.line("%s: this monitor sees no primary of cluster %s.", p.paint(red, "Outage"), clean(e.Cluster))
	case e.Outage != nil:
		p.line("%s: cluster %s takes no writes.", p.paint(red, "Outage"), clean(e.Cluster))
	case e.Standby != nil:
		p.prose(standbyVerdict(e.Standby))
	default:
		p.prose(verdictLine(e.Readiness))
	}
	for _, d := range e.Diagnoses {
		p.line("")
		p.part("What happened:", clean(d.Happened)+" ["+clean(d.Code)+"]")
		p.part("What it means:", clean(d.Means))
		p.line("%-*s%s", partIndent, "What to do:", clean(d.Action)) // not wrapped, so that commands in it can be copied
		if d.Command != "" {
			p.line("%*s%s", partIndent, "", clean(d.Command))
		}
	}
	p.line("")
	for _, text := range e.progress {
		p.prose(text)
	}
	if e.Outage == nil {
		writePower(p, e.Readiness)
		writeNotes(p, e)
	} else if slices.Contains(e.Notes, directNote) {
		p.prose(sentence("Note: %s", directNote))
	}
	p.prose(e.role + " Add --verbose for details.")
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
