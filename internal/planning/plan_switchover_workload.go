package planning

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/topology"
)

// mostNoted bounds the connections that a plan lists.
const mostNoted = 20

// checkWorkload refuses while a backup or a schema change would be ended, or would defeat the switchover.
func (w *switchoverPlanner) checkWorkload() {
	if len(w.doomedBackups()) == 0 {
		w.checkBackups()
	}
	if !w.stopping() {
		w.checkSchemaChanges()
	}
}

// checkBackups refuses for every dump, because the server does not show whether a port or a proxy will cut its connection.
// An automatic switchover averts or ends an outage, so it waits only for a dump that it would kill.
func (w *switchoverPlanner) checkBackups() {
	k, from, work := w.k, w.from.Name, &w.c.Workload
	if w.from.Locked {
		k.doubt("primary_locked", "wait until the dump or backup there has ended, or override: commits may have to wait for it "+
			"if no other replica acknowledges them",
			"a dump or another session has locked %s, which could replicate from %s only after that", from, w.to.Name)
	} else if work.Backup && !work.BackupUncertain {
		k.doubt("backup", "wait until it has ended, or override: a privileged account's backup is then killed, and any other "+
			"leaves privileged accounts free to commit", "a backup is running on %s (BACKUP STAGE), so commits cannot be blocked there",
			from)
	}
	for _, c := range work.Running {
		switch {
		case c.Kind != workload.Dump:
		case slices.ContainsFunc(work.Ended, func(e workload.Client) bool { return e.ID == c.ID }):
			k.doubt("backup", "wait until it has ended, or override", "a dump is running on %s and would be killed: %s", from, c)
		case !w.r.Automatic:
			k.doubt("backup", "wait until it has ended, or override: it fails if it is connected through a port or a proxy, "+
				"or if its account bypasses read_only", "a dump is running on %s: %s", from, c)
		}
	}
}

// doomedBackups are the connections of backups on a primary that is about to stop, which would end them anyway.
func (w *switchoverPlanner) doomedBackups() []workload.Client {
	return slices.DeleteFunc(slices.Clone(w.c.Workload.Running), func(c workload.Client) bool {
		return !w.stopping() || c.Kind != workload.Dump
	})
}

// notCommitting is true for a connection that is idle, sleeps or runs a backup's statement. A KILL of a connection that waits for its
// acknowledgement would complete the commits of its whole group on this server only.
const notCommitting = "(INFO IS NULL OR INFO LIKE 'SELECT %' OR INFO LIKE 'SHOW %' OR INFO LIKE 'BACKUP %' OR INFO LIKE 'FLUSH %'" +
	" OR INFO LIKE 'DO SLEEP%') AND COALESCE(STATE,'') NOT LIKE '%semi-sync%'"

// killBackups ends the doomed backups, so that no step has to be skipped as with force. A backup that may be blocking writes
// goes first. MariaDB's BACKUP STAGE is in the way only later, and its holder is a guess, so it goes when writes have stopped.
func (w *switchoverPlanner) killBackups() (first, afterReadOnly []Step) {
	var ids []string
	for _, c := range w.doomedBackups() {
		ids = append(ids, strconv.FormatUint(c.ID, 10))
	}
	if len(ids) == 0 {
		return nil, nil
	}
	d, list := dialect.Of(w.from), strings.Join(ids, ",")
	sql := d.ClientSessions(w.c.TrustedUsers) + " AND ID IN (" + list + ") AND " + notCommitting
	kill := killSessions{d, "that may belong to a backup (" + list + ")", func([]string) string { return sql }}
	steps := []Step{newStep("kill backups", w.from.Name, statementLimit, "no backup runs on "+w.from.Name, kill).asOptional()}
	if w.c.Workload.Backup && !w.from.Locked {
		return nil, steps
	}
	return steps, nil
}

func (w *switchoverPlanner) checkSchemaChanges() {
	k, from, work := w.k, w.from.Name, &w.c.Workload
	copier, copying := workload.Longest(work.Running, workload.OnlineCopy)
	alter, _ := workload.Longest(work.Running, workload.SchemaChange)
	switch {
	case copying:
		k.doubt("schema_change", "wait until it has ended, or override and remove its table and triggers afterwards",
			"an online schema change is running on %s and would fail: %s", from, copier)
	case len(work.Copies) > 0 && !w.r.Automatic: // a guess must not hold up a switchover from a disk that is filling
		k.doubt("schema_change", "wait until it has ended; if it has been abandoned, drop its triggers and that table, or override",
			"an online schema change seems to be running on %s and would fail: it has filled %s within the last hour",
			from, strings.Join(work.Copies, ", "))
	case alter.Running > w.b.p.SwitchoverTimeout:
		k.doubt("schema_change", fmt.Sprintf("wait until it has ended, or KILL %d", alter.ID),
			"a schema change has been running on %s for %v, and keeps it from becoming read-only: %s", from,
			alter.Running.Round(time.Second), alter)
	}
}

