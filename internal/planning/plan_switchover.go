package planning

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// switchoverPlanner plans one switchover.
type switchoverPlanner struct {
	b builder
	c Cluster
	r Request
	k *checks
	// from is the primary, to its successor, and link the channel between them.
	from, to topology.Server
	link     *topology.Replication
}

// PlanSwitchover plans to move the primary to another server without losing a write: the primary is set read-only
// first, and the target is promoted when it has applied everything. The error is a *RefusedError.
func PlanSwitchover(c Cluster, p operation.Policy, r Request) (Plan, error) {
	pl, k := newPlanner(c, p), &checks{kind: operation.Switchover, force: r.Force}
	pl.primaryStops = r.From != ""
	pl.needAccount(k)
	if c.Primary < 0 {
		k.refuse("no_primary", "", "there is no primary to switch over from")
		return Plan{}, k.err()
	}
	w := &switchoverPlanner{b: builder{planner: pl}, c: c, r: r, k: k, from: c.Servers[c.Primary]}

	// Choose the target, and check both servers.
	w.checkPrimary()
	w.checkFeeds()
	if i := c.Index(r.To); i >= 0 && c.Servers[i].Unconfirmed && w.from.ReadOnly == topology.Yes {
		return w.confirm(i)
	}
	if w.from.ReadOnly == topology.Yes {
		k.undecided(c)
	}
	i, reason := w.chooseTarget()
	if i < 0 {
		return Plan{}, k.err()
	}
	k.object(c.Facts().MaySupersede(i, c.RecordedPrimary)...)
	acknowledgers := w.planAcknowledgers(i)
	w.to, w.link, w.b.enlist = c.Servers[i], c.linkFrom(i, c.Primary), acknowledgers.enlist
	w.checkGTIDMode(&w.to)
	w.checkCommits(i, acknowledgers.shortage)
	w.checkDeparture(i)
	w.checkLocks()
	w.checkWorkload()
	w.checkReplication()
	w.checkAttachment(i)
	w.checkEarlierFollowers(i)
	if err := k.err(); err != nil {
		return Plan{}, err
	}

	// Stop writes, let the target catch up, and promote it.
	promote, err := w.promote()
	if err != nil {
		return Plan{}, err
	}
	killFirst, killLater := w.killBackups()
	steps := slices.Concat(killFirst, w.awaitComparison(), w.awaitSchemaChanges(), announceDrain(c, w.from.Name), w.prepareTarget(),
		w.awaitReadiness(), w.stopWrites(killLater), w.catchUp(), promote)
	return w.finish(steps, reason)
}

// finish adds what follows the promotion: it demotes the old primary, and repoints the other replicas.
func (w *switchoverPlanner) finish(steps []Step, reason string) (Plan, error) {
	plan := Plan{
		Kind: operation.Switchover, From: w.from.Name, To: w.to.Name, Reason: reason + w.detachment() + w.b.lateFollowers(w.to),
		Overrides: w.k.overrides, Notes: w.notes(), Lossy: w.k.mayLose, Steps: steps, pending: w.c.Pending, vacates: w.stopping(),
		warning: w.feedWarning(), premise: w.feedsUnchanged(),
	}
	if stranded := strandedWarning(&w.to); stranded != "" {
		plan.Notes, plan.warning = append(plan.Notes, stranded), also(stranded, plan.warning)
	}
	if w.stopping() {
		plan.Reason = w.from.Name + " is about to stop; " + plan.Reason
	} else {
		plan.last = w.c.endPoolsOn(w.from, w.c.Workload.Running)
	}
	return w.b.withDuties(plan, w.b.primaryDuties(w.to, w.b.primarySemiSync().PrimaryOn), w.b.feedDuties(w.to, w.link),
		w.demote(), w.b.replicaDuties(operation.Switchover, w.to, false))
}

func (w *switchoverPlanner) checkPrimary() {
	k, from := w.k, w.from
	switch {
	case !from.Up():
		k.refuse("primary_down", "use failover", "the primary %s does not answer: %s", from.Name, from.Why())
	case from.NoSpace:
		k.refuse("disk_full", "free disk space there; if that is impossible, use failover --force",
			"the disk of the primary %s is full: read_only cannot be set while writes are waiting for space", from.Name)
	case from.LogBin != topology.Yes:
		k.refuse("no_binlog", "", "the primary %s has no binary log", from.Name)
	}
	w.checkGTIDMode(&from)
	k.object(w.c.Facts().MayHandOver()...)
}

