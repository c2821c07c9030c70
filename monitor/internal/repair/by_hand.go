package repair

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file has what the rules leave alone while an operator keeps the primary read-only. evidence.Watch decides who did that.

// WritesStoppedByHand reports whether an operator has set the primary read-only, and the policy respects that. No server is made
// writable meanwhile, because the operator may be stopping damage or moving the primary.
func (in *Input) WritesStoppedByHand() bool {
	return (in.KeepManualReadOnly || !in.Policy.EnforceWritable) && in.State.ByHand.StoppedPrimary(in.Snapshot) != nil
}

// ReopenedByResume names the server that becomes writable if the operator hands the primary back now; "" for none.
func (in *Input) ReopenedByResume() string {
	if p, _ := readOnlyPrimary(in); p != nil && in.WritesStoppedByHand() && keptWritable(in) {
		return p.Name
	}
	return ""
}

// promotedByHand reports whether an operator who has stopped the primary's writes has opened one other server instead.
func promotedByHand(in *Input, sv *topology.Server) bool {
	alsoWritable := func(other topology.Server) bool { return other.Name != sv.Name && other.Writable() }
	return in.WritesStoppedByHand() && in.State.ByHand.Opened(sv) && !slices.ContainsFunc(in.Servers, alsoWritable)
}

// caughtUp reports whether server i has all transactions of the primary whose writes an operator has stopped.
func caughtUp(in *Input, i int) bool {
	return topology.HasAll(in.Servers, i, in.Index(in.State.ByHand.StoppedPrimary(in.Snapshot).Name))
}

// PassedOver says why a failover must wait: the primary has failed while an operator was promoting another server than the
// planned successor. The failover would give up the writes of that server. The result is "" otherwise.
func (in *Input) PassedOver(failed, successor string) string {
	for i := range in.Servers {
		sv := &in.Servers[i]
		if in.State.ByHand[failed].Change == evidence.WritesStopped && sv.Name != successor && in.State.ByHand.Opened(sv) {
			return "an operator or another tool has begun to promote " + sv.Name + ", which takes writes; " +
				"to complete that, remove its replication source"
		}
	}
	return ""
}

// readiedByHand reports whether an operator may be about to promote a replica, which has nothing left to apply.
func readiedByHand(in *Input, sv *topology.Server) bool {
	applies := func(link topology.Replication) bool { return sv.Unapplied(&link) > 0 }
	return in.WritesStoppedByHand() && !slices.ContainsFunc(sv.Replication, applies)
}

// intendedSuccessor returns the server that an operator has opened, or has detached and given a replica or writes; -1 for none.
func intendedSuccessor(in *Input, primary int) int {
	for i := range in.Servers {
		sv := &in.Servers[i]
		detached := sv.Up() && in.State.ByHand[sv.Name].Change == evidence.ChannelRemoved
		used := len(in.Graph.Replicas(i, false)) > 0 || !topology.HasAll(in.Servers, primary, i)
		if !sv.Detached && (in.State.ByHand.Opened(sv) || detached && used) {
			return i
		}
	}
	return -1
}

// unfinishedMoveFaults says how to complete a move by hand that the monitor cannot adopt yet. The fault is the successor's,
// because it explains that server's other faults.
func unfinishedMoveFaults(in *Input) []snapshot.Fault {
	if !in.WritesStoppedByHand() {
		return nil
	}
	from := in.State.ByHand.StoppedPrimary(in.Snapshot).Name
	primary := in.Index(from)
	i := intendedSuccessor(in, primary)
	if i < 0 {
		return nil
	}
	to := in.Servers[i].Name
	f := snapshot.Fault{Code: evidence.CodeReadOnlyPrimary, Server: to,
		Text: "an operator or another tool has set the primary " + from + " read-only, and has begun to promote " + to}
	giveUp := "shut down " + from + ", run SET GLOBAL read_only=0 on " + to + ", and follow lockstepctl explain"
	switch {
	case !caughtUp(in, i) && !topology.HasAll(in.Servers, primary, i):
		f.Text += ", which lacks transactions of " + from + " and has taken writes"
		f.Remedy = "save the transactions of the server that you give up (docs/runbooks/errant.md); to keep " + from +
			", run SET GLOBAL read_only=0 there and rebuild " + to + "; to keep " + to + ", " + giveUp
		return []snapshot.Fault{f}
	case !caughtUp(in, i):
		f.Text += ", which lacks transactions of " + from
		f.Remedy = "make " + to + " replicate them first; to give them up instead, " + giveUp
	case !in.Servers[i].Writable():
		f.Remedy = "to complete that, run SET GLOBAL read_only=0 on " + to
	default:
		f.Text += ", which takes the writes of direct clients"
		f.Remedy = "to complete that, remove the replication source of " + to + ", and make " + from + " replicate from it"
	}
	if in.ReopenedByResume() == from && mayResume(in, primary).OK() {
		f.Remedy += "; to keep " + from + " as the primary, run lockstepctl resume, and then rejoin " + to
	}
	return []snapshot.Fault{f}
}
