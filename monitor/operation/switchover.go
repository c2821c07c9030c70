package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// maxReadOnlyWait is how long SET GLOBAL read_only may wait for running commits at most.
// Others wait behind it, so it is short; it is tried again.
const maxReadOnlyWait = time.Second

func (c Cluster) readOnlyWait() time.Duration { return cmp.Or(c.ReadOnlyWait, maxReadOnlyWait) }

// PlanSwitchover plans to move the primary to another server without losing a
// write: the primary is set read-only first, and the target promoted when it has
// applied all. The error is a *RefusedError.
func PlanSwitchover(c Cluster, p Policy, r Request) (Plan, error) {
	pl := newPlanner(c, p)
	k := &checks{kind: Switchover, force: r.Force}
	pl.needAccount(k)
	if c.Primary < 0 {
		k.refuse("no_primary", "", "there is no primary to switch over from")
		return Plan{}, k.err()
	}
	from := c.Servers[c.Primary]
	from.SemiSync = pl.semiSyncAsPrimary(from)
	switch {
	case !from.Up():
		k.refuse("primary_down", "use failover", "the primary %s does not answer: %s", from.Name, from.Why())
	case from.NoSpace:
		k.refuse("disk_full", "free disk space there; if that is impossible, kill the server (kill -9) and wait for the "+
			"failover, or run lockstepctl call failover",
			"the disk of the primary %s is full: read_only cannot be set while writes are waiting for space", from.Name)
	case from.LogBin != topology.Yes:
		k.refuse("no_binlog", "", "the primary %s has no binary log", from.Name)
	}
	if ext := c.Graph.External[c.Primary]; len(ext) > 0 {
		for _, l := range from.Replication {
			if l.Name == "" {
				k.refuse("external_default", "give it a name (CHANGE MASTER 'name' TO ...)", "the default replication connection "+
					"of %s points to %s, outside the cluster: it is needed to replicate from the new primary", from.Name, l.Address())
			}
		}
		k.doubt("external_source", "the connection is left as it is: move it manually", "the primary %s replicates from %s, outside the cluster", from.Name, strings.Join(ext, ", "))
	}
	candidates := pl.candidates()
	ranking := pl.rank(candidates, unusable)
	plan := Plan{Kind: Switchover, From: from.Name}
	plan.To, plan.Reason = pl.switchoverTarget(candidates)
	if r.To != "" {
		plan.To, plan.Reason = r.To, "named by an operator"
		if r.To == from.Name {
			k.refuse("is_primary", "", "%s is the primary already", r.To)
			return Plan{}, k.err()
		}
		pl.namedTarget(k, ranking, r.To)
	}
	if plan.To == "" {
		k.noCandidate(ranking, candidates)
		return Plan{}, k.err()
	}
	i := c.Index(plan.To)
	if i < 0 {
		return Plan{}, k.err()
	}
	to := c.Servers[i]
	if from.Prepared > 0 {
		k.doubt("prepared", "commit them or roll them back (XA RECOVER shows them), or override and commit them on the new primary only", "transactions are prepared on "+
			"%s (XA; %d of them): read-only or not, MySQL commits them there, and no other server would receive them", from.Name, from.Prepared)
	}
	acknowledgers := pl.acknowledgers(i)
	pl.enlist = acknowledgers.enlist
	if f := pl.lacksPlugin(i); f.Code != "" {
		k.doubt("semi_sync_plugin", f.Remedy, "%s", f.Text)
	}
	if f := pl.refusesReplicas(i); f.Code != "" {
		k.doubt("login_refused", f.Remedy, "%s", f.Text)
	} else if f := cmp.Or(takesNoWrites(&to), acknowledgers.shortage); f.Code != "" {
		k.doubt("cannot_commit", f.Remedy, "%s", f.Text)
	}
	if from.LogFilter != "" {
		k.doubt("not_all_logged", "remove the filter from my.cnf and rebuild the replicas; if applications do not need those "+
			"databases, list it in may_differ or override",
			"%s does not log all databases (%s): %s lacks what is not logged", from.Name, from.LogFilter, to.Name)
	}
	if from.Locked {
		k.doubt("primary_locked", "wait until the dump or backup there has ended, or override: commits may have to wait for it if no other replica acknowledges them",
			"a dump or another session has locked %s, which could replicate from %s only after that", from.Name, to.Name)
	}
	if to.LowDisk != "" {
		k.doubt("low_disk", "free disk space there, name another server, or override", "%s: %s", to.Name, to.LowDisk)
	}
	if to.Locked {
		k.doubt("locked", "wait until the backup there has ended, name another server, or override to kill its client connections", "a backup or another session "+
			"has locked %s", to.Name)
	}
	if to.ForgedLock != 0 {
		k.doubt("forged_primary_lock", fmt.Sprintf("KILL %d on %s, name another server, or override to have it killed", to.ForgedLock, to.Name),
			"connection %d, which is not a monitor, holds the primary lock of %s: other monitors would advertise no primary", to.ForgedLock, to.Name)
	}
	link := c.linkFrom(i, c.Primary)
	switch {
	case link == nil:
		k.refuse("not_a_replica", "", "%s does not replicate from %s", to.Name, from.Name)
		return Plan{}, k.err()
	case link.IO != "Yes":
		k.refuse("not_receiving", "fix its replication first", "%s receives nothing from %s: IO thread %s %q", to.Name, from.Name, link.IO, link.IOError)
	case link.SecondsBehind == topology.Yes && time.Duration(link.Seconds)*time.Second > p.SwitchoverTimeout:
		k.refuse("lagging", "wait until it has caught up, or raise switchover_timeout", "%s is %d s behind, and switchover_timeout is %v", to.Name, link.Seconds, p.SwitchoverTimeout)
	}
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	plan.Overrides, plan.Lossy = k.overrides, k.despite

	plan.Steps = append(plan.Steps, unlocked(to)...)
	plan.Steps = append(plan.Steps, pl.levelFeeds(to)...)
	if link.SQL != "Yes" {
		plan.Steps = append(plan.Steps, step("start applying", to.Name, statementLimit, "its SQL thread runs", dialect.Of(to).StartApplying(link.Name)))
	}
	old, d := dialect.Of(from), dialect.Of(to)
	ro := readOnlyStep(c, from)
	if from.ReadOnly != topology.Yes {
		ro.undo = old.SetWritable()
		ro.Undo = ro.undo
	}
	ro.seen = topology.Server.Sealed
	off := eventsStep(from)
	off.Undo = "ALTER EVENT ... ENABLE for each of them"
	if !p.LeaveEvents {
		plan.Steps = append(plan.Steps, off) // there can be many: nobody's writes wait for that
	}
	plan.Steps = append(plan.Steps, ro)
	catchUp := waitStep("catch up", to.Name, "it has applied all that "+from.Name+" has logged, and "+from.Name+" logs nothing more", p.SwitchoverTimeout,
		"nothing that was acknowledged is missing on "+to.Name, caughtUp(to.Name, from.Name))
	catchUp.speaks = old
	privileged := old.PrivilegedSessions(p.KeepConnections) != ""
	if privileged {
		catchUp.purge = from.Name
		plan.Steps = append(plan.Steps, Step{Name: "end privileged connections", Server: from.Name, LimitMS: p.SwitchoverTimeout.Milliseconds(), special: killSessions, soft: true, speaks: old,
			Statement: old.Wording().Kill + " for each connection of an account that may write to a read-only server", After: "no account writes to " + from.Name})
	}
	// What a privileged account commits after the last look at the position would be
	// lost.
	if statements := old.BlockCommits(c.readOnlyWait()); len(statements) > 0 {
		waits := 2 * max(c.readOnlyWait(), time.Second) // each of the two statements, which count in whole seconds
		block := step("block commits", from.Name, waits+statementLimit, "no account can commit on "+from.Name+", whatever its privileges", statements...)
		block.waits, block.blocks, block.soft, block.speaks = waits, true, r.Force, old
		block.undo, block.Undo = old.UnblockCommits(), old.UnblockCommits()
		plan.Steps = append(plan.Steps, block)
	}
	plan.Steps = append(plan.Steps, catchUp)
	plan.Steps = append(plan.Steps, pl.holdFeeds(to, link)...)
	promote := pl.promotion(to, from, link.Name)
	back, _, err := d.ChangeSource(pl.source(to, link.Name, from))
	if err != nil {
		return Plan{}, err
	}
	promote.undo = d.SetReadOnly(c.readOnlyWait()) + ";" + d.StopReplica(link.Name) + ";" + back + ";" + d.StartReplica(link.Name)
	promote.Undo = "replicate from " + from.Name + " again"
	plan.Steps = append(plan.Steps, promote)

	if lane := pl.afterPromotion(to, from.SemiSync.PrimaryOn); len(lane) > 0 {
		plan.Then = append(plan.Then, lane)
	}
	plan.Then = append(plan.Then, pl.feedsGoOn(to, link)...)
	demote, err := pl.follow(c.Primary, nil, to, true, pl.demotedSemiSync(from)...)
	if err != nil {
		return Plan{}, err
	}
	lane := []Step{endOpen(from, killBlocked)}
	if old.UnblockCommits() != "" {
		unblock := step("let commits go on", from.Name, statementLimit, "its replication can be configured", old.UnblockCommits())
		unblock.seen = func(topology.Server) bool { return false } // it is sent again: where its session is gone, that is said then
		lane = []Step{{Name: "end connections that wait to commit", Server: from.Name, LimitMS: statementLimit.Milliseconds(), special: killBlocked, soft: true, speaks: old,
			Statement: old.Wording().Kill + " for each connection that waits to commit, or has changed or locked rows", After: "their open transactions are " +
				"not committed on " + from.Name}, unblock}
	}
	plan.Then = append(plan.Then, append(append(lane, demote...), pl.demotionSQL(from)...))
	others, err := pl.otherReplicas(c.Primary, to, false, false)
	plan.Then = append(plan.Then, others...)
	plan.Reason += pl.later(c.Primary, to)
	return plan, err
}

// switchoverTarget chooses among the servers of the best grade, "" for none. The target catches up from
// the primary, so a preferred one only has to be close.
func (pl planner) switchoverTarget(candidates []candidate) (name, reason string) {
	grade := slices.MinFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.grade, b.grade) }).grade
	ranking := pl.rank(candidates, min(grade, unusable))
	if best := pl.c.Index(ranking.Best); best >= 0 {
		if i := pl.preferred(candidates, best); i != best && pl.c.connected(i) && pl.nearlyLevel(i, best) {
			return pl.c.Servers[i].Name, pl.c.Servers[i].Name + " is preferred by promotion rule or site"
		}
	}
	return ranking.Best, ranking.Reason
}

// namedTarget checks a target that a person chose.
func (pl planner) namedTarget(k *checks, ranking topology.Ranking, name string) {
	for _, cand := range ranking.Candidates {
		if cand.Server == name {
			if target := pl.c.Servers[pl.c.Index(name)]; target.Rebuilding != "" {
				k.rebuilding(target)
			} else if cand.Rejected != "" && target.Up() {
				k.doubt("unfit", "name another server, or override", "%s should not be promoted: %s", name, cand.Rejected)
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
