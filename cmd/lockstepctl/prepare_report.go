package main

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/onboard/prepare"
)

func showPreparation(p *page, r prepareAnswer) {
	p.line("Cluster %s, primary %s. Changes made: %d. Changes pending: %d.", r.Cluster, r.Primary, len(r.Applied), len(r.Steps))
	showBlocks(p, stepBlocks(r.Steps))
	if len(r.Applied) > 0 || !r.Complete {
		var blocks []block
		for _, d := range r.DropIns {
			blocks = append(blocks, block{[]string{d.Server}, "install this drop-in so that it is read last, for example as zz-lockstep.cnf", d.Text})
		}
		showBlocks(p, blocks)
	}
	showRestarts(p, r.Plan)
	p.line("")
	for _, text := range r.Manual {
		p.line("%s %s", p.paint(red, "To do:"), clean(text))
	}
	for _, text := range r.Notes {
		p.line("Note: %s", clean(text))
	}
	switch {
	case len(r.Steps) > 0:
		p.line("Nothing was changed. Add --apply to make the changes, before you install the drop-ins.")
	case r.Complete:
		p.line("The servers are prepared. Verify with lockstepctl check, and start lockstepd.")
	default:
		p.line("Afterwards, run this command again to finish.")
	}
}

// block is text that applies to some servers.
type block struct {
	servers     []string
	title, body string
}

func stepBlocks(steps []prepare.Step) []block {
	var blocks []block
	for _, s := range steps {
		var body strings.Builder
		for _, action := range s.Actions {
			body.WriteString(action.String() + "\n")
		}
		blocks = append(blocks, block{[]string{s.Server}, s.Purpose, body.String()})
	}
	return blocks
}

// showBlocks prints equal neighbours once.
func showBlocks(p *page, blocks []block) {
	for i, b := range blocks {
		if next := i + 1; next < len(blocks) && blocks[next].title == b.title && blocks[next].body == b.body {
			blocks[next].servers = slices.Concat(b.servers, blocks[next].servers)
			continue
		}
		p.line("\n%s: %s", strings.Join(b.servers, ", "), clean(b.title))
		for line := range strings.Lines(b.body) {
			p.line("    %s", clean(strings.TrimSuffix(line, "\n")))
		}
	}
}

func showRestarts(p *page, plan prepare.Plan) {
	if len(plan.Restarts) > 0 {
		p.line("\nRestart one server at a time, and wait until it replicates again:")
	}
	for i, r := range plan.Restarts {
		p.line("    %d. %s, for %s", i+1, r.Server, strings.Join(r.Settings, " and "))
		if r.Server == plan.Primary {
			p.line("       It is the primary, and failover works without this restart. To avoid an outage, first")
			p.line("       repeat this command, start lockstepd and run lockstepctl call switchover.")
		}
	}
}
