package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// resetPlanner plans a reset-replication that makes server to the primary.
type resetPlanner struct {
	b  builder
	c  Cluster
	k  *checks
	to topology.Server
	// complete is the server that has all transactions, as far as is known.
	complete topology.Server
}

// PlanReset plans to delete the binary logs and replication settings of all servers, and to restart replication from one
// of them. Relay logs are applied and running replicas catch up first.
// Data is not compared: servers that differ continue to differ. The error is a *RefusedError.
func PlanReset(c Cluster, p operation.Policy, r Request) (Plan, error) {
	b, k := builder{planner: newPlanner(c, p)}, &checks{kind: operation.ResetReplication, force: r.Force}
	b.needAccount(k)

	// Choose the primary, and check that no server would be left with other data.
	i := c.Primary
	if r.To != "" {
		if i = c.Index(r.To); i < 0 {
			k.refuse("no_such_server", "", "there is no server %q", r.To)
		}
	}
	if i < 0 {
		k.refuse("no_primary", "name the server that is to be the primary", "no server is named, and there is no primary")
		return Plan{}, k.err()
	}
	x := resetPlanner{b: b, c: c, k: k, to: c.Servers[i], complete: c.Servers[i]}
	if c.Primary >= 0 && c.Servers[c.Primary].Up() {
		x.complete = c.Servers[c.Primary]
	}
	if resettable(x.to) {
		k.unfit(&x.to, topology.Unfit(c.Servers, c.Graph, c.Primary, i))
	} else {
		k.refuse("target_down", "", "%s does not answer: %s", x.to.Name, x.to.Why())
	}
	for _, reason := range c.Facts().Unrivalled(i, c.Alone) {
		if rival, listed := c.server(reason.Server); listed && !resettable(rival) { // its claim would outlast the reset
			k.object(reason.UnlessRecovered(&x.to))
		}
	}
	for _, s := range c.Servers {
		x.check(s)
		x.checkRelayLogs(s)
		x.checkLock(s)
		x.checkReaders(s)
	}
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	plan := Plan{Kind: operation.ResetReplication, To: x.to.Name, Overrides: k.overrides,
		Reason: "all binary logs and GTID positions are deleted"}
	if c.Primary >= 0 && c.Primary != i {
		plan.From = c.Servers[c.Primary].Name
	}

	// Stop writes, let the replicas catch up and disconnect them, delete all history, and open the primary.
	semiSync := x.semiSync()
	disconnect, channels := x.stopReaders()
	plan.intent.Disconnects = channels
	catchUp := x.catchUp()
	plan.Steps = slices.Concat(x.stopWrites(plan.From), x.applyRelayLogs(), catchUp, disconnect, x.suspendSemiSync(),
		x.checkPosition(catchUp), x.deleteHistory(), []Step{x.awaitAll(), x.open(semiSync)})

	// Make the other servers its replicas.
	plan, err := b.withDuties(plan, b.primaryDuties(x.to, len(semiSync) > 0), x.joinOthers())
	if err != nil {
		return Plan{}, fmt.Errorf("plan reset-replication: %w", err)
	}
	return plan, nil
}

// resettable reports whether a server answers. That includes an outdated one, as an interrupted reset leaves it.
func resettable(s topology.Server) bool { return s.Up() || s.Evidence == topology.Outdated }

// takesPart reports whether a server is reset.
func takesPart(s topology.Server) bool { return s.SameAs == "" && !s.Witness && resettable(s) }

func isDelayed(s topology.Server) bool {
	return slices.ContainsFunc(s.Replication, func(l topology.Replication) bool { return l.Delay > 0 })
}

