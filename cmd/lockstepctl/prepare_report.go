package main

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/onboard/prepare"
)

func showPreparation(p *page, r prepareAnswer) {
	p.line("Cluster %s, primary %s. Changes made: %d. Changes pending: %d. Restarts pending: %d.",
		r.Cluster, r.Primary, len(r.Applied), len(r.Steps), len(r.Restarts))
	showBlocks(p, stepBlocks(r.Steps))
	if len(r.Applied) > 0 || !r.Complete {
		showDropIns(p, r.DropIns)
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
	case len(r.Manual) == 0 && onlyPrimaryRestarts(r.Plan):
		p.line("Only that restart remains. Verify with lockstepctl check, and start lockstepd.")
	default:
		p.line("Afterwards, and before you start lockstepd, run this command again.")
	}
}

// showDropIns leaves out those that a server has loaded already.
func showDropIns(p *page, dropIns []prepare.DropIn) {
	var blocks []block
	for _, d := range dropIns {
		if !d.Loaded {
			blocks = append(blocks, block{[]string{d.Server}, "install this drop-in as zz-lockstep.cnf, if you have not yet", d.Text})
		}
	}
	if len(blocks) == 0 {
		return
	}
	showBlocks(p, blocks)
	p.line("\nIt must be read last. On Debian and Ubuntu put it in /etc/mysql/mariadb.conf.d (MySQL: mysql.conf.d),")
	p.line("on Red Hat in /etc/my.cnf.d. With --drop-ins DIR, this command writes the files to DIR.")
}

func onlyPrimaryRestarts(plan prepare.Plan) bool {
	return len(plan.Restarts) == 1 && plan.Restarts[0].Server == plan.Primary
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
			p.line("       It is the primary, and failover works without this restart. To avoid an outage, leave it")
			p.line("       until lockstepd runs, and first run: lockstepctl wait ready && lockstepctl switchover")
		}
	}
}
