package watch

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/checks"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file alone turns what the probes saw into what the later phases read: first the records, then the findings of
// the checks, and last the verdicts that follow from both.

// check advances the background checks and returns a copy of the probes with all that is known besides.
// Later phases only read that copy.
func (w *Watcher) check(ctx context.Context, fleet *executor.Fleet, probes []topology.Server, rows []locks.Row) []topology.Server {
	servers, now, primary := slices.Clone(probes), w.clock.Now(), w.Publisher.Primary().Current
	for i := range servers {
		sv := &servers[i]
		sv.Settings = w.Servers[i].Settings
		w.Store.Annotate(sv)
		sv.Witness = members.IsWitness(sv, servers)
		w.Members.Annotate(sv)
		w.Runner.Annotate(sv, now)
		w.Failover.Annotate(sv)
	}
	topology.MarkDuplicates(servers)
	w.Store.Detached.Annotate(servers)
	w.Store.Primary.ObserveTLS(servers)
	var local []string
	if !w.Config.Passive { // it announces nothing
		local = w.place.localServers(servers)
	}
	w.Checks.Poll(ctx, checks.Input{
		Now: now, Fleet: fleet, Servers: servers, Rows: rows, Lockless: w.Config.Quorum == election.None,
		Leads: w.elector.leads(), Primary: primary, TLS: w.Store.Primary.ReplicationTLS(), Moving: w.Runner.Moving(),
		Released: w.Runner.Released, Crashed: w.Store.State().Crashed, Rollovers: w.Store.Rollovers.Get(), Doubts: w.Store.Doubt.News(),
		Recorded: w.Store.State().Primary, Reported: view.FactsOf(w.Views.Load()).Received.Report, Local: local,
		ErrantChanges: w.Store.ErrantChanges.Get(), Dater: w.dater(fleet),
	})
	w.trackReach(servers, local, now)
	w.reach.annotate(servers)
	for i := range servers {
		w.Checks.Annotate(&servers[i], primary)
		if rows, cause := w.Checks.UnloggedRows(servers[i].Name); rows != "" {
			w.Store.Unlogged.Note(servers[i].Name, rows, cause)
		}
		w.Store.Unlogged.Annotate(&servers[i])
		if w.Checks.TablesUnseen(servers[i].Name) {
			w.Store.Unchecked.Note(servers[i].Name)
		}
	}
	w.Store.Doubt.Note(w.Checks.Doubts())
	w.Store.Rollovers.Note(w.Checks.Rollovers())
	w.Checks.Binlogs.Annotate(servers)
	drainUnfit(servers, primary, &w.Env.Policy)
	drainFiltered(servers, primary, &w.Env.Policy)
	return w.judge(servers, now)
}

// dater is nil for a fleet whose servers need not be at the configured addresses, and in a watcher without an actor.
func (w *Watcher) dater(fleet *executor.Fleet) executor.BinlogDater {
	if dater, ok := w.Planner.Binlogs.(executor.BinlogDater); ok && fleet.Visitor != nil {
		return dater
	}
	return nil
}

// judge derives the evidence against a primary that answers and has failed all the same. It changes no server of its
// input, and only one that is up gets a verdict, so that none replaces another.
func (w *Watcher) judge(observed []topology.Server, now time.Duration) []topology.Server {
	judged := observed
	i, detail := w.Checks.Writes.Stalled(observed)
	if i >= 0 && !w.actor.AwaitsReplica(observed, i, w.Checks.Logins.Works(observed[i].Name)) {
		judged = withEvidence(observed, i, topology.WriteFailed, detail)
	}
	switching := w.Runner.Moving() && w.Runner.Current().Plan.Kind != operation.Failover
	if i, detail = w.Publisher.Outdated(judged, now, w.timing, switching); i >= 0 && judged[i].Name != w.stoppedByHand(judged) {
		return withEvidence(judged, i, topology.Outdated, detail)
	}
	if i = snapshot.Index(judged, w.Publisher.Primary().Current); i >= 0 && judged[i].Up() && judged[i].Rescue.RefusesWrites {
		return withEvidence(judged, i, topology.InRescueMode, judged[i].Rescue.String())
	}
	if i, detail = w.Failover.CrashLooping(judged, w.Publisher.Primary().Current, now, w.Runner.Moving()); i >= 0 {
		return withEvidence(judged, i, topology.CrashLoop, detail)
	}
	if i, detail = w.actor.Ousted(judged); i >= 0 {
		return withEvidence(judged, i, topology.WriteFailed, detail)
	}
	return judged
}

// stoppedByHand names the primary if an operator has set it read-only, and the policy respects that. Such a server has lost
// nothing: what the others have beyond it comes from the operator's new primary.
func (w *Watcher) stoppedByHand(servers []topology.Server) string {
	state := w.Store.State()
	i := snapshot.Index(servers, state.Primary)
	if w.Env.KeepManualReadOnly && i >= 0 && state.ByHand[state.Primary].StopsWrites(&servers[i]) {
		return state.Primary
	}
	return ""
}

func withEvidence(servers []topology.Server, i int, e topology.Evidence, detail string) []topology.Server {
	return snapshot.Amend(servers, i, func(s *topology.Server) { s.Evidence, s.Detail = e, detail })
}

// drainUnfit keeps new readers away from the replicas that evidence.MayServe refuses, and from those with little disk
// space if the policy says so. The ports, the router, the health checks and rolling all follow the resulting labels.
func drainUnfit(servers []topology.Server, current string, policy *operation.Policy) {
	var primary *topology.Server
	if i := snapshot.Index(servers, current); i >= 0 {
		primary = &servers[i]
	}
	for i := range servers {
		sv := &servers[i]
		labelled := evidence.TaintOf(sv, nil).Has(evidence.Absent) // as no replica at all
		unfit := !labelled && !evidence.MayServe(sv, primary, evidence.Reads).OK()
		sv.Drain = sv.Drain || sv != primary && (unfit || sv.LowDisk != "" && policy.DrainOnLowDisk)
	}
}

// drainFiltered does the same for the replicas that lack rows because of a filter.
func drainFiltered(servers []topology.Server, current string, policy *operation.Policy) {
	scene := evidence.Scene{Servers: servers, Graph: topology.NewGraph(servers), Primary: snapshot.Index(servers, current)}
	for i := range servers {
		servers[i].Drain = servers[i].Drain || drainingFilter(scene, i, policy) != ""
	}
}

// drainingFilter names the filter for which server i gets no readers; "" for none.
func drainingFilter(scene evidence.Scene, i int, policy *operation.Policy) string {
	if slices.Contains(policy.MayDiffer, evidence.FiltersMayDiffer) || slices.Contains(policy.MayDiffer, operation.AllMayDiffer) {
		return ""
	}
	return scene.Omitted(i)
}