// waitsFirst reports whether the switchover waits while clients still write. A primary that takes no writes needs no such wait,
// and force skips it.
func (w *switchoverPlanner) waitsFirst() bool { return w.from.ReadOnly != topology.Yes && !w.r.Force }

// stopping is true if the primary is about to stop. The alternative to the switchover is then a shutdown, which ends all work
// there, and a failover, which ends the work that is in its way on the replicas.
func (w *switchoverPlanner) stopping() bool { return w.b.primaryStops }

// urgent is true if the primary is about to stop or to fail.
func (w *switchoverPlanner) urgent() bool { return w.stopping() || w.r.Automatic }

// pursues reports whether the switchover waits for a lagging target that gains. An urgent one is refused instead, so that
// the next attempt can choose another replica.
func (w *switchoverPlanner) pursues() bool { return w.waitsFirst() && !w.urgent() }

// awaitSchemaChanges completes checkBackups.
func (w *switchoverPlanner) awaitSchemaChanges() []Step {
	if w.r.Force || len(w.doomedBackups()) > 0 {
		return nil
	}
	return ruleOutBackup(&w.c.Workload, w.from.Name, w.b.p)
}

// awaitReadiness are the waits during which clients still write.
func (w *switchoverPlanner) awaitReadiness() []Step {
	if !w.waitsFirst() {
		return nil
	}
	limit := w.b.p.SwitchoverTimeout
	if w.urgent() {
		limit = min(limit, presence.MaxHold)
	}
	clients := newStep("wait for transactions", w.from.Name, limit, "no slow session holds up the other clients", openWork{}).asOptional()
	ready := readiness{from: w.from.Name, to: w.to.Name, kills: w.stopping()}
	if w.pursues() {
		again := append(announceDrain(w.c, w.from.Name), clients, ready.step(w.b.p))
		ready.pursuit = &pursuitPlan{roles: rolesOf(w.c), workload: w.c.Workload, again: again}
	}
	if !w.c.Workload.Connected {
		return []Step{ready.step(w.b.p)}
	}
	return []Step{clients, ready.step(w.b.p)}
}

// nameInterrupted follows the step that sets the primary read-only. Any earlier, it would leave the later steps an outdated INNODB_TRX.
func (w *switchoverPlanner) nameInterrupted() []Step {
	if !w.c.Workload.Connected || w.c.Drain == nil {
		return nil
	}
	return []Step{newStep("list unfinished work", w.from.Name, statementLimit, "the warnings name those clients", interruptedWork{})}
}

// notes say what the switchover would wait for, and what it would do to clients.
func (w *switchoverPlanner) notes() (notes []string) {
	from, work := w.from.Name, &w.c.Workload
	if c, found := workload.LongWrite(work.Running); found && w.stopping() {
		notes = append(notes, fmt.Sprintf("would be killed on %s: the long write of %s, unless it finishes first", from, c))
	} else if found {
		notes = append(notes, longWrite(from, c))
	}
	if len(work.Copies) > 0 && w.stopping() {
		notes = append(notes, "an online schema change would fail, and leave its triggers and "+strings.Join(work.Copies, ", "))
	}
	if w.link != nil && w.link.SecondsBehind == topology.Yes && w.link.Seconds > 0 {
		notes = append(notes, fmt.Sprintf("%s is %d s behind", w.to.Name, w.link.Seconds))
	}
	for _, c := range work.Ended[:min(len(work.Ended), mostNoted)] {
		notes = append(notes, fmt.Sprintf("would be killed on %s: %s, unless it finishes first", from, c))
	}
	if more := len(work.Ended) - mostNoted; more > 0 {
		notes = append(notes, fmt.Sprintf("would be killed on %s: %d more connections", from, more))
	}
	var accounts []string
	for _, c := range work.Privileged {
		accounts = append(accounts, c.User)
	}
	if slices.Sort(accounts); len(accounts) > 0 {
		notes = append(notes, fmt.Sprintf("connected accounts that bypass read_only: %s. Stop programs that write with them, such as "+
			"pt-heartbeat: a write to %s after the switchover makes it errant", strings.Join(slices.Compact(accounts), ", "), from))
	}
	return notes
}