// check refuses a reset after which the data of s would differ from that of the new primary.
func (x resetPlanner) check(s topology.Server) {
	k, to, timeout := x.k, x.to, x.b.p.SwitchoverTimeout
	if s.Witness {
		return
	}
	k.keepUnlogged(&s, &to)
	switch {
	case s.Rebuilding != "":
		k.rebuilding(s)
	case s.SameAs != "" || s.Name == to.Name:
	case !resettable(s):
		k.doubt("server_down", "bring it back, or override and rebuild it", "%s does not answer and would keep its old history", s.Name)
	case !hasApplied(to, s.CurrentPos) && !s.CurrentPos.IsEmpty() && !x.aheadOnlyForNow(s):
		k.doubt("data_differ", "compare the data", "%s has applied %s, and %s only %s", s.Name, s.CurrentPos, to.Name, to.CurrentPos)
	case isDelayed(s):
		k.doubt("delayed", "let it apply its relay log (docs/runbooks/relay-log.md#applying-a-relay-log), or override and rebuild it",
			"%s is a delayed replica: it would lack what it has yet to apply", s.Name)
	case x.lags(s):
		k.doubt("lagging", "wait until it has caught up, or override and rebuild it",
			"%s is more than switchover_timeout (%v) behind", s.Name, timeout)
	case s.Name != x.complete.Name && !slices.ContainsFunc(s.Replication, topology.Replication.Running) &&
		!hasApplied(s, x.complete.CurrentPos):
		k.doubt("data_differ", "start its replication and let it catch up, or override and compare the data",
			"%s does not replicate, and has applied only %s of %s", s.Name, s.CurrentPos, x.complete.CurrentPos)
	}
}

// aheadOnlyForNow reports whether s has more than the new primary merely because the primary takes writes. Those stop before the
// deletion, and the running replicas catch up.
func (x resetPlanner) aheadOnlyForNow(s topology.Server) bool {
	p := x.complete
	follows := func(s topology.Server) bool { return len(s.Replication) == 1 && x.catchesUp(s, s.Replication[0]) }
	catchesUp := x.to.Name == p.Name || follows(x.to) && !isDelayed(x.to) && !x.lags(x.to)
	if !p.Writable() || !catchesUp {
		return false
	}
	if hasApplied(p, s.CurrentPos) {
		return true
	}
	// The primary may have written the rest after its own probe.
	ofPrimary := func(id gtid.GTID) bool { return uint64(id.Server) == p.ServerID }
	return follows(s) && s.DoneAt > p.SentAt && hasApplied(p, s.CurrentPos.Except(ofPrimary, s.BinlogState.Set().ForUUID(p.UUID)))
}

func (x resetPlanner) lags(s topology.Server) bool {
	return slices.ContainsFunc(s.Replication, func(l topology.Replication) bool {
		return float64(l.Seconds) > x.b.p.SwitchoverTimeout.Seconds()
	})
}

// checkLock refuses while a lock would hold up the deletion on s. By then, the deletions on other servers cannot be undone.
func (x resetPlanner) checkLock(s topology.Server) {
	// Locked is not set for the primary. A dump that holds no lock is a backup without holders.
	a := &s.Activity
	if locked := s.Locked || a.Backup && (len(a.Holders) > 0 || a.Kept); locked && takesPart(s) {
		x.k.doubt("locked", "wait until the backup there has ended, or override: writes may then be blocked until it ends",
			"a backup or another session has locked %s", s.Name)
	}
}

// checkRelayLogs refuses a reset that would delete a received transaction which the new primary does not get, or
// after which s would lack one that the new primary has yet to apply.
func (x resetPlanner) checkRelayLogs(s topology.Server) {
	if !takesPart(s) {
		return
	}
	k, to := x.k, x.to
	for _, link := range s.Replication {
		switch {
		case s.Name == to.Name:
			if hasBacklog(s, link) && !evidence.AppliesAll(link) {
				k.doubt("relay_log", "let it apply the relay log first: docs/runbooks/reset.md#relay-logs",
					"%s has received transactions that it does not apply (received %s, applied %s): they are deleted with its relay log",
					s.Name, link.Received, s.CurrentPos)
			}
		case link.IO == "Yes" && x.fromMember(s, link): // the source has them, and is checked itself
		case evidence.OnlyInRelayLog(s, link, to) != "":
			k.doubt("relay_log", "name "+s.Name+" instead, or override and lose it",
				"%s has received %s, which %s lacks", s.Name, evidence.OnlyInRelayLog(s, link, to), to.Name)
		}
	}
	if s.Name == to.Name || slices.ContainsFunc(s.Replication, func(l topology.Replication) bool { return x.catchesUp(s, l) }) {
		return
	}
	for _, link := range to.Replication {
		if id := evidence.OnlyInRelayLog(to, link, s); id != "" && !x.catchesUp(to, link) {
			k.doubt("data_differ", "make it replicate from "+to.Name+" first, or override and rebuild it",
				"%s would lack %s, which %s has yet to apply", s.Name, id, to.Name)
		}
	}
}

