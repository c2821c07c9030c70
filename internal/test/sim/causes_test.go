package sim

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// cause is a kind of violation that is understood and not fixed. It is still a violation, but a sweep counts it like an
// exemption. docs/design/guarantees.md lists each, and testdata/open has its scripts.
type cause struct {
	exemption
	explains func(failure) bool
}

// openRule stands for the rule in the name under which a cause is counted.
const openRule = "open"

func openCause(name string, installed, other float64, explains func(failure) bool) cause {
	return cause{exemption{rule: openRule, name: name, installed: installed, other: other}, explains}
}

func openCauseUnprepared(name string, ceiling float64, explains func(failure) bool) cause {
	return cause{exemption{rule: openRule, name: name, other: ceiling, unprepared: true}, explains}
}

var causes = []cause{
	openCause("no-proof", 0.25, 0.1, failure.lacksProof),
	openCause("failed-rebuild", 0.1, 0, failure.failedRebuild),
	openCause("added-again", 0.1, 0.1, failure.addedAgain),
	openCause("resumed-in-failover", 0.1, 0.1, failure.resumedInFailover),
	openCause("abandoned-successor", 0.1, 0.1, failure.abandonedSuccessor),
	openCause("empty-after-reset", 0.1, 0.1, failure.emptyAfterReset),
	openCause("unrecorded-promotion", 0.1, 0.1, failure.unrecordedPromotion),
	openCause("restart-beside-detached", 0.1, 0, failure.restartBesideDetached),
	openCause("crash-during-flashback", 0.1, 0, failure.crashDuringFlashback),
	openCause("forced-rebuild", 0.1, 0, failure.forcedRebuild),
	openCause("unnoticed-restart", 0.2, 0.2, failure.unnoticedRestart),
	openCause("early-commit", 0.1, 0.1, failure.earlyCommit),
	openCause("undone-on-delayed", 0.1, 0, failure.undoneOnDelayed),

	openCauseUnprepared("switchover-after-binlog-loss", 0.1, failure.switchoverAfterBinlogLoss),
	openCauseUnprepared("fenced-successor", 0.1, failure.fencedSuccessor),
	openCauseUnprepared("writable-restart", 0.1, failure.writableRestart),
	openCauseUnprepared("suspect-acknowledgers", 0.1, failure.suspectAcknowledgers),
	openCauseUnprepared("reopened-restart", 0.1, failure.reopenedRestart),
	openCause("failed-login-test", 0, 0.1, failure.failedLoginTest),
}

// These parts of the checker's messages tell which check has failed. They never suffice for a cause.
const (
	saysNotHealed  = "was not healed"
	saysNotJoined  = "is not a read-only replica"
	saysNoPrimary  = "offers no primary: "
	saysNotOffered = "does not offer the recorded primary"
)

// lacksProof: MySQL's crash recovery has committed a part of the surplus, and no monitor that knew the server had replaced it before.
func (f failure) lacksProof() bool {
	if !f.is("L1", saysNotHealed) || !f.c.opt.MySQL {
		return false
	}
	s := f.servers[0]
	return slices.ContainsFunc(s.data.rows, func(w *write) bool { return w.at <= s.started && !w.deposed && !f.published.keeps(w) })
}

// failedRebuild: an operator's rebuild has ended the server's waiting commits, which the server counts as unacknowledged.
// The server has kept its data, and has not restarted.
func (f failure) failedRebuild() bool {
	if !f.is("L1", saysNotHealed) {
		return false
	}
	s := f.servers[0]
	return s.noTx > 0 && slices.ContainsFunc(f.c.told, func(t *told) bool {
		return t.command == "rebuild "+s.name && t.refusal == "" && t.at > s.started
	})
}

// reopenedRestart: a primary has restarted writable and without semi-sync, and a monitor has made it writable again as it was.
func (f failure) reopenedRestart() bool {
	if !f.is("P4", "which no replica has acknowledged") {
		return false
	}
	s := f.servers[0]
	startedUnprotected := s.boots > 1 && !s.cnf.readOnly && !s.cnf.semi.primary
	return startedUnprotected && !s.semi.primary && s.openedAt > s.started && !f.c.opt.State
}

