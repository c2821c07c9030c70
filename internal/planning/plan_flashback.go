package planning

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// FlashbackFacts are what a flashback has to know beyond a probe.
type FlashbackFacts struct {
	// History is that of the primary.
	History History
	// Inspected is the result of TaskInspect; nil to make only the checks that do not need it.
	Inspected *Findings
	// Grants has the rows of SHOW GRANTS for the monitor's account, by server. A server without an entry is not checked.
	Grants map[string][][]*string
	// Unkept is why the mark cannot be written to the servers, "" if it can.
	Unkept string
	// Deposed is true if a failover is on record that replaced the server, and Restarted unless it has provably run since before that.
	Deposed, Restarted bool
	// Reused is true if it may have other transactions than the primary under the same GTIDs.
	Reused bool
	// RebuildFollows is true if the stuck commits are to be ended even if they cannot be undone: a rebuild waits for that.
	RebuildFollows bool
	// Begun is the mark of an earlier attempt. Lost says why that cannot be continued, "" if nothing is known against it.
	Begun FlashbackMark
	Lost  string
}

// Time limits of the tasks.
const (
	disconnectLimit = time.Minute
	saveLimit       = 30 * time.Minute
	undoLimit       = 10 * time.Minute
)

// flashbackPlanner plans to undo the transactions that only server t has.
type flashbackPlanner struct {
	p operation.Policy
	f FlashbackFacts
	t topology.Server
}

// PlanFlashback plans to undo the transactions that a former primary has and the primary lacks, and to make it replicate.
// The error is a *RefusedError.
func PlanFlashback(c Cluster, p operation.Policy, r Request, f FlashbackFacts) (Plan, error) {
	pl, k := newPlanner(c, p), &checks{kind: operation.Flashback, force: r.Force}
	pl.needAccount(k)
	j, ok := newRejoin(pl, k, r.To)
	if !ok {
		return Plan{}, k.err()
	}
	x := &flashbackPlanner{p: p, f: f, t: j.s}
	plan := Plan{Kind: operation.Flashback, To: x.t.Name, marked: f.Begun}

	// Check all that can be known before the server is changed.
	if x.checkTarget(c, k); k.err() != nil {
		return Plan{}, k.err()
	}
	found := *cmp.Or(f.Inspected, &Findings{})
	x.checkPrivileges(k, x.t, j.primary, found.Tables)
	if rest := x.afterUndo(); rest != nil {
		if err := k.err(); err != nil {
			return Plan{}, err
		}
		plan.Reason = "an earlier attempt has undone the transactions in " + f.Begun.File
		if f.Begun.Exposed != "" {
			plan.Reason += "; " + f.Begun.Exposed
		}
		plan.Steps, plan.Overrides, plan.SalvageFile = rest, k.overrides, f.Begun.File
		return plan, nil
	}
	x.checkLog(k, x.t, j.primary, f.Inspected)
	join, err := x.join(c, rewound(x.t, j.primary))
	if refused, ok := errors.AsType[*operation.RefusedError](err); ok {
		k.refusals = append(k.refusals, refused.Refusals...)
	}
	if err = cmp.Or(k.err(), err); err != nil && !f.RebuildFollows {
		return Plan{}, err
	}

	// The steps after the save are a preview: more transactions may be logged when the stuck commits end.
	plan.Reason, plan.Overrides = x.describe(found, j.primary.Name), k.overrides
	if err != nil {
		plan.Reason += "; their waits are ended so that it can be rebuilt"
	}
	disconnect := disconnectClients{primary: j.primary.Name}
	if (r.Automatic || found.Waiting) && f.Begun.Stage == StageNone {
		disconnect.committed = found.Committed
	}
	plan.Steps = []Step{disconnect.step(x.t.Name)}
	if !p.LeaveEvents {
		plan.Steps = append(plan.Steps, disableEvents(x.t, false))
	}
	plan.Steps = append(plan.Steps, newStep("save transactions", x.t.Name, saveLimit,
		"the transactions that the primary lacks are in a file in "+p.SalvageDir, saveTransactions{x, disconnect.committed != "", j.primary.Name}))
	plan.Steps = append(plan.Steps, x.afterSave(x.t, j.primary, found, join)...)
	return plan, nil
}

// afterUndo returns what is left of an earlier attempt that has begun to remove the GTIDs; nil if there is no such attempt.
// The comparison finds out whether the server still has the data that was undone.
func (x *flashbackPlanner) afterUndo() []Step {
	mark, t := x.f.Begun, x.t
	if mark.Stage == StageComparing {
		return x.rejoinAndCompare(nil)
	}
	if mark.Record == "" || mark.History == Fingerprint(t.BinlogState) {
		return nil
	}
	target, err := gtid.ParseState(mark.Target)
	if t.Flavor == topology.MySQL {
		var set gtid.Set
		set, err = gtid.ParseSet(mark.Target)
		target = gtid.StateOfSet(set)
	}
	// The removal takes several statements, and the first one empties the history.
	if err != nil || len(t.Replication) > 0 || t.BinlogState.String() != "" && !t.BinlogState.Equal(target) {
		return nil
	}
	return x.fromRemoval(t, withHistory(t, target), mark, nil)
}

