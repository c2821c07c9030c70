package main

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
)

func showPreparation(p *page, r prepareAnswer, in invocation) {
	if len(r.Applied) == 0 { // otherwise it came before the first step
		showImpact(p, r.Impact)
	}
	p.line("Cluster %s, primary %s. Changes made: %d. Changes pending: %d. Restarts pending: %d.",
		r.Cluster, r.Primary, len(r.Applied), len(r.Steps), len(r.Restarts))
	showBlocks(p, stepBlocks(r.Steps))
	showDropIns(p, r.DropIns, in.dropIns)
	showRestarts(p, r.Plan)
	p.line("")
	for _, text := range r.Notes {
		p.line("Note: %s", clean(text))
	}
	for _, text := range r.Manual {
		p.line("%s %s", p.paint(red, "To do:"), clean(text))
	}
	showNext(p, r, in)
}

func showImpact(p *page, impact []string) {
	if len(impact) == 0 {
		return
	}
	p.line("What applications will notice:")
	for _, text := range impact {
		p.wrap("- "+clean(text), 2)
	}
	p.line("")
}

// showDropIns leaves out those that a server has loaded already.
func showDropIns(p *page, dropIns []prepare.DropIn, dir string) {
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
	if dir == "" {
		p.line("on Red Hat in /etc/my.cnf.d. With --drop-ins DIR, this command writes the files to DIR.")
	} else {
		p.line("on Red Hat in /etc/my.cnf.d. The files are %s.", clean(filepath.Join(dir, "lockstep-SERVER.cnf")))
	}
	p.line("my.cnf must end with an !includedir line for that directory, which Oracle's RPMs leave out.")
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
	var blocks []block
	for _, r := range plan.Restarts {
		blocks = append(blocks, block{servers: []string{r.Server}, title: "needs a restart, for " + strings.Join(r.Settings, " and ")})
	}
	showBlocks(p, blocks)
}
