package events

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// An alarm is raised when its condition holds and nothing excuses it. An excuse therefore only delays the alarm of a
// condition that lasts.

// afterWork is how long replicas get to connect, and the monitor to start a rejoin, once an excuse has ended.
const afterWork = 5 * time.Second

// repairTime is how long the monitor gets to repair harmless errant transactions, and the SQL thread that they have stopped.
const repairTime = 30 * time.Second

// retryTime is how long a stop hook gets to repeat a switchover that has failed.
const retryTime = 30 * time.Second

const (
	codeErrant            = "errant"
	codeRebuildUnfinished = "rebuild_unfinished"
)

// alarm is how far a lasting condition has been reported. Most hooks listen only to the primary monitor, and the last one may
// have seen the cluster differently, or stopped while it held the alarm back. A monitor that takes over therefore repeats its alarms once.
type alarm struct{ raised, raisedAsPrimary bool }

func (a *alarm) due(v *view.View) bool {
	return !a.raised || v.Monitor.Primary && !a.raisedAsPrimary
}

func (a *alarm) raise(v *view.View) { a.raised, a.raisedAsPrimary = true, v.Monitor.Primary }

// serverAlarms is what is remembered of one server.
type serverAlarms struct {
	// down and stopped are true from the event until its opposite.
	down, stopped bool
	// replicated is true for a server that is expected to replicate, because it did.
	replicated bool
	absence    absence
	// unheardUntil is set after a replica_down in a secondary. Until then the primary monitor may have died with that server.
	unheardUntil time.Time
	// foundDownAt is set while a server has been down since this monitor first saw it. No monitor may have told of that.
	foundDownAt time.Time
	// brokenSince and brokenAt are the first and the last sign of damage that the monitor may repair by itself.
	brokenSince, brokenAt time.Time
	// unseenUntil follows maintenance, which an operator can end before a probe has seen the server start.
	unseenUntil time.Time
	// excusedUntil follows planned work on the server, and its return.
	excusedUntil time.Time
}

func has(s view.ServerView, label string) bool { return slices.Contains(s.State, label) }

// workedOn reports whether an operator or an operation may stop a server.
func workedOn(v *view.View, s view.ServerView) bool {
	failed := hasFault(v.Faults, view.FaultView{Code: codeRebuildUnfinished, Server: s.Name})
	return has(s, topology.LabelMaintenance) || slices.Contains(v.Operations.Joining, s.Name) || has(s, topology.LabelRebuilding) && !failed
}

func isDown(v *view.View, name string) bool {
	return slices.ContainsFunc(v.Servers, func(s view.ServerView) bool { return s.Name == name && has(s, topology.LabelDown) })
}

func isRestarting(v *view.View, name string) bool {
	return slices.ContainsFunc(v.Servers, func(s view.ServerView) bool { return s.Name == name && s.Restarting })
}

// noteExcuses finds out what is being worked on.
func (b *batch) noteExcuses() {
	v, d := &b.v, b.d
	takesOver := v.Monitor.Role == election.Settling || v.Monitor.Primary && !d.last.Monitor.Primary
	switch {
	case d.outage.raised: // the faults may say why the outage lasts
		d.excusedUntil = time.Time{}
	case v.Drain != nil || v.Operations.Running != nil || !d.outage.since.IsZero() || takesOver || d.primary != b.formerPrimary:
		d.excusedUntil = b.now.Add(afterWork)
	}
	known := d.servers
	d.servers = make(map[string]*serverAlarms, len(v.Servers))
	for _, s := range v.Servers {
		a := known[s.Name]
		if a == nil { // a server that is down when it is first seen has not gone down, unless its maintenance ends that way
			if a = (&serverAlarms{}); has(s, topology.LabelDown) && !workedOn(v, s) {
				a.down, a.foundDownAt = true, b.now
			}
		}
		if has(s, topology.LabelMaintenance) {
			a.unseenUntil = b.now.Add(afterWork)
		} else if !has(s, topology.LabelDown) {
			a.unseenUntil = time.Time{}
		}
		if workedOn(v, s) && !b.retriesRejoin(s) || isDown(&d.last, s.Name) && !has(s, topology.LabelDown) {
			a.excusedUntil = b.now.Add(afterWork + time.Duration(v.Monitor.Timing.SettleMS)*time.Millisecond) // a rejoin may need a retry
		}
		if mayBeRepaired(v, s) {
			a.brokenSince, a.brokenAt = cmp.Or(a.brokenSince, b.now), b.now
		} else if has(s, topology.LabelReplica) && b.now.Sub(a.brokenAt) >= afterWork {
			a.brokenSince = time.Time{}
		}
		d.servers[s.Name] = a
	}
}

// mayBeRepaired reports whether a server looks as it does after a harmless errant transaction.
func mayBeRepaired(v *view.View, s view.ServerView) bool {
	return hasFault(v.Faults, view.FaultView{Code: codeErrant, Server: s.Name}) ||
		slices.ContainsFunc(s.Replication, func(r view.ReplicationView) bool { return r.SQLError != "" })
}