// checkGTIDMode cannot be forced: nothing would show that the target has caught up, and no replica could follow it.
func (w *switchoverPlanner) checkGTIDMode(s *topology.Server) {
	if evidence.WithoutGTIDs(s) {
		w.k.refuse("gtid_mode", "run lockstepctl prepare, which turns GTIDs on while replication runs",
			"%s has gtid_mode %s, and a switchover requires GTIDs", s.Name, s.GTIDMode)
	}
}

// chooseTarget returns the index of the target, or -1 after a refusal.
func (w *switchoverPlanner) chooseTarget() (i int, reason string) {
	sel := selector{w.b.planner}
	candidates := sel.candidates()
	ranking := sel.rank(candidates, unusable)
	if w.r.To == w.from.Name {
		w.k.refuse("is_primary", "", "%s is the primary already", w.r.To)
		return -1, ""
	}
	if w.r.To != "" {
		w.checkNamed(ranking, w.r.To)
		return w.c.Index(w.r.To), "named by an operator"
	}
	name, reason := sel.switchoverTarget(candidates)
	if name == "" {
		w.k.noCandidate(ranking, candidates, "")
	}
	return sel.reachableTarget(w.c.Index(name), reason, candidates)
}

// switchoverTarget chooses among the servers of the best grade, "" for none. The target catches up from
// the primary, so a preferred one only has to be close.
func (sel selector) switchoverTarget(candidates []candidate) (name, reason string) {
	grade := slices.MinFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.grade, b.grade) }).grade
	ranking := sel.rank(candidates, min(grade, unusable))
	if best := sel.c.Index(ranking.Best); best >= 0 {
		if i := sel.preferred(candidates, best); i != best && sel.c.Facts().Connected(i) && sel.nearlyLevel(i, best) {
			return sel.c.Servers[i].Name, sel.c.Servers[i].Name + " is preferred by promotion rule or site"
		}
	}
	return ranking.Best, ranking.Reason
}

// checkNamed checks the operator's choice.
func (w *switchoverPlanner) checkNamed(ranking topology.Ranking, name string) {
	c, k := w.c, w.k
	for _, cand := range ranking.Candidates {
		if cand.Server == name {
			if target := c.Servers[c.Index(name)]; target.Rebuilding != "" {
				k.rebuilding(target)
			} else if cand.Rejected != "" && target.Up() {
				k.ineligible(&target, cand.Rejected)
			} else if cand.Rejected != "" {
				k.refuse("target_down", "", "%s cannot be promoted: %s", name, cand.Rejected)
			}
			return
		}
	}
	names := make([]string, 0, len(ranking.Candidates))
	for _, cand := range ranking.Candidates {
		names = append(names, cand.Server)
	}
	k.refuse("no_such_server", fmt.Sprintf("name one of %s", strings.Join(names, ", ")), "there is no server %q", name)
}

// checkCommits refuses if target i would lack transactions, or could not commit as safely as the primary does.
func (w *switchoverPlanner) checkCommits(i int, shortage topology.Fault) {
	k, from := w.k, w.from
	if from.Prepared > 0 {
		k.doubt("prepared", "commit them or roll them back (XA RECOVER shows them), or override and commit them on the new primary only",
			"transactions are prepared on %s (XA; %d of them): read-only or not, MySQL commits them there, and no other server would receive them",
			from.Name, from.Prepared)
	}
	if f := w.b.lacksPlugin(i); f.Code != "" {
		k.doubt("semi_sync_plugin", f.Remedy, "%s", f.Text)
	}
	if f := w.b.refusesReplicas(i); f.Code != "" {
		k.doubt("login_refused", f.Remedy, "%s", f.Text)
	} else if f := cmp.Or(takesNoWrites(&w.to), shortage); f.Code != "" {
		k.doubt("cannot_commit", f.Remedy, "%s", f.Text)
	}
	if f := w.c.purgedFault(i); f.Code != "" {
		k.refuse("purged", f.Remedy, "%s", f.Text)
	}
	if from.LogFilter != "" {
		k.doubt("not_all_logged", "remove the filter from my.cnf and rebuild the replicas; if applications do not need those "+
			"databases, list it in may_differ or override",
			"%s does not log all databases (%s): %s lacks what is not logged", from.Name, from.LogFilter, w.to.Name)
	}
}

