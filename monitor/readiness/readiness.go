// Package readiness answers one question: if the primary died now, would an automatic failover end
// with a writable primary that has every acknowledged row? It runs the election's count and the
// planner's decisions on that assumption, and does no I/O.
//
// Programs use only what a monitor's view holds: [Verdict], [Blocker], [State], [Loss], [SiteLoss], [Outcome] and the Code
// constants.
package readiness

import (
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// State is the verdict in a word.
type State string

// States.
const (
	Ready    State = "ready"
	NotReady State = "not_ready"
	Unknown  State = "unknown" // nothing is known to be wrong, but something cannot be verified
)

// Loss says which acknowledged transactions a failover can lose.
type Loss string

// Kinds of loss.
const (
	LossNone         Loss = "none"
	LossFiltered     Loss = "filtered"     // what the filters of all servers leave out
	LossUnreplicated Loss = "unreplicated" // what no replica has received
	LossUnflushed    Loss = "unflushed"    // what the primary has not flushed to disk; only in a power failure
)

// Verdict says what would happen if the primary died now.
type Verdict struct {
	// Ready is true if there are no Blockers.
	Ready bool  `json:"ready"`
	State State `json:"state"`
	// Successor is the server that would be promoted, "" for none. Under load an equally suitable
	// replica may have received more by then.
	Successor string `json:"successor"`
	// CrashOutageMS and HangOutageMS estimate the write outage if the primary's process ends, and if it
	// freezes or its host vanishes. They are zero without a successor.
	CrashOutageMS int64 `json:"crash_outage_ms"`
	HangOutageMS  int64 `json:"hang_outage_ms"`
	// Loss is "" without a primary; LossDetail says it in words.
	Loss       Loss      `json:"loss"`
	LossDetail string    `json:"loss_detail"`
	Blockers   []Blocker `json:"blockers"`
	// PowerLoss is what can be lost if all servers crash at once and keep their disks; "" if that is unknown.
	PowerLoss       Loss   `json:"power_loss"`
	PowerLossDetail string `json:"power_loss_detail"`
	// PowerRisks are the servers whose settings do not keep commits in a power failure. They do not affect Ready.
	PowerRisks []Blocker `json:"power_risks"`
	// Sites says what the loss of each site would do. It is empty for a single site, and does not affect Ready.
	Sites []SiteLoss `json:"sites"`
	// Advice says how to shorten the outage, and what else to expect.
	Advice []string `json:"advice"`
}

// Blocker is a reason why a failover would not start, or might not end writable and complete.
type Blocker struct {
	// Code is stable; docs/reference/codes.md lists the codes.
	Code string `json:"code"`
	// Server is "" for the whole cluster.
	Server string `json:"server"`
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
}

// Input is what a monitor knows in one tick.
type Input struct {
	// Sight.Primary is negative if no server is the primary.
	Sight operation.Sight
	// Voters are the servers as the election sees them.
	Voters []election.Server
	// ListStored is set if the stored server list decides the votes, and not the configuration.
	ListStored bool
	// Monitors are the blockers that concern the monitors and not the servers, such as a pause.
	Monitors []Blocker
	// Faults are those of the view. The verdict weighs them together with those in Sight.Servers.
	Faults []Blocker
	// UnknownAcknowledgers counts the primary's semi-sync clients beyond the configured semi-sync replicas.
	UnknownAcknowledgers int
	// LoginUnverified is set if the replication account could not be shown to work from the monitor's host.
	LoginUnverified bool
	// Startups say how each server starts, and EpochKept is set if the epoch is stored outside the primary's site.
	Startups  map[string]evidence.Startup
	EpochKept bool
}

// Assess returns the verdict, and the forecast on which it rests.
func Assess(in Input) (Verdict, operation.Forecast) {
	if in.Sight.Primary < 0 {
		const reason = "no server is the primary"
		blocker := Blocker{Code: CodeNoPrimary, Text: reason, Remedy: "see docs/runbooks/no-failover.md#primary-lost"}
		return Blocked(append([]Blocker{blocker}, in.Monitors...)...), operation.Forecast{Reason: reason, Rejected: map[string]string{}}
	}
	f := operation.ForecastFailover(in.Sight)
	blockers := slices.Concat(in.Monitors, quorumBlockers(&in), primaryBlockers(&in))
	for _, o := range f.Obstacles {
		blockers = append(blockers, blocker(o.Server, o.Fault))
	}
	blockers = addFaultBlockers(&in, append(blockers, serverBlockers(&in)...))
	v := Blocked(slices.Concat(blockers, tlsBlockers(&in), policyBlockers(&in, &f))...)
	v.Successor, v.CrashOutageMS, v.HangOutageMS = f.Successor, f.Crash.Milliseconds(), f.Hang.Milliseconds()
	v.Loss, v.LossDetail = loss(&in)
	v.PowerLoss, v.PowerLossDetail = powerLoss(&in, v.Loss, v.LossDetail)
	v.LossDetail += restartRisk(&in)
	v.PowerRisks = powerRisks(in.Sight.Servers)
	v.Advice = advice(&in, &f)
	v.Sites = siteLosses(&in, v.Blockers)
	return v, f
}

// Blocked is the verdict that consists of some blockers.
func Blocked(blockers ...Blocker) Verdict {
	return Verdict{PowerRisks: []Blocker{}, Sites: []SiteLoss{}, Advice: []string{}}.with(blockers)
}

// Without is the verdict as it would be without the blockers of some codes.
func (v Verdict) Without(codes ...string) Verdict {
	return v.with(slices.DeleteFunc(slices.Clone(v.Blockers), func(b Blocker) bool { return slices.Contains(codes, b.Code) }))
}

// With is the verdict with one more blocker.
func (v Verdict) With(b Blocker) Verdict { return v.with(append(slices.Clip(v.Blockers), b)) }

func (v Verdict) with(blockers []Blocker) Verdict {
	v.Blockers, v.Ready, v.State = blockers, len(blockers) == 0, Unknown
	switch {
	case v.Ready:
		v.Blockers, v.State = []Blocker{}, Ready
	case slices.ContainsFunc(blockers, func(b Blocker) bool { return !report.IsUnverifiable(b.Code) }):
		v.State = NotReady
	}
	return v
}

func (in *Input) primary() *topology.Server { return &in.Sight.Servers[in.Sight.Primary] }

func loss(in *Input) (Loss, string) {
	s := &in.Sight
	switch l := evidence.LossOf(s.Servers, s.Graph, s.Primary, s.Workload.Exposed); {
	case l.Unreplicated != "":
		return LossUnreplicated, l.String()
	case l.Filtered != "":
		return LossFiltered, l.String()
	}
	return LossNone, "no acknowledged commit"
}

// restartRisk qualifies the loss if the failed primary would confirm commits of its own after a restart.
func restartRisk(in *Input) string {
	if !in.Sight.Revocation.StartsWritable {
		return ""
	}
	return "; but " + in.primary().Name + " starts writable, so what clients write to it directly after its restart is lost " +
		"(set read_only in its my.cnf)"
}

func advice(in *Input, f *operation.Forecast) []string {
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
		out = append(out, "the primary monitor shares a host or site with "+in.primary().Name+
			", so the time for a hang includes the takeover by another monitor")
	}
	if f.Successor != "" && in.Sight.Leader.Settling {
		out = append(out, "a failover takes longer until the primary monitor's new majority has settled")
	}
	if f.NoRevocation != "" {
		out = append(out, "silent_primary_delay would not apply: "+f.NoRevocation)
	}
	for _, name := range f.MayWaitFor {
		out = append(out, name+" is applying a long statement: if it alone receives the last transaction, the failover waits for that to end")
	}
	if f.Asynchronous {
		out = append(out, `after the failover semi-sync is off until a replica has caught up (no_acknowledger = "async")`)
	}
	return out
}