// addedAgain: a server's removal was taken back, and has left it without a vote or with a stopped IO thread.
func (f failure) addedAgain() bool {
	switch {
	case f.is("L1", saysNotHealed):
		return f.wasLeaving(f.servers[0]) && !f.c.hasVote(f.servers[0])
	case f.is("L1", saysNotJoined):
		s := f.servers[0]
		onlyReceiverStopped := len(s.links) == 1 && !s.links[0].io && s.links[0].sql && s.links[0].errno == 0
		return f.wasLeaving(s) && onlyReceiverStopped
	}
	return false
}

func (f failure) wasLeaving(s *server) bool {
	for _, text := range f.c.lists {
		var list members.List
		_ = json.Unmarshal([]byte(text), &list) // a broken list has no leaving member
		if m, _ := list.Find(s.name); m.State == members.Leaving {
			return true
		}
	}
	return false
}

// resumedInFailover: a backup has started its replica's SQL thread again during a failover, and the thread has applied nothing newer.
func (f failure) resumedInFailover() bool {
	if !f.is("L1", saysNotJoined) {
		return false
	}
	s := f.servers[0]
	onlyApplierStopped := len(s.links) == 1 && s.links[0].io && !s.links[0].sql && s.links[0].errno == 0
	appliedSince := slices.ContainsFunc(s.data.rows, func(w *write) bool { return w.at > s.resumedInFailover })
	return s.resumedInFailover > 0 && onlyApplierStopped && !appliedSince
}

// abandonedSuccessor: a failover had chosen the replica with the stopped SQL thread, and has ended without a promotion.
func (f failure) abandonedSuccessor() bool {
	if !f.is("O1", "has started the SQL thread") || f.c.leader() == nil {
		return false
	}
	return slices.ContainsFunc(f.c.leader().Operations(), func(r operation.Record) bool {
		return r.Kind == operation.Failover && r.To == f.servers[0].name && r.EndedAt != nil && r.TurnedAt == nil
	})
}

// emptyAfterReset: a replaced primary has rows from before a reset, and has logged nothing since.
func (f failure) emptyAfterReset() bool {
	if !f.is("L1", saysNotJoined) {
		return false
	}
	s := f.servers[0]
	onlyRowsOfAReset := len(s.log) == 0 && len(s.data.unlogged) > 0 && !s.data.unsynced && s.closedLog.rows == 0
	return onlyRowsOfAReset && s.failedOver && len(s.links) == 0
}

// unrecordedPromotion: no majority has stored the last promotion, and the monitor that made it no longer leads.
func (f failure) unrecordedPromotion() bool {
	if f.is("L1", saysNotHealed) { // the next monitor has returned to the recorded primary, without a failover
		s := f.servers[0]
		passedOver := s == f.replaced && s.openedAt > s.started && f.published.openedAt > s.openedAt
		replacesIt := func(r operation.Record) bool {
			return r.Kind == operation.Failover && r.From == s.name && r.StartedAt.Sub(epoch) > s.openedAt
		}
		return passedOver && len(s.waiting) > 0 && f.c.leader() != nil && !slices.ContainsFunc(f.c.leader().History(), replacesIt)
	}
	if !f.is("L1", saysNoPrimary) && !f.is("O2", "for a person's") {
		return false
	}
	successor := f.lastOpened()
	recorded := f.c.countServers(func(s *server) bool {
		return strings.Contains(s.state["primary"].value, `"server":"`+successor.name+`"`)
	})
	promoted := successor.openedAt > 0 && successor == f.published
	return f.c.opt.State && promoted && 2*recorded <= len(f.c.servers) && f.publisher != f.c.leader()
}

// restartBesideDetached: the primary has restarted read-only after an operator had detached a replica and written to it.
func (f failure) restartBesideDetached() bool {
	if !f.is("L1", saysNoPrimary) || f.trial == nil {
		return false
	}
	detached, primary := f.trial.on, f.published
	staysDetached := detached != primary && len(detached.links) == 0 && detached.keeps(f.trial)
	return staysDetached && primary.readOnly && primary.started > f.trial.at
}

// crashDuringFlashback: a crash has removed commits from a pair's primary, and the replica that has them is still being repaired.
func (f failure) crashDuringFlashback() bool {
	if !f.is("L1", "although the row alone tells") {
		return false
	}
	primary, replica := f.published, f.c.partner(f.published)
	hasRemoved := slices.ContainsFunc(f.writes, func(w *write) bool {
		return f.truncated[w.gtid] && replica.stores(w) && !primary.keeps(w)
	})
	return primary.truncated && hasRemoved && f.c.halfRebuilt(replica) && !replica.gutted
}