// fromMember reports whether the source of a channel is reset too, and so takes no more writes.
func (x resetPlanner) fromMember(s topology.Server, link topology.Replication) bool {
	i := x.c.Index(s.Name)
	return slices.ContainsFunc(x.c.Graph.Sources(i), func(source int) bool {
		return takesPart(x.c.Servers[source]) && x.c.linkFrom(i, source).Name == link.Name
	})
}

// catchesUp reports whether a channel brings a server all that another member has.
func (x resetPlanner) catchesUp(s topology.Server, link topology.Replication) bool {
	return link.Running() && x.fromMember(s, link)
}

// applyRelayLogs waits for the relay logs that may have the only copy of a transaction. Force does not skip that: it is
// needed for a lost primary, which is when these transactions matter most.
func (x resetPlanner) applyRelayLogs() (steps []Step) {
	limit := x.b.p.FailoverTimeout
	if x.c.hasWritablePrimary() { // the wait stops its writes
		limit = x.b.p.SwitchoverTimeout
	}
	for _, s := range x.c.Servers {
		for _, link := range s.Replication {
			if !takesPart(s) || !evidence.AppliesAll(link) || s.Name != x.to.Name && x.catchesUp(s, link) {
				continue
			}
			// Stopping one of several channels can break the others.
			stops := link.IO != "No" && len(s.Replication) == 1 && !x.fromMember(s, link)
			if stops {
				stop := stopIO(s, link.Name)
				stop.undo = []string{dialect.Of(s).StartReceiving(link.Name)}
				steps = append(steps, stopIOStep(s.Name, asyncLimit+s.StopTakes, s.Name+" receives nothing more", stop))
			}
			if stops || hasBacklog(s, link) {
				steps = append(steps, waitStep("apply relay log", s.Name, "its relay log is fully applied", limit,
					"nothing is lost with its relay log", backlogApplied(s.Name, link.Name)))
			}
		}
	}
	return steps
}

// stopWrites sets every server read-only. A rollback opens only the old and the new primary again.
func (x resetPlanner) stopWrites(oldPrimary string) (steps []Step) {
	for i, s := range x.c.Servers {
		if !takesPart(s) || s.Sealed() {
			continue
		}
		seal := newSetReadOnly(x.c, s).reversibleIf(s.Name == x.to.Name || s.Name == oldPrimary)
		if i == x.c.Primary && x.b.demoteSemiSync(s).disablesSemiSync { // in one batch, so that it never opens without semi-sync
			seal.undo = slices.Concat(dialect.Of(s).SemiSyncLike(s.SemiSync), seal.undo)
		}
		steps = append(steps, seal.step(s.Name))
	}
	return steps
}

// catchUp waits until the replicas have all transactions. A stopped replica that has them now is checked again,
// because the primary takes writes until it is read-only.
func (x resetPlanner) catchUp() (steps []Step) {
	source := x.complete.Name
	for _, s := range x.c.Servers {
		applies := s.Up() && !isDelayed(s) && slices.ContainsFunc(s.Replication, topology.Replication.Running)
		mayFallBehind := s.Up() && !x.complete.Sealed() && hasApplied(s, x.complete.CurrentPos)
		if !applies && !mayFallBehind || !takesPart(s) || s.Name == source || !x.complete.Up() {
			continue
		}
		st := waitStep("catch up", s.Name, "it has applied all that "+source+" has logged", x.b.p.SwitchoverTimeout,
			s.Name+" lacks nothing that "+source+" has", caughtUp(s.Name, source))
		st.optional = x.k.force
		steps = append(steps, st)
	}
	return steps
}

// deleteHistory begins with the server that has all transactions: what a privileged account writes there afterwards is replicated.
func (x resetPlanner) deleteHistory() (steps []Step) {
	empty := func(s topology.Server) bool {
		return s.BinlogState.IsEmpty() && s.SlavePos.IsEmpty() && len(s.Replication) == 0
	}
	others := slices.DeleteFunc(slices.Clone(x.c.Servers), func(s topology.Server) bool { return s.Name == x.complete.Name })
	for _, s := range slices.Insert(others, 0, x.complete) {
		if !takesPart(s) {
			continue
		}
		first := x.b.demoteSemiSync(s)
		if x.c.Index(s.Name) == x.c.Primary && first.disablesSemiSync {
			first = preamble{} // suspendSemiSync has sent it
		}
		steps = append(steps,
			newStep("delete binary logs and channels", s.Name, resetLimit, s.Name+" has no binary log and no position", deletion{statement{
				sql:        slices.Concat(first.sql, removeAllChannels(s), dialect.Of(s).ForgetHistory()),
				async:      true, // RESET MASTER is slow with many binary logs
				tookEffect: empty, stopsReplica: true, setsHistory: true, disablesSemiSync: first.disablesSemiSync,
			}}))
	}
	return steps
}

