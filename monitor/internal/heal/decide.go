package heal

import (
	"cmp"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor/internal/heal/salvage"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Symptoms are what the repairs have found out about a server.
type Symptoms struct {
	// Stuck is true if it cannot be set read-only because commits wait for an acknowledgement.
	Stuck bool
	// Refusal is the code with which its last rejoin was refused.
	Refusal string
}

// facts are all that the decision about one server depends on.
type facts struct {
	Symptoms
	now    time.Duration
	policy *operation.Policy
	state  *store.State
	server *topology.Server
	// rebuilds are those of the current servers.
	rebuilds map[string]store.Rebuild
	// idle is true if another server is the advertised, writable primary and no operation is running.
	idle        bool
	hasReplicas bool
	needsVote   string
	// filteredRows is known without a plan, which would scan the tables of the other servers at each attempt.
	filteredRows string
	// claimed is true if this monitor has recorded the last attempt and has not begun it yet.
	claimed bool
	// irreversible is true while the last flashback counts as refused.
	irreversible bool
	// crashRemains is the result of the function crashRemains.
	crashRemains bool
}

// decide returns the action to take now, or "". obstacle is set if an operator should know why there is none.
func decide(f facts) (action operation.Kind, obstacle string) {
	if action = needed(f); action == "" || !f.idle {
		return "", ""
	}
	if action == operation.Flashback && restartHeals(f) {
		return operation.Restart, ""
	}
	if obstacle = obstacleTo(f, action); obstacle != "" {
		return "", obstacle
	}
	return action, ""
}

func obstacleTo(f facts, action operation.Kind) string {
	return cmp.Or(suspended(f.state, f.server), hazard(f, action), rateLimit(f, action))
}

// restartHeals reports whether a restart may run now, and would remove the stuck commits. A flashback commits them
// before it can see those that are queued, and no restart removes them if it then has to refuse.
func restartHeals(f facts) bool {
	truncates := f.server.Flavor == topology.MariaDB && f.server.Durability.Truncates == topology.Yes
	return f.Stuck && truncates && len(f.policy.RestartCommand) > 0 && obstacleTo(f, operation.Restart) == ""
}

// rebuildFollows reports whether only the stuck commits keep an automatic rebuild from starting, and no restart can end them.
func rebuildFollows(f facts) bool {
	return f.Stuck && f.policy.AutoRebuild && len(f.policy.RestartCommand) == 0 && obstacleTo(f, operation.Rebuild) == ""
}

func needed(f facts) operation.Kind {
	sv := f.server
	flashesBack := f.policy.AutoFlashback && !f.irreversible
	switch _, deposed := f.state.Deposed[sv.Name]; {
	case !deposed || !sv.Up() || evidence.TaintOf(sv, nil).Has(evidence.Absent):
	case sv.Rescue.On(): // someone is saving its data, and the fault rescue_mode says so
	case flashesBack && f.Stuck: // the server itself shows whether all of its surplus still waits
		return operation.Flashback
	case sv.Barred.Code == string(members.Joining): // it may be back after a recovery, with confirmed commits
	case flashesBack && sv.ReadOnly == topology.Yes && f.Refusal == "errant":
		return operation.Flashback
	case f.Stuck && len(f.policy.RestartCommand) > 0:
		return operation.Restart
	case f.Stuck || sv.ReadOnly != topology.Yes: // its history is not final
	case f.policy.AutoRebuild && diverged(f.Refusal, f.crashRemains):
		return operation.Rebuild
	}
	return ""
}

// diverged reports whether only a new copy of the data resolves a refused rejoin.
func diverged(refusal string, crashRemains bool) bool {
	return refusal == "errant" || refusal == "gtid" || refusal == codeUnlogged && crashRemains
}

const codeUnlogged = "unlogged_rows"

// crashRemains reports whether the unlogged rows of a former primary may be deleted although no save has them.
// After a lossless failover, the primary has every write that was confirmed, so no client was told of these.
func crashRemains(s *snapshot.Snapshot, state *store.State, name string) bool {
	sv, primary, deposed := s.Server(name), s.Server(s.Primary.Current), state.Deposed[name]
	if primary == nil || !deposed.Lossless || !evidence.OnlyInterrupted(sv, primary, state.UnloggedCauses) {
		return false
	}
	if deposed.ShutDown || state.Confirmation(name).Confirmed {
		// Whatever ends a wait confirms only what has been logged, and a synchronized log still shows all of that.
		return sv.Durability.SyncBinlog == topology.Yes && committedNoMore(sv, primary)
	}
	return true
}

// These obstacles have remedies of their own.
const (
	diskIsFull    = "its disk is full"
	whilePaused   = "automatic operations are paused"
	inMaintenance = "it is in maintenance"
)

func suspended(state *store.State, sv *topology.Server) string {
	switch {
	case state.Paused:
		return whilePaused
	case sv.Maintenance:
		return inMaintenance
	case sv.Rescue.On():
		return sv.RescueMode().Text
	}
	return ""
}

func hazard(f facts, action operation.Kind) string {
	for _, r := range f.rebuilds {
		if r.Phase != operation.Over && action != operation.Flashback {
			return "the rebuild of another server has not finished"
		}
	}
	switch sv := f.server; {
	case f.state.Deposed[sv.Name].Modified:
		return "an operator has to decide about transactions that it did not write as the primary"
	case sv.NoSpace:
		return diskIsFull
	case f.hasReplicas:
		return "a replica is connected to it"
	case action == operation.Rebuild && (len(sv.Replication) > 0 || !sv.ReplicationKnown):
		return "it has a replication channel, so it may have been written to as a replica"
	case action == operation.Rebuild && f.filteredRows != "":
		return f.filteredRows
	case action == operation.Flashback: // the server keeps running
		return ""
	}
	return f.needsVote
}

func rateLimit(f facts, action operation.Kind) string {
	last, interval := f.state.Healing, f.policy.HealInterval
	same := last.Server == f.server.Name
	switch {
	case action == operation.Flashback:
	case last.Server == "" || f.now-f.state.HealingAt >= interval:
	case same && f.claimed:
	case same && last.Action == operation.Restart && action == operation.Rebuild:
	default:
		return fmt.Sprintf("the %s of %s began less than %v ago (heal_interval)", last.Action, last.Server, interval)
	}
	return ""
}

// writtenWhileReadOnly reports whether a privileged account has written between two probes.
func writtenWhileReadOnly(before, now *topology.Server) bool {
	standalone := len(before.Replication)+len(now.Replication) == 0 && before.Rebuilding+now.Rebuilding == ""
	final := before.ReadOnly == topology.Yes && before.Committing.IsEmpty()
	return before.Up() && now.Up() && standalone && final && !salvage.Covers(before.BinlogState, now.BinlogState)
}

// basis is the pair of probes that a save started from.
type basis struct{ server, primary topology.Server }

// outdated says why the save may no longer have everything that only the server has.
func (b *basis) outdated(sv, primary *topology.Server) string {
	switch {
	case primary == nil || primary.Name != b.primary.Name:
		return "the primary has changed"
	case !salvage.Covers(primary.BinlogState, b.primary.BinlogState):
		return "the primary has lost transactions"
	case !sv.Up():
		return "it does not answer"
	case !evidence.BootOf(sv).Same(evidence.BootOf(&b.server)):
		return "it has restarted"
	case !sv.BinlogState.Equal(b.server.BinlogState) || !sv.Committing.Equal(b.server.Committing):
		return "it was written to after its transactions were saved"
	case sv.Writable() && !b.server.Writable():
		return "it was made writable"
	}
	return ""
}

// overridable reports whether an automatic rebuild may ignore a refusal. The transactions are saved, and
// connection pools never leave a former primary by themselves.
func overridable(r operation.Refusal) bool { return r.Code == "only_there" || r.Code == "has_clients" }
