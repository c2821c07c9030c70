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

// promotedByHand reports whether an operator who has stopped the primary's writes has opened server i instead. A server that
// lacks transactions or still replicates does not count, because a failover would give up its writes.
func promotedByHand(in *Input, i int) bool {
	sv := &in.Servers[i]
	alsoWritable := func(other topology.Server) bool { return other.Name != sv.Name && other.Writable() }
	if !in.WritesStoppedByHand() || !in.State.ByHand.Opened(sv) || slices.ContainsFunc(in.Servers, alsoWritable) {
		return false
	}
	return len(in.Graph.Follows(i)) == 0 && topology.HasAll(in.Servers, i, in.Index(in.State.ByHand.StoppedPrimary(in.Snapshot).Name))
}

// readiedByHand reports whether an operator may be about to promote a replica, which has nothing left to apply.
func readiedByHand(in *Input, sv *topology.Server) bool {
	applies := func(link topology.Replication) bool { return sv.Unapplied(&link) > 0 }
	return in.WritesStoppedByHand() && !slices.ContainsFunc(sv.Replication, applies)
}

// intendedSuccessor returns the server that an operator has opened, or detached and given a replica; -1 for none.
func intendedSuccessor(in *Input) int {
	for i := range in.Servers {
		sv := &in.Servers[i]
		detached := sv.Up() && in.State.ByHand[sv.Name].Change == evidence.ChannelRemoved
		if in.State.ByHand.Opened(sv) || detached && len(in.Graph.Replicas(i, false)) > 0 {
			return i
		}
	}
	return -1
}

// unfinishedMoveFaults says how to complete a move by hand that the monitor cannot adopt yet.
func unfinishedMoveFaults(in *Input) []snapshot.Fault {
	i := intendedSuccessor(in)
	if i < 0 || !in.WritesStoppedByHand() {
		return nil
	}
	from, to := in.State.ByHand.StoppedPrimary(in.Snapshot).Name, &in.Servers[i]
	f := snapshot.Fault{Code: evidence.CodeReadOnlyPrimary, Server: from,
		Text: "an operator or another tool has set the primary " + from + " read-only, and has begun to promote " + to.Name}
	giveUp := "shut down " + from + ", run SET GLOBAL read_only=0 on " + to.Name + ", and follow lockstepctl explain"
	switch complete := topology.HasAll(in.Servers, i, in.Index(from)); {
	case !complete && !topology.HasAll(in.Servers, in.Index(from), i):
		f.Text += ", which lacks transactions of " + from + " and has taken writes"
		f.Remedy = "save the transactions that only " + from + " has (docs/runbooks/errant.md); then " + giveUp
	case !complete:
		f.Text += ", which lacks transactions of " + from
		f.Remedy = "make " + to.Name + " replicate them first; to give them up instead, " + giveUp
	case !to.Writable():
		f.Remedy = "to complete that, run SET GLOBAL read_only=0 on " + to.Name
	default:
		f.Remedy = "to complete that, remove the replication source of " + to.Name + ", and make " + from + " replicate from it"
	}
	if in.ReopenedByResume() == from && mayResume(in, in.Index(from)).OK() {
		f.Remedy += "; to keep " + from + " as the primary, run lockstepctl resume, and then rejoin " + to.Name
	}
	return []snapshot.Fault{f}
}