func (x *flashbackPlanner) describe(found Findings, primary string) string {
	if found.Transactions == 0 {
		return fmt.Sprintf("%s has every transaction that %s has logged so far", primary, x.t.Name)
	}
	text := fmt.Sprintf("%s has %d transactions that %s lacks", x.t.Name, found.Transactions, primary)
	if len(found.Tables) > 0 {
		text += fmt.Sprintf(", with %d rows in %s", found.Rows, some(found.Tables, ", "))
	}
	if found.Waiting {
		return text + "; they still wait for an acknowledgement"
	}
	return text + "; they are committed there"
}

// rebuildInstead is the remedy for a server that a flashback cannot repair.
func (x *flashbackPlanner) rebuildInstead() string {
	first := "save what is needed (docs/runbooks/errant.md), "
	if x.t.Flavor == topology.MySQL && len(x.p.RebuildCommand) == 0 { // see the refusal not_innodb
		first += "convert any MyISAM tables on the primary with ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DEFAULT, "
	}
	return first + "then rebuild " + x.t.Name
}

func (x *flashbackPlanner) checkTarget(c Cluster, k *checks) {
	t, f := x.t, x.f
	switch {
	case x.p.SalvageDir == "":
		k.refuse("no_salvage_dir", `set salvage_dir, for example to "/var/lib/lockstep/salvage"`, "the transactions must be saved before they are undone")
	case f.Unkept != "":
		k.refuse("state_not_kept", unkeptRemedy, "the flashback of %s cannot begin until it is recorded for the other monitors: %s", t.Name, f.Unkept)
	case t.Rebuilding != "" && f.Begun.Stage != StageUndoing && f.Begun.Stage != StageComparing:
		k.rebuilding(t)
	case !t.Up():
		k.refuse("target_down", "", "%s does not answer: %s", t.Name, t.Why())
	case t.SameAs != "":
		k.refuse("same_server", "remove one of them from the configuration", "%s is the same server as %s", t.Name, t.SameAs)
	case t.BinlogClosed || t.UnloggedBeyond(&c.Servers[c.Primary]) != "":
		k.refuse("unlogged_rows", x.rebuildInstead(), "%s may have rows that are not in its binary log: a flashback could not save them", t.Name)
	case !t.ReplicationKnown:
		k.refuse("replication_unknown", runGrants, "the replication state of %s cannot be read", t.Name)
	case f.Lost != "":
		k.refuse("flashback_lost", "rebuild "+t.Name, "the flashback of %s cannot be continued: %s", t.Name, f.Lost)
	case f.Begun.Stage == StageUndoing && f.Begun.History != Fingerprint(t.BinlogState) && x.afterUndo() == nil:
		k.refuse("flashback_lost", "rebuild "+t.Name,
			"the flashback of %s cannot be continued: its GTIDs have changed, and that is not on record", t.Name)
	case f.Begun.Stage == StageComparing:
	case len(t.Replication) > 0:
		k.refuse("is_replica", x.rebuildInstead(), "%s has a replication channel: a flashback is for a former primary that has not rejoined", t.Name)
	case len(c.dependents(c.Index(t.Name))) > 0:
		k.refuse("has_replicas", "rejoin that replica first", "a replica still points to %s", t.Name)
	case !f.Deposed && f.Begun.Stage == StageNone:
		k.doubt("not_deposed", "override if it has not lost transactions in a crash and been written to afterwards",
			"no failover that replaced %s is on record", t.Name)
	}
	if t.Maintenance {
		k.maintenance(t.Settings)
	}
	k.examined(&t)
}

// CodeFlashbackLost is the refusal to continue a flashback that only a rebuild can complete.
const CodeFlashbackLost = "flashback_lost"

