package prepare

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/copymethod"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file writes Plan.Impact. Each line appears only while the plan still makes that change.

func (p *planner) announce(format string, args ...any) {
	p.Impact = append(p.Impact, fmt.Sprintf(format, args...))
}

// announceCreation is for a primary that has data. restarts is true if the plan or the operator restarts it first,
// and serving if it already has a replica.
func (p *planner) announceCreation(primary *Facts, restarts, serving bool) {
	switch {
	case restarts:
		text := primary.Name + " restarts once: its connections close, and it is unavailable until it has started."
		if p.options.Restart == nil {
			text += " It then refuses writes until you repeat prepare --apply."
		}
		if primary.Volume.HasMemoryTables {
			text += " Its MEMORY tables lose their rows."
		}
		p.announce("%s", text)
	case !serving && p.primaryLacksDropIn(): // the plan is often read without the program that --apply then gets
		p.announce("%s restarts once if you give a program after --: its connections close, and it is unavailable until it has started. "+
			"Without a program, lockstepctl rolling restarts it later, after a switchover.", primary.Name)
	default:
		p.announceRolling()
	}
	p.announceCopies(primary.Volume)
	p.announceStatements(primary)
	p.announceCommits()
}

// announceChanges is for servers that replicate already.
func (p *planner) announceChanges() {
	if len(p.Steps) == 0 || p.StandbyOf != "" {
		return
	}
	p.announceRolling()
	p.announceStatements(p.primary)
	if !p.unfinished {
		p.announceCommits()
	}
}

func (p *planner) primaryLacksDropIn() bool {
	return slices.ContainsFunc(p.DropIns, func(d DropIn) bool { return d.Server == p.Primary && !d.Loaded })
}

func (p *planner) announceRolling() {
	if p.primaryLacksDropIn() {
		p.announce("%s does not restart now. lockstepctl rolling restarts it later with its drop-in, after a switchover.", p.Primary)
	}
}

func (p *planner) announceCopies(v Volume) {
	if len(p.copies) == 0 {
		return
	}
	var routes, locks []string
	for _, k := range p.copies {
		routes = append(routes, "from "+k.donor.Name+" to "+k.target.Name)
		if k.donor == k.original && !slices.Contains(locks, k.locks(v)) { // no application uses a new replica
			locks = append(locks, k.locks(v))
		}
	}
	method := p.copies[0].method
	p.announce("About %s of data, by the server's statistics, is copied with %s, %s.",
		human.Size(v.Bytes), method.Tool(), strings.Join(routes, ", then "))
	if method == copymethod.Dump && len(p.trials) > 0 {
		p.announce("Before that, a trial can scan whole tables on %s: those with spatial columns, system versioning, "+
			"or generated columns that depend on the time zone.", p.copies[0].original.Name)
	}
	if advice := method.Advice(v.Bytes); advice != "" {
		p.announce("That can take hours; %s.", advice)
	}
	p.Impact = append(p.Impact, locks...)
	for _, k := range p.copies { // the result has it too, but an interrupted run has none, and the next no longer sees the accounts
		if text := k.replaces(); text != "" {
			p.announce("%s.", text)
		}
	}
}

// locks says what the donor's clients wait for during the copy.
func (k seeding) locks(v Volume) string {
	donor, read := k.donor, "the definitions and accounts"
	if v.NotInnoDB > 0 {
		read = "the definitions, the accounts and " + human.Size(v.NotInnoDB) + " of tables that are not InnoDB"
	}
	switch {
	case len(donor.Replication) > 0:
		return "The copy locks nothing on the primary. The replica " + donor.Name + " can lag meanwhile."
	case k.method == copymethod.Dump:
		return "All writes on " + donor.Name + " wait for a lock while " + read + " are read. " +
			"A schema change or TRUNCATE then waits until its table is copied, and so do later queries of that table."
	case k.method == copymethod.Command:
		return "That program decides what is locked on " + donor.Name + ". " +
			"A backup tool blocks schema changes, commits, and writes to tables that are not InnoDB, at least near its end."
	case donor.Version.AtLeast(8, 0, 27):
		return "Reads and writes continue on " + donor.Name + " during the copy. A schema change or TRUNCATE can wait for a lock."
	}
	return "Reads and writes continue on " + donor.Name + ". A schema change or TRUNCATE waits for a lock until the copy ends."
}

// announceStatements names what works today and fails afterwards. primary has today's settings.
func (p *planner) announceStatements(primary *Facts) {
	if primary.LogBin != topology.Yes && primary.Variables["log_bin_trust_function_creators"] != "ON" {
		p.announce("With the binary log on, CREATE TRIGGER, DROP TRIGGER and CREATE FUNCTION need the SUPER privilege (error 1419), " +
			"and a new function must be DETERMINISTIC, NO SQL or READS SQL DATA (error 1418). If migrations create them, first put " +
			"log_bin_trust_function_creators = ON into the my.cnf of every server.")
	}
	if primary.mySQL() && primary.GTIDMode != "ON" && primary.Variables["enforce_gtid_consistency"] != "ON" {
		text := "With GTIDs, a transaction that writes to both InnoDB and other tables can fail (error 1785)"
		if !primary.Version.AtLeast(8, 0, 21) {
			text += ", and CREATE TABLE ... SELECT fails (error 1786)"
		}
		if primary.BinlogFormat == "STATEMENT" {
			text += ", and a transaction cannot create or drop a temporary table (error 3748)"
		}
		p.announce("%s.", text)
	}
	var sealed []string
	for _, s := range p.sealed {
		if s.Writable() && !slices.Contains(p.NewReplicas, s.Name) {
			sealed = append(sealed, s.Name)
		}
	}
	if len(sealed) > 0 {
		p.announce("Writes that go directly to %s fail (error 1290), because replicas become read-only.", human.List(sealed, "or"))
	}
}

// announceCommits names what writes cost afterwards, and when they stop.
func (p *planner) announceCommits() {
	s := p.primary
	switch {
	case s.LogBin != topology.Yes:
		p.announce("Every write also goes to the binary log, which needs disk space on %s.", s.Name)
	case p.rowFormat && s.BinlogFormat == "MIXED", slices.ContainsFunc(p.fullRows(s), s.lacks):
		p.announce("The binary log gets every changed row in full, so large updates take more time and disk space.")
	}
	if now, then := p.flushes(); then > now && !p.options.KeepFlushing {
		p.announce("A commit waits for %d disk flushes instead of %d.", then, now)
	}
	p.announceSemiSync()
	switch {
	case !p.primaryLacksDropIn():
	case p.cfg.Operations.EnforceWritable:
		p.announce("After any later restart, %s is read-only until lockstepd makes it writable, so keep lockstepd running.", s.Name)
	default:
		p.announce("After any later restart, %s is read-only until you make it writable, because enforce_writable is off.", s.Name)
	}
}

func (p *planner) announceSemiSync() {
	if p.pauses {
		p.announce("Commits wait while %s reconnects, because no other replica acknowledges them.", p.partner.Name)
	}
	switch {
	case p.endsSemiSync:
		p.announce("Commits no longer wait for the replica. A failover can lose the last of them, and in a split network both servers " +
			"may confirm writes.")
	case len(p.acknowledgers) == 0 || p.primary.SemiSync.Weakness() == "":
	case p.partner == nil:
		p.announce("A commit waits until a replica has received it. While no replica is reachable, commits hang.")
	case p.alone() == "":
		p.announcePair()
	}
}
