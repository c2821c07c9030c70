package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/check"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	problems "github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// errFaults is returned by check when something has to be mended.
var errFaults = errors.New("there are faults")

// checkCommand makes the command that checks a configuration and the servers in it.
func checkCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "check",
		Short: "Check a configuration and the servers in it",
		Long: "Check a configuration, connect to every server in it and print every fault with its remedy.\n" +
			"It needs no daemon and takes no lock. Exit code 1 when there is a fault, or auto_failover is on and not ready.",
		Example: "  lockstepctl check --config lockstep.toml",
		Args:    argsBetween(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			d, err := a.openConfig()
			if err != nil {
				return err
			}
			if a.cluster != "" {
				c, err := d.find(a.cluster)
				if err != nil {
					return err
				}
				d.file.Clusters = []config.Cluster{c}
			}
			d.thorough = true
			result := checkAnswer{Warnings: []string{}}
			for _, w := range d.file.CheckWarnings() {
				result.Warnings = append(result.Warnings, w.String())
			}
			own, _ := clientfile.Find(clientFiles) // check works without that file
			result.Warnings = append(result.Warnings, check.ClientWarnings(own)...)
			if result.Clusters, err = d.Clusters(cmd.Context()); err != nil {
				return err
			}
			for i, c := range d.file.Clusters {
				v := &result.Clusters[i]
				warnings, notes, err := check.Advise(cmd.Context(), c, *v, a.timeout)
				if err != nil {
					return err
				}
				result.Warnings, v.Notes = append(result.Warnings, warnings...), slices.Concat(v.Notes, notes)
			}
			return a.print(result.answer())
		},
	}
}

// checkAnswer is the JSON form of check.
type checkAnswer struct {
	Faults   int            `json:"faults"`
	Warnings []string       `json:"warnings"`
	Clusters []monitor.View `json:"clusters"`
}

// finding is one entry in the text of check.
type finding struct{ label, text, detail string }

const labelFault = "FAULT"

func (c checkAnswer) answer() answer {
	var all []finding
	for _, w := range c.Warnings {
		all = append(all, finding{label: "warning", text: w})
	}
	for i := range c.Clusters {
		v := &c.Clusters[i]
		v.Readiness = v.Readiness.Without(readiness.CodeNoHolder, readiness.CodeOutage) // check runs before lockstepd does
		all = slices.Concat(all, clusterFindings(*v), readinessFindings(*v))
	}
	for _, f := range all {
		if f.label == labelFault {
			c.Faults++
		}
	}
	ans := answer{data: c, text: func(p *page) {
		for _, f := range all {
			p.line("%-8s %s", f.label, clean(f.text))
			if f.detail != "" {
				p.line("%-8s %s", "", clean(f.detail))
			}
		}
	}}
	if c.Faults > 0 {
		ans.err = fmt.Errorf("%w: %d", errFaults, c.Faults)
	}
	return ans
}

func clusterFindings(v monitor.View) []finding {
	all := []finding{{label: "cluster", text: v.Cluster}}
	for _, s := range v.Servers {
		f := finding{"ok", fmt.Sprintf("%s (%s): %s %s", s.Name, s.Address, s.Evidence, s.Version), s.Detail}
		if s.Evidence != "answered" {
			if f.label = labelFault; named(v.Faults, s.Name) {
				f.label = "failed" // its fault follows
			}
		}
		all = append(all, f)
	}
	if v.Primary != nil {
		all = append(all, finding{label: "primary", text: v.Primary.Name})
	} else {
		all = append(all, finding{label: "note", text: v.Reason})
	}
	for _, f := range distinct(v.Faults) {
		label := labelFault
		if problems.Is(f.Code, problems.OfMonitors) { // check runs before the start or reload that ends them
			label = "warning"
		}
		all = append(all, finding{label, f.Text, arrow(f.Remedy)})
	}
	for _, n := range v.Notes {
		all = append(all, finding{label: "note", text: n})
	}
	return all
}

// readinessFindings ends with the verdict. Blockers are faults only if auto_failover is on.
func readinessFindings(v monitor.View) (all []finding) {
	if v.Standby != nil {
		return []finding{{label: "failover", text: standbyVerdict(v.Standby)}}
	}
	label := "note"
	if v.Operations.AutoFailover {
		label = labelFault
	}
	for _, b := range v.Readiness.Blockers {
		if !slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return restates(b, f) }) {
			all = append(all, finding{label, b.Text + " (" + b.Code + ")", arrow(b.Remedy)})
		}
	}
	for _, advice := range v.Readiness.Advice {
		all = append(all, finding{label: "note", text: advice})
	}
	for _, risk := range v.Readiness.PowerRisks {
		all = append(all, finding{"warning", risk.Text + " (" + risk.Code + ")", arrow(risk.Remedy)})
	}
	// Before lockstepd runs, nobody publishes a primary that works.
	if v.Outage != nil && (v.Primary != nil || v.Operations.Failed || !anyWritable(v)) {
		return append(all, finding{label: "outage", text: v.Outage.Text})
	}
	if v.Readiness.PowerLoss != "" {
		all = append(all, finding{label: "power", text: powerLine(v.Readiness)})
	}
	for _, l := range v.Readiness.Sites {
		all = append(all, finding{label: "site", text: siteLine(l)})
	}
	return append(all, finding{label: "failover", text: verdictLine(v.Readiness)})
}

func arrow(remedy string) string {
	if remedy == "" {
		return ""
	}
	return "-> " + remedy
}

// named reports whether one of the faults is about a server.
func named(faults []monitor.FaultView, server string) bool {
	return slices.ContainsFunc(faults, func(f monitor.FaultView) bool { return f.Server == server })
}
