// Package assess answers one question: if the primary died now, would an automatic failover end with a writable primary
// that has every acknowledged row? It runs the election's count and the planner's decisions on that assumption, and does no I/O.
package assess

import (
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// Input is what a monitor knows in one tick.
type Input struct {
	// Sight.Primary is negative if no server is the primary.
	Sight planning.Sight
	// Voters are the servers as the election sees them.
	Voters []election.Server
	// ListStored is set if the stored server list decides the votes, and not the configuration.
	ListStored bool
	// Monitors are the blockers that concern the monitors and not the servers, such as a pause.
	Monitors []readiness.Blocker
	// NoSpareMonitor is set if no other monitor is known that could take over and fail over.
	NoSpareMonitor bool
	// Faults are those of the view. The verdict weighs them together with those in Sight.Servers.
	Faults []readiness.Blocker
	// UnknownAcknowledgers counts the primary's semi-sync clients beyond the configured semi-sync replicas.
	UnknownAcknowledgers int
	// LoginUnverified is set if the replication account could not be shown to work from the monitor's host.
	LoginUnverified bool
	// Startups say how each server starts, and EpochKept is set if the epoch is stored outside the primary's site.
	Startups  map[string]evidence.Startup
	EpochKept bool
}

// Readiness returns the verdict, and the forecast on which it rests.
func Readiness(in Input) (readiness.Verdict, planning.Forecast) {
	if in.Sight.Primary < 0 {
		const reason = "no server is the primary"
		blocker := readiness.Blocker{Code: readiness.CodeNoPrimary, Text: reason, Remedy: "see docs/runbooks/no-failover.md#primary-lost"}
		return readiness.Blocked(append([]readiness.Blocker{blocker}, in.Monitors...)...),
			planning.Forecast{Reason: reason, Rejected: map[string]string{}}
	}
	sight := in.Sight
	sight.Leader.BesidePrimary = sight.Leader.BesidePrimary && !in.NoSpareMonitor // the time for a hang includes no takeover then
	f := planning.ForecastFailover(sight)
	blockers := slices.Concat(in.Monitors, quorumBlockers(&in), primaryBlockers(&in))
	for _, o := range f.Obstacles {
		blockers = append(blockers, blocker(o.Server, o.Fault))
	}
	blockers = addFaultBlockers(&in, append(blockers, serverBlockers(&in)...))
	v := readiness.Blocked(slices.Concat(blockers, tlsBlockers(&in), policyBlockers(&in, &f))...)
	v.Successor, v.CrashOutageMS, v.HangOutageMS = f.Successor, f.Crash.Milliseconds(), f.Hang.Milliseconds()
	v.Loss, v.LossDetail = loss(&in)
	v.PowerLoss, v.PowerLossDetail = powerLoss(&in, v.Loss, v.LossDetail)
	v.LossDetail += restartRisk(&in)
	v.PowerRisks = powerRisks(in.Sight.Servers)
	v.Advice = advice(&in, &f)
	v.Sites = siteLosses(&in, v.Blockers)
	return v, f
}

func (in *Input) primary() *topology.Server { return &in.Sight.Servers[in.Sight.Primary] }

func loss(in *Input) (readiness.Loss, string) {
	s := &in.Sight
	switch l := evidence.LossOf(s.Servers, s.Graph, s.Primary, s.Workload.Exposed); {
	case l.Unreplicated != "":
		return readiness.LossUnreplicated, l.String()
	case l.Filtered != "":
		return readiness.LossFiltered, l.String()
	}
	return readiness.LossNone, "no acknowledged commit"
}

// restartRisk qualifies the loss if the failed primary would confirm commits of its own after a restart.
func restartRisk(in *Input) string {
	if !in.Sight.Revocation.StartsWritable {
		return ""
	}
	return "; but " + in.primary().Name + " starts writable, so what clients write to it directly after its restart is lost " +
		"(set read_only in its my.cnf)"
}

func advice(in *Input, f *planning.Forecast) []string {
	out := []string{}
	switch {
	case f.Successor == "" || f.CrashIsProven:
	case !in.primary().Writable(): // its semi-sync settings are unknown or not yet restored
	case in.primary().SemiSync.Weakness() != "":
		out = append(out, "a crash takes as long as a hang, because a firewall could fake it; to fail over after dead_primary_delay, "+
			`use semi-sync that never falls back (docs/setup/servers.md), `+
			`or accept the risk with trust_evidence = true or quorum = "majority_of_running"`)
	default:
		out = append(out, "a crash takes as long as a hang until all replicas answer")
	}
	if f.Successor != "" && in.Sight.Leader.BesidePrimary {
		consequence := ", so the time for a hang includes the takeover by another monitor"
		if in.NoSpareMonitor {
			consequence = ", and no other monitor is seen that can fail over: if that host or site is lost, there is no failover"
		}
		out = append(out, "the primary monitor shares a host or site with "+in.primary().Name+consequence)
	}
	if f.Successor != "" && in.Sight.Leader.Settling {
		out = append(out, "a failover takes longer until the primary monitor's new majority has settled")
	}
	if f.NoRevocation != "" {
		out = append(out, "silent_primary_delay would not apply: "+f.NoRevocation)
	}
	for _, name := range f.MayWaitFor {
		out = append(out,
			name+" is applying a long statement: if it alone receives the last transaction, the failover waits for that to end")
	}
	if f.Asynchronous {
		out = append(out, "after the failover semi-sync is off until a replica has caught up")
	}
	return out
}