// checkDeparture leaves a primary that is about to stop to the failover, if only that would let target i commit without it.
// In a pair, the announced stop lets the target go on alone.
func (w *switchoverPlanner) checkDeparture(i int) {
	if !w.stopping() || !w.b.p.AutoFailover || w.c.mayGoAlone() {
		return
	}
	without := w.b.planner
	without.detachesPrimary = true
	if a := without.acknowledgers(i); without.goesAsynchronous(a, i) {
		w.k.doubt("cannot_commit", "stop the server: unlike a switchover, the failover turns semi-sync off until it is back",
			"once %s has stopped, %s", w.from.Name, a.hang().Text)
	}
}

// checkLocks refuses while a lock or a filling disk would hold up the target.
func (w *switchoverPlanner) checkLocks() {
	if w.stopping() && w.r.To == "" { // a failover would take the best candidate too, and free it
		return
	}
	k, to := w.k, w.to
	if to.LowDisk != "" {
		k.doubt("low_disk", "free disk space there, name another server, or override", "%s: %s", to.Name, to.LowDisk)
	}
	if to.Locked {
		k.doubt("locked", "wait until the backup there has ended, name another server, or override to kill its client connections",
			"a backup or another session has locked %s", to.Name)
	}
	if to.ForgedLock != 0 {
		k.doubt("forged_primary_lock", fmt.Sprintf("KILL %d on %s, name another server, or override to have it killed", to.ForgedLock, to.Name),
			"connection %d, which is not a monitor, holds the primary lock of %s: other monitors would advertise no primary", to.ForgedLock, to.Name)
	}
}

// checkReplication refuses a target that cannot catch up in time.
func (w *switchoverPlanner) checkReplication() {
	k, from, to, timeout := w.k, w.from.Name, w.to.Name, w.b.p.SwitchoverTimeout
	switch link := w.link; {
	case link == nil:
		k.refuse("not_a_replica", "", "%s does not replicate from %s", to, from)
	case link.IO != "Yes":
		k.refuse("not_receiving", "fix its replication first", "%s receives nothing from %s: IO thread %s %q", to, from, link.IO, link.IOError)
	case w.pursues() && !w.c.ApplyRates[to].trend.stagnates():
	case link.SecondsBehind == topology.Yes && time.Duration(link.Seconds)*time.Second > timeout:
		k.refuse("lagging", "wait until it has caught up, or raise switchover_timeout",
			"%s is %d s behind, and switchover_timeout is %v", to, link.Seconds, timeout)
	}
}

// checkAttachment refuses to start an SQL thread unasked, to give a replica an account that does not cover its host,
// and to let the commits of target i depend on broken TLS or untried TLS options.
func (w *switchoverPlanner) checkAttachment(i int) {
	c, p := w.c, w.b.p
	if w.r.To == "" && c.receiveOnly(i, w.link) {
		w.k.refuse("no_candidate", "start that thread, or name the server to have it started",
			"the SQL thread of %s, the best candidate, has been stopped", w.to.Name)
	}
	faults := slices.Concat(w.to.Faults, w.from.Faults)
	if k := slices.IndexFunc(faults, func(f topology.Fault) bool { return f.Code == attach.CodeHostRefused }); k >= 0 {
		w.k.doubt("replication_host", faults[k].Remedy, "%s", faults[k].Text)
	}
	if f := w.b.brokenTLS(i); f.Code != "" {
		w.k.doubt("cannot_commit", f.Remedy, "replicas may be unable to connect to %s: %s", w.to.Name, f.Text)
	}
	untried := attach.UntriedTLS(c.Servers, c.Graph, c.Primary, p.ReplicationTLS, p.ReplicationTLSOptions)
	if len(untried) > 0 && w.b.semiSyncAfter(i).Blocks() {
		w.k.doubt("cannot_commit", "apply them with lockstepctl prepare, which goes back if they fail; or correct or remove the keys",
			"the replication_tls keys are untried on %s: commits on %s would hang if they do not work",
			strings.Join(untried, ", "), w.to.Name)
	}
}

func (w *switchoverPlanner) prepareTarget() []Step {
	return slices.Concat(releaseLocks(w.to), w.b.levelFeeds(w.to), startApplier(w.to, w.link), rotateBinlog(w.to))
}