// retriedByStopHook reports whether a stop hook has repeated a switchover that has failed, or else whether it still may.
func (b *batch) retriedByStopHook(r operation.Record) (did, may bool) {
	if r.Kind != operation.Switchover || r.Outcome == operation.Done || r.TurnedAt != nil || !isRestarting(&b.v, r.From) {
		return false, false
	}
	did = slices.ContainsFunc(b.ops, func(next operation.Record) bool {
		return next.Kind == r.Kind && next.From == r.From && next.StartedAt.After(r.StartedAt)
	})
	return did, !did && r.EndedAt != nil && b.now.Sub(*r.EndedAt) < retryTime && !isDown(&b.v, r.From)
}

// retriesRejoin reports whether the work on a server only repeats a rejoin that has failed, which can go on for ever.
func (b *batch) retriesRejoin(s view.ServerView) bool {
	ops := slices.DeleteFunc(slices.Clone(b.ops), func(r operation.Record) bool { return r.To != s.Name })
	return len(ops) > 1 && ops[0].Kind == operation.Rejoin && ops[0].Outcome == operation.Running && ops[1].Kind == operation.Rejoin &&
		(ops[1].Outcome == operation.Failed || ops[1].Outcome == operation.Undone) && !has(s, topology.LabelMaintenance)
}

// excused reports whether work on the cluster or on a server may have stopped its replication, or caused its fault.
func (b *batch) excused(server, fault string) bool {
	switch a := b.d.servers[server]; {
	case b.now.Before(b.d.excusedUntil):
		return true
	case a == nil || report.Is(fault, report.NeverPlanned):
		return false
	case isRestarting(&b.v, server) && server != b.d.primary && !b.d.outage.raised:
		return true
	default:
		return b.now.Before(a.excusedUntil) || b.now.Sub(a.brokenSince) < repairTime
	}
}

// reachability tells when a server stops responding, and when it responds again.
func (b *batch) reachability(s view.ServerView, tell func(name, reason string)) {
	a := b.d.servers[s.Name]
	replicaDown := func() {
		tell(ReplicaDown, s.Name+" does not answer: "+cmp.Or(s.Detail, s.Evidence))
		a.absence.downRaised = true
		if a.unheardUntil, a.foundDownAt = (time.Time{}), (time.Time{}); !b.v.Monitor.Primary {
			a.unheardUntil = b.now.Add(takeoverTime(b.v.Monitor.Timing))
		}
	}
	switch {
	case has(s, topology.LabelDown) && !a.down && !workedOn(&b.v, s) && !b.now.Before(a.unseenUntil):
		tell(ServerDown, s.Detail)
		if s.Name != b.formerPrimary && (a.replicated || !b.justReplaced(s.Name)) {
			replicaDown()
		}
		a.down, a.replicated = true, false
	case has(s, topology.LabelDown) && b.v.Monitor.Primary && b.now.Before(a.unheardUntil):
		replicaDown()
	case has(s, topology.LabelDown) && b.v.Monitor.Primary && !workedOn(&b.v, s) && b.failedToStart(a):
		replicaDown()
	case has(s, topology.LabelRunning) && a.down:
		a.down, a.unheardUntil, a.foundDownAt = false, time.Time{}, time.Time{}
		tell(ServerUp, "")
	}
}

// failedToStart reports whether a server that was down when this monitor started has had time to start too.
func (b *batch) failedToStart(a *serverAlarms) bool {
	return !a.foundDownAt.IsZero() && b.now.Sub(a.foundDownAt) >= takeoverTime(b.v.Monitor.Timing)
}

// justReplaced reports whether a failover tells of a server. A silent primary can be replaced before its probe times out.
func (b *batch) justReplaced(server string) bool {
	return slices.ContainsFunc(b.ops, func(r operation.Record) bool {
		return r.Kind == operation.Failover && r.From == server && (r.EndedAt == nil || b.now.Sub(*r.EndedAt) < afterWork)
	})
}

// replication tells when a server that answers stops to replicate, and when it replicates again.
func (b *batch) replication(s view.ServerView, tell func(name, reason string)) {
	switch a := b.d.servers[s.Name]; {
	case has(s, topology.LabelReplica):
		if a.stopped {
			tell(ReplicationRuns, "")
		}
		a.replicated, a.stopped = true, false
	case has(s, topology.LabelPrimary):
		a.replicated, a.stopped = false, false
	case a.replicated && !a.stopped && has(s, topology.LabelRunning) && !b.excused(s.Name, ""):
		a.stopped = true
		why := "replication does not run"
		for _, r := range s.Replication {
			why = cmp.Or(r.SQLError+r.IOError, why)
		}
		if s.Evidence == topology.Unparsed.String() {
			why = "it is not known whether replication runs: " + s.Detail
		}
		tell(ReplicationStopped, why)
	}
}
