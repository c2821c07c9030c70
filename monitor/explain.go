package monitor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/assess"
	"github.com/lockstep-ha/lockstep/monitor/internal/checks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// explainer adds to the view of each tick what operators read: the findings of the checks, the verdict and the remedies.
// The view gets its health and its diagnoses later, each time that it is read.
type explainer struct {
	*parts
	checked bool // the background checks have answered, and all peers have been read, once
	barring barring
}

// explain completes a view that has its servers.
func (b *explainer) explain(v *View, s *snapshot.Snapshot, primary int) {
	placeGrants(v.Faults, s.Servers, primary)
	adviseOnDenials(v, s.Servers, b.Servers)
	findings := b.addFindings(v, s, primary)
	if v.Operations.Failed {
		v.Operations.Pending = cmp.Or(b.leader.Pending(), b.Failover.Verdict().Reason)
	}
	v.Operations.Pending = view.PendingReason(v)
	v.Faults = append(v.Faults, slices.Concat(passwordFaults(s.Servers, b.Env.Policy.ReplicationPassword), b.tooFew(s))...)
	b.Builder.AddMonitorFaults(v, s)
	b.addSpares(v, s)
	b.assess(v, s)
	b.Builder.AddBacklog(v, s, primary)
	v.Notes = append(v.Notes, b.cautions(s)...)
	b.Builder.AddStandby(v, s)
	b.trackOutage(v, s)
	completeRemedies(v, b.leader.Adviser(s), findings, b.barring.mayPass(v, s.Now))
	view.BlamePaths(v)
	policy := &b.Env.Policy
	view.FactsOf(v).LacksRebuildMethod = len(policy.RebuildCommand) == 0 && policy.RebuildUser == "" && !b.Planner.CustomRebuild
}

// addFindings adds the faults and notes of the other parts. The checks come last, because they refute some faults.
func (b *explainer) addFindings(v *View, s *snapshot.Snapshot, primary int) []snapshot.Fault {
	report := checks.Report{Notes: v.Notes, Transient: b.Builder.Disrupted(s), Members: b.List.Servers, NotAlone: b.leader.NotAlone()}
	for _, f := range v.Faults {
		report.Faults = append(report.Faults, findingOf(f))
	}
	report.Faults = slices.Concat(report.Faults, b.leader.Faults(s), b.Members.Faults(s))
	report.Notes = append(report.Notes, b.ListNotes()...)
	if slices.ContainsFunc(v.Monitors, func(p PeerView) bool { return p.Operates }) {
		report.Faults = append(report.Faults, b.Store.WatcherFaults()...)
	}
	report.ApplierChecks = b.Store.Primary.ApplierChecks(s.Servers)
	b.Checks.Report(s, &report)
	v.Faults, v.Notes, view.FactsOf(v).Supply = v.Faults[:0], report.Notes, report.Supply
	view.FactsOf(v).Deserted = b.Checks.Acks.Deserted()
	for _, f := range report.Faults {
		v.Faults = append(v.Faults, faultView(f))
	}
	if primary >= 0 && b.Env.Policy.ReplicationUser != "" {
		v.Notes = append(v.Notes, topology.UnprovenNames(s.Servers, s.Graph, primary)...)
	}
	view.FactsOf(v).Asking = report.Pending || watch.Discovering(b.Rosters)
	b.checked = b.checked || !view.FactsOf(v).Asking && anyUp(s.Servers)
	return report.Faults
}

// anyUp is false in a tick that can ask nothing, and so has no outstanding answers either.
func anyUp(servers []topology.Server) bool {
	return slices.ContainsFunc(servers, func(sv topology.Server) bool { return sv.Up() })
}

// assess adds the verdict on what would happen if the primary died now. The view must have its faults.
func (b *explainer) assess(v *View, s *snapshot.Snapshot) {
	sight := b.Builder.Sight(s)
	view.FactsOf(v).Leader = report.Leader(sight.Leader)
	unchecked := b.Checks.Failed(s.Servers)
	if !b.checked && anyUp(s.Servers) {
		unchecked = "the monitor has not finished its first checks of the servers"
	}
	if b.RoutingOnly {
		unchecked = watch.ReasonOnlyRoutes
	}
	lookups := lookupFaults(dialer.System, b.Config.Name, s.Servers)
	v.Faults = append(v.Faults, lookups...)
	blockers := append(lookupBlockers(lookups, s.Servers), b.Builder.TakeoverBlockers(s, sight.Primary)...)
	if f, lingers := b.Store.Pause.Lingering(s); lingers {
		blockers = append(blockers, readiness.Blocker{Code: f.Code, Server: f.Server, Text: f.Text, Remedy: f.Remedy})
	}
	addReadiness(v, assess.Input{
		Sight: sight, Voters: watch.Voters(s.Servers, s.Rows), ListStored: b.List.Version > 0, Monitors: blockers,
		NoSpareMonitor: b.spares.none(), UnknownAcknowledgers: b.Checks.Acks.UnknownClients(),
		LoginUnverified: b.Checks.Logins.Unverified(), Startups: b.Store.Startups.Get(),
		EpochKept: sight.Primary >= 0 && b.Store.Epoch.Kept(s.Servers, s.Servers[sight.Primary].Site),
	}, b.Failover.Gate(s, s.Now), unchecked)
}

// cautions are the notes on settings and votes that leave the cluster less protected.
func (b *explainer) cautions(s *snapshot.Snapshot) (notes []string) {
	p := &b.Env.Policy
	if p.AutoFailover && p.WriteProbe == "" {
		notes = append(notes, "a primary that answers but cannot commit (stalled storage, no semi-sync acknowledgement) is "+
			"not replaced; set write_probe")
	}
	if p.AutoFailover && !p.EnforceWritable && !p.FenceOnLostMajority {
		notes = append(notes, `a primary that restarts read-only stays read-only; set enforce_writable = "after_restart"`)
	}
	if t := s.Election.Tally; s.Election.Role == election.Primary && t.Mode == election.MajorityOfAll && t.Held == t.Needed &&
		t.Running < t.Total {
		notes = append(notes, fmt.Sprintf("%d of %d votes are held, and %d are needed: if one more server fails no monitor "+
			"can act, and no primary is published", t.Held, t.Total, t.Needed))
	}
	if b.Env.Timing.Unsafe() {
		notes = append(notes, fmt.Sprintf("failcount %d is below the smallest safe one, %d (allow_unsafe_failcount is set)",
			b.Env.Timing.Failcount, b.Env.Timing.SafeFailcount))
	}
	return notes
}