// forcedRebuild: the rebuild of a pair's replica is unfinished, and the primary has no permission to go on alone.
func (f failure) forcedRebuild() bool {
	if !f.is("L1", saysNotJoined) || !f.c.opt.installedPair() {
		return false
	}
	replica, primary := f.servers[0], f.servers[1]
	return f.c.halfRebuilt(replica) && primary.named() == "" && len(primary.waiting) > 0
}

// unnoticedRestart: the read lease comes from a monitor that has had no answer from the server since its restart.
func (f failure) unnoticedRestart() bool {
	if !f.is("E4", "lets clients read") {
		return false
	}
	former := f.servers[1]
	justRestarted := former.boots > 1 && f.c.w.now-former.started < f.c.opt.timing().Lease
	return justRestarted && slices.ContainsFunc(f.c.started, func(m *instance) bool {
		if m.name != former.readLease.by {
			return false
		}
		viewIsOlder := !m.gone && slices.ContainsFunc(m.View().Servers, func(s monitor.ServerView) bool { // the next probe may be under way
			return s.Name == former.name && m.real(time.Duration(s.ProbeAgeMS)*time.Millisecond) > f.c.w.now-former.started
		})
		return viewIsOlder || m.conns[former.index].server.SentAt < m.local(former.started)
	})
}

// earlyCommit: a monitor has promoted the server again, and has yet to take its primary lock.
func (f failure) earlyCommit() bool {
	if !f.is("P1", "acknowledges %s through") {
		return false
	}
	s := f.servers[0]
	return s == f.lastOpened() && s.openedAt > f.publishedAt && !s.opened
}

// undoneOnDelayed: the GTID was freed by a flashback, and only a delayed MySQL replica still has its first transaction.
func (f failure) undoneOnDelayed() bool {
	if !f.is("P1", "again, which %s has") || !f.c.opt.MySQL {
		return false
	}
	writer, holder := f.servers[0], f.servers[1]
	return len(writer.undoing.records) > 0 && slices.ContainsFunc(holder.links, func(l *source) bool { return l.delay > 0 })
}

// switchoverAfterBinlogLoss: all that the target lacks are writes that a crash has left in the primary's tables only.
func (f failure) switchoverAfterBinlogLoss() bool {
	if !f.is("P3", "in a switchover") {
		return false
	}
	from := f.servers[0]
	return from.data.unsynced && from.data.unlogged[f.judged]
}

// fencedSuccessor: fence_on_lost_majority has closed an asynchronous successor, and its predecessor is the primary again.
func (f failure) fencedSuccessor() bool {
	if !f.is("L1", "although no failover has replaced") {
		return false
	}
	successor := f.servers[2]
	return !f.c.opt.SemiSync && f.c.stats.Minority > 0 && successor.openedAt > 0 && successor.readOnly
}

// writableRestart: a server has restarted writable, and an exemption has let it lead without confirmed writes that another has.
func (f failure) writableRestart() bool {
	if !f.is("L1", saysNoPrimary) {
		return false
	}
	primary := f.published
	restartedWritable := !primary.cnf.readOnly && primary.boots > 1
	return restartedWritable && slices.ContainsFunc(f.writes, func(w *write) bool {
		return w.acked && w.excuse != "" && !primary.keeps(w) && f.c.countServers(func(s *server) bool { return s.keeps(w) }) > 0
	})
}

// suspectAcknowledgers: commits wait, and the replicas that have received them are suspected of holding reused GTIDs.
func (f failure) suspectAcknowledgers() bool {
	if !f.is("L1", saysNotOffered) && !f.is("L1", "the commit %s waits") {
		return false
	}
	primary := f.published
	return len(primary.waiting) > 0 && slices.ContainsFunc(f.c.servers, func(r *server) bool {
		suspect := strings.Contains(primary.state[statetable.SuspectsName].value, `"`+r.name+`"`)
		return r != primary && suspect && r.follows(primary) && f.ambiguous(r, primary)
	})
}

// failedLoginTest: no_acknowledger = "async" has left semi-sync off, because the replica's login test had failed.
func (f failure) failedLoginTest() bool {
	if !f.is("P4", "which no replica has acknowledged") || f.c.opt.Layout.NoAcknowledger != operation.NoAcknowledgerAsync {
		return false
	}
	s := f.servers[0]
	return !s.semi.primary && slices.ContainsFunc(f.c.servers, func(o *server) bool { return o.conditions.lockedAccount > s.openedAt })
}