// awaitAll keeps writes stopped for a server that was lost after its own deletion. Without a position, it could not rejoin later.
func (x resetPlanner) awaitAll() Step {
	var answers []condition
	for _, s := range x.c.Servers {
		if takesPart(s) {
			answers = append(answers, awaitsOpening(s.Name))
		}
	}
	return waitStep("check the servers", x.to.Name, "all servers answer and are read-only", resetLimit,
		"all servers can follow "+x.to.Name, all(answers...)).reaching(deletesAll)
}

// awaitsOpening is isReadOnly for a reset, whose primary looks outdated beside a server that was left out.
func awaitsOpening(server string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		s, _ := c.server(server)
		return resettable(s) && s.SentAt >= since && s.ReadOnly == topology.Yes, server + " does not answer, or is writable"
	}
}

// suspendSemiSync is a step of its own, so that a rollback turns semi-sync on before it opens the primary again.
func (x resetPlanner) suspendSemiSync() []Step {
	if x.c.Primary < 0 {
		return nil
	}
	s := x.c.Servers[x.c.Primary]
	off := x.b.demoteSemiSync(s)
	if !takesPart(s) || !off.disablesSemiSync {
		return nil
	}
	return []Step{newStep("turn semi-sync off", s.Name, resetLimit, s.Name+" waits for no acknowledgement", statement{
		sql: off.sql, undo: dialect.Of(s).SemiSyncLike(s.SemiSync), async: true,
		tookEffect: func(now topology.Server) bool { return now.SemiSync.Known && !now.SemiSync.PrimaryOn },
	})}
}

func removeAllChannels(s topology.Server) (sql []string) {
	for _, link := range s.Replication {
		sql = append(sql, dialect.Of(s).StopReplica(link.Name), dialect.Of(s).ForgetSource(link.Name))
	}
	return sql
}

// semiSync are the statements that give the new primary the semi-sync settings of the old one.
func (x resetPlanner) semiSync() []string {
	var settings topology.SemiSync
	if from := x.c.Primary; from >= 0 && x.c.Alone.Names(x.c.Servers[from].Name) && x.c.Servers[from].Name != x.to.Name {
		settings = x.c.SemiSync // the permission to go on alone does not pass to another server
	} else if from >= 0 && (x.c.Servers[from].SemiSync.PrimaryOn || x.c.Servers[from].Writable()) {
		settings = x.c.Servers[from].SemiSync
	} else if x.acknowledgers() >= x.c.SemiSync.Acknowledgements() {
		settings = x.c.SemiSync // an interrupted reset has turned it off on the server
	}
	if x.b.p.LeaveSemiSync || !settings.PrimaryOn {
		return nil
	}
	return dialect.Of(x.to).SemiSyncLike(settings)
}

// acknowledgers counts the servers that will acknowledge the commits of the new primary.
func (x resetPlanner) acknowledgers() (n int) {
	for _, s := range x.c.Servers {
		if s.Name != x.to.Name && takesPart(s) && (s.SemiSync.ReplicaOn || x.b.demoteSemiSync(s).acknowledges) {
			n++
		}
	}
	return n
}

func (x resetPlanner) open(semiSync []string) Step {
	d := dialect.Of(x.to)
	writable := func(s topology.Server) bool { return s.ReadOnly == topology.No }
	p := promotion{statement{sql: slices.Concat(semiSync, []string{d.SetWritable()}), tookEffect: writable, commits: d}, d, nil}
	return newStep("set writable", x.to.Name, statementLimit, x.to.Name+" accepts writes", p).reaching(promotes)
}

func (x resetPlanner) joinOthers() (duties []reconcile.Duty) {
	for _, s := range x.c.Servers {
		if s.Name != x.to.Name && takesPart(s) {
			duties = append(duties, reconcile.Duty{Server: s.Name, Task: reconcile.Join, Demoted: true})
		}
	}
	return duties
}