// checkLog refuses unless the binary log of t says exactly how its data differs from the primary's. found may be nil.
func (x *flashbackPlanner) checkLog(k *checks, t, primary topology.Server, found *Findings) {
	inexact := func(format string, args ...any) {
		k.refuse("not_reversible", x.rebuildInstead(), "the transactions of %s cannot be undone exactly: %s", t.Name, fmt.Sprintf(format, args...))
	}
	flushes := t.Durability.FlushLog == topology.FlushAtPrepare || t.Durability.FlushLog == topology.FlushAtCommit
	switch {
	case t.LogReplicaWrites == topology.No || primary.LogReplicaWrites == topology.No:
		inexact("log_slave_updates is off on it or on %s, so their binary logs do not show what they have in common", primary.Name)
	case t.LogFilter != "" || t.Apply.BinlogFiltered:
		inexact("its binary log is filtered")
	case x.f.Reused:
		inexact("it may have other transactions than %s under the same GTIDs", primary.Name)
	case found == nil:
	case found.Obstacle != "":
		inexact("%s", found.Obstacle)
	case found.Transactions == 0:
	case found.Interleaved:
		inexact("they are followed by transactions that %s has", primary.Name)
	case (found.Restarted || x.f.Restarted) && (t.Durability.SyncBinlog != topology.Yes || !flushes):
		inexact("it may have crashed, and without sync_binlog=1 and innodb_flush_log_at_trx_commit=1 its binary log or its tables " +
			"may have lost their last changes")
	}
}

// afterSave are the steps that undo what was found. join is a preview of the rejoin.
func (x *flashbackPlanner) afterSave(t, primary topology.Server, found Findings, join []Step) []Step {
	if found.Transactions == 0 && x.f.Begun.Stage == StageNone {
		return append([]Step{x.rejoin(nil)}, join...)
	}
	after := rewound(t, primary)
	mark := FlashbackMark{
		Stage: StageUndoing, History: Fingerprint(t.BinlogState), Common: Fingerprint(after.BinlogState), File: found.File,
		Record: cmp.Or(x.f.Begun.Record, found.File), Target: after.BinlogState.String(),
		NextBinlog: found.NextBinlog, Exposed: cmp.Or(x.f.Begun.Exposed, exposure(t, after, x.readers(found))),
	}
	return append([]Step{
		newStep("mark as incomplete", t.Name, noteLimit, "no monitor reads from "+t.Name+" or promotes it", markFlashback{mark}),
		newStep(evidence.UndoStep, t.Name, undoLimit, "their rows are as they were before", undoTransactions{}),
	}, x.fromRemoval(t, after, mark, join)...)
}

// readers include those of the inspection, because the flashback has disconnected them since.
func (x *flashbackPlanner) readers(saved Findings) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(cmp.Or(x.f.Inspected, &saved).Readers, saved.Readers))))
}

// exposure is FlashbackMark.Exposed.
func exposure(t, after topology.Server, readers []string) string {
	var undone []string
	if t.Flavor == topology.MySQL {
		undone = []string{t.BinlogState.Set().Union(t.Committing).Subtract(after.BinlogState.Set()).String()}
	} else {
		for _, last := range gtid.Errant(t.BinlogState, after.BinlogState) {
			first := last
			kept, _ := after.BinlogState.Position().Get(last.Domain)
			first.Seq = min(kept.Seq+1, last.Seq)
			undone = append(undone, strings.Join(slices.Compact([]string{first.String(), last.String()}), " to "))
		}
	}
	gtids := strings.Join(undone, ", ")
	if gtids == "" || len(readers) == 0 {
		return ""
	}
	return fmt.Sprintf("a flashback removes %s from %s, and readers that are not in the configuration may have received them: %s",
		gtids, t.Name, some(readers, ", "))
}

// fromRemoval are the steps from the removal of the GTIDs on. They can be repeated.
func (x *flashbackPlanner) fromRemoval(t, after topology.Server, mark FlashbackMark, join []Step) []Step {
	var steps []Step
	if !hasHistory(t, after) {
		steps = append(steps, removeGTIDs(t, after, mark.NextBinlog))
	}
	if t.Flavor != topology.MySQL {
		steps = append(steps, continueNumbering(t, mark.NextBinlog)...)
	}
	mark.Stage = StageComparing
	steps = append(steps, newStep("record progress", t.Name, noteLimit, "another monitor would go on from here", markFlashback{mark}))
	return append(steps, x.rejoinAndCompare(join)...)
}

func (x *flashbackPlanner) rejoinAndCompare(preview []Step) []Step {
	name := x.t.Name
	last := []Step{
		newStep("compare rows", name, x.p.RebuildTimeout, "every row that was undone is the same as on the primary", compareRows{}),
		newStep("return to service", name, noteLimit, name+" is an ordinary replica", markFlashback{}),
	}
	return slices.Concat([]Step{x.rejoin(last)}, preview, last)
}

// rejoin is the step that plans the rejoin from a new probe, followed by last.
func (x *flashbackPlanner) rejoin(last []Step) Step {
	name := x.t.Name
	return newStep("plan the rejoin", name, joinLimit, "it can replicate from the primary", replan{
		what: name + " has no transaction that the primary lacks",
		plan: func(c Cluster, since time.Duration, _ gtid.Position) ([]Step, string, error) {
			t, _ := c.server(name)
			switch {
			case !t.Up() || t.SentAt < since:
				return nil, fmt.Sprintf("%s has not answered since (%s)", name, t.Why()), nil
			case !c.hasWritablePrimary():
				return nil, "there is no primary", nil
			}
			if link := c.linkFrom(c.Index(name), c.Primary); link != nil && link.Running() {
				return last, "", nil
			}
			steps, err := x.join(c, t)
			if refused, ok := errors.AsType[*operation.RefusedError](err); ok && !slices.ContainsFunc(refused.Refusals, lasts) {
				return nil, refused.Refusals[0].Text, nil
			}
			return slices.Concat(steps, last), "", err
		},
	})
}