// stopWrites are the steps after which no account can commit on the primary.
func (w *switchoverPlanner) stopWrites(killBackups []Step) (steps []Step) {
	from, d := w.from, dialect.Of(w.from)
	if !w.b.p.LeaveEvents {
		steps = append(steps, disableEvents(from, true)) // first: there can be many, and writes continue meanwhile
	}
	steps = append(steps, drainClients(w.c, from.Name, w.stopping())...)
	steps = append(steps, w.setReadOnly())
	steps = append(steps, killBackups...)
	if d.PreparedTransactions() != "" && !w.r.Force {
		steps = append(steps, newStep("check for prepared transactions", from.Name, statementLimit, "none can commit on "+from.Name, nonePrepared{d}))
	}
	steps = append(steps, w.nameInterrupted()...)
	if w.hasPrivilegedWriters() {
		kill := killSessions{d, "of an account that may write to a read-only server", d.PrivilegedSessions}
		after := "no account writes to " + from.Name
		steps = append(steps, newStep("kill privileged connections", from.Name, w.b.p.SwitchoverTimeout, after, kill).asOptional())
	}
	// What a privileged account commits after the last probe of the position would be lost.
	if sql := d.BlockCommits(w.c.readOnlyWait()); len(sql) > 0 {
		serverWait := 2 * max(w.c.readOnlyWait(), time.Second) // two statements, each of which counts in whole seconds
		block := newStep("block commits", from.Name, serverWait+statementLimit, "no account can commit on "+from.Name+", whatever its privileges",
			blockCommits{statement{sql: sql, undo: []string{d.UnblockCommits()}, serverWait: serverWait, commits: d}, d})
		block.optional = w.r.Force
		steps = append(steps, block)
	}
	return steps
}

func (w *switchoverPlanner) setReadOnly() Step {
	ro := newSetReadOnly(w.c, w.from).reversibleIf(w.from.ReadOnly != topology.Yes)
	if w.stopping() {
		return forceReadOnly{ro}.step(w.from.Name)
	}
	return ro.step(w.from.Name)
}

// hasPrivilegedWriters reports whether the primary's flavor lets some accounts write despite read-only.
func (w *switchoverPlanner) hasPrivilegedWriters() bool {
	return dialect.Of(w.from).PrivilegedSessions(w.b.p.KeepConnections) != ""
}

func (w *switchoverPlanner) catchUp() []Step {
	from, to := w.from.Name, w.to.Name
	feeds := w.feedsUnchanged()
	a := wait{what: "it has applied all that " + from + " has logged, and " + from + " logs nothing more"}
	a.until = all(feeds, caughtUp(to, from))
	a.hopeless = func(c Cluster, since time.Duration) bool {
		unchanged, _ := feeds(c, since)
		return !unchanged
	}
	if w.hasPrivilegedWriters() {
		a.keepFenced = &w.from
	}
	if !w.from.BinlogClosed { // otherwise an operator has overridden that
		a.keepLogging = &w.from
	}
	return []Step{newStep("catch up", to, w.b.p.SwitchoverTimeout, "nothing that was acknowledged is missing on "+to, a)}
}

func (w *switchoverPlanner) promote() ([]Step, error) {
	followers, err := w.connectFirstFollowers()
	if err != nil {
		return nil, err
	}
	back, shown, err := w.b.pointBack(repointing{server: w.b.c.Index(w.to.Name), channel: w.link.Name, source: w.from})
	p := w.b.promotion(w.to, w.b.primarySemiSync(), w.link.Name)
	p.undo, p.undoShown = slices.Insert(back, 0, dialect.Of(w.to).SetReadOnly(w.c.readOnlyWait())), shown
	return slices.Concat(w.b.holdFeeds(w.to, w.link, asyncLimit), followers, w.disconnectTarget(), w.disconnectReplicas(),
		[]Step{p.step(w.to.Name)}), err
}

// demote is the duty that makes the old primary a replica.
func (w *switchoverPlanner) demote() []reconcile.Duty {
	if w.b.detachesPrimary {
		return []reconcile.Duty{{Server: w.from.Name, Task: reconcile.Release}} // its rejoin does the rest
	}
	semiSync := w.b.primarySemiSync()
	return []reconcile.Duty{{Server: w.from.Name, Task: reconcile.Demote, Demoted: true, SemiSync: slices.Contains(w.b.enlist, w.c.Primary),
		PrimarySide: semiSync.Known && semiSync.PrimaryOn, Retire: w.b.sharedFeeds(w.c.Primary, w.to)}}
}