// lasts is false for a refusal that ends when a check of the monitor has answered.
func lasts(r operation.Refusal) bool { return r.Code != "not_checked" && r.Code != "binlogs_unread" }

// join plans the rejoin of t as of an ordinary server. That disables its events again, since the first attempt may have been skipped.
func (x *flashbackPlanner) join(c Cluster, t topology.Server) ([]Step, error) {
	t.Rebuilding, t.Maintenance, t.DoneAt = "", false, 0 // it receives nothing from the primary, so the order of probes does not matter
	c.Servers, c.Blank = slices.Clone(c.Servers), append(slices.Clone(c.Blank), t.Name)
	c.Servers[c.Index(t.Name)] = t
	history := x.f.History
	if newer, ok := c.Histories[c.Servers[c.Primary].Name]; ok && history.Unread {
		history = newer
	}
	plan, err := PlanRejoin(c, x.p, Request{Kind: operation.Rejoin, To: t.Name}, history)
	return plan.Steps, err
}

// rewound is t without the transactions that the primary lacks.
func rewound(t, primary topology.Server) topology.Server {
	if t.Flavor == topology.MySQL {
		executed := t.BinlogState.Set().Union(t.Committing) // a commit can still wait although the primary has received it
		return withHistory(t, gtid.StateOfSet(executed.Subtract(executed.Subtract(primary.BinlogState.Set()))))
	}
	var common []gtid.GTID
	for own := range t.BinlogState.All() {
		if theirs, ok := primary.BinlogState.Get(own.Domain, own.Server); ok {
			own.Seq = min(own.Seq, theirs.Seq)
			common = append(common, own)
		}
	}
	slices.SortStableFunc(common, func(a, b gtid.GTID) int { return cmp.Compare(a.Seq, b.Seq) }) // the last of a domain is its position
	history, _ := gtid.NewState(common...)                                                       // the pairs are distinct
	return withHistory(t, history)
}

// withHistory is t, read-only and with another history.
func withHistory(t topology.Server, history gtid.State) topology.Server {
	t.ReadOnly, t.BinlogState = topology.Yes, history
	if t.Flavor == topology.MySQL {
		t.Committing, t.SuperReadOnly = gtid.Set{}, topology.Yes
		t.BinlogPos, t.CurrentPos = gtid.PositionOfSet(history.Set()), gtid.PositionOfSet(history.Set())
		return t
	}
	t.BinlogPos, t.CurrentPos, t.SlavePos = history.Position(), history.Position(), history.Position()
	return t
}

// removeGTIDs replaces the history of t, unless a privileged account has added to it since the save.
func removeGTIDs(t, after topology.Server, nextBinlog uint64) Step {
	const unchanged = "fail if the server was written to since the save"
	set := setHistory(t, after.CurrentPos.String(), after.BinlogState.String(), nextBinlog)
	before := append(hastenReset(t), historyGuard(t))
	return newStep("remove GTIDs", t.Name, resetLimit, "the GTID history of "+t.Name+" matches its data, and its binary logs are deleted", statement{
		sql: slices.Concat(before, set), shown: append([]string{unchanged}, set...), async: true, setsHistory: true,
		tookEffect: func(s topology.Server) bool { return hasHistory(s, after) },
	})
}

func hasHistory(s, want topology.Server) bool {
	return s.CurrentPos.Equal(want.CurrentPos) && s.BinlogState.Equal(want.BinlogState) &&
		(s.Flavor == topology.MySQL || s.SlavePos.Equal(want.SlavePos))
}

// historyGuard assigns an invalid value, which the error quotes, unless a server's history is still as probed.
func historyGuard(t topology.Server) string {
	same := fmt.Sprintf("GTID_SUBSET(@@global.gtid_executed,'%s')", t.BinlogState)
	if t.Flavor != topology.MySQL { // MariaDB lists the entries in any order
		same = fmt.Sprintf("LENGTH(@@global.gtid_binlog_state)=%d", len(t.BinlogState.String()))
		for id := range t.BinlogState.All() {
			same += fmt.Sprintf(" AND FIND_IN_SET('%s',@@global.gtid_binlog_state)", id)
		}
	}
	return "SET SESSION sql_mode=IF(" + same + ",@@session.sql_mode,'it was written to since the save')"
}
