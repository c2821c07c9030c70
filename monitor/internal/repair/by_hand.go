package repair

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file has what the rules leave alone while an operator keeps the primary read-only. evidence.Watch decides who did that.

// WritesStoppedByHand reports whether an operator has set the primary read-only, and the policy respects that. No server is made
// writable meanwhile, because the operator may be stopping damage or moving the primary.
func (in *Input) WritesStoppedByHand() bool {
	return (in.KeepManualReadOnly || !in.Policy.EnforceWritable) && in.State.ByHand.StoppedPrimary(in.Snapshot) != nil
}

// awaitsOperator reports whether only an operator may make the primary writable. The writes of an unconfirmed server may be real
// ones, which that would turn into errant transactions.
func (in *Input) awaitsOperator() bool {
	_, primary := in.Current()
	i := in.unconfirmed()
	return in.WritesStoppedByHand() || i >= 0 && (!in.Servers[i].EverSeen || !topology.HasAll(in.Servers, primary, i))
}

// unconfirmed returns a server that may be the successor of the read-only primary, or a copy for a trial; -1 for none.
func (in *Input) unconfirmed() int {
	if p, _ := in.livePrimary(); p == nil || p.ReadOnly != topology.Yes {
		return -1
	}
	if i := slices.IndexFunc(in.Servers, func(sv topology.Server) bool { return sv.Unconfirmed && sv.Writable() }); i >= 0 {
		return i
	}
	return slices.IndexFunc(in.Servers, func(sv topology.Server) bool { return sv.Unconfirmed })
}

// ReopenedByResume names the server that becomes writable if the operator hands the primary back now; "" for none.
func (in *Input) ReopenedByResume() string {
	if p, _ := readOnlyPrimaryBeside(in, closedByResume(in)); p != nil && in.awaitsOperator() && keptWritable(in) {
		return p.Name
	}
	return ""
}

// closedByResume returns the replica that is set read-only once the operator has handed the primary back; -1 for none. The operator
// has opened that replica, but it still follows the primary and has taken no write, so closing it gives nothing up.
func closedByResume(in *Input) int {
	p, primary := in.livePrimary()
	if p == nil || !in.guardsReplicas() {
		return -1
	}
	for _, i := range in.Graph.Below(primary, false) {
		if sv := &in.Servers[i]; promotedByHand(in, sv) && in.available(sv) && topology.HasAll(in.Servers, primary, i) {
			return i
		}
	}
	return -1
}

// promotedByHand reports whether an operator has opened one other server instead of the read-only primary.
func promotedByHand(in *Input, sv *topology.Server) bool {
	alsoWritable := func(other topology.Server) bool { return other.Name != sv.Name && other.Writable() }
	return (in.WritesStoppedByHand() || sv.Unconfirmed) && in.State.ByHand.Opened(sv) && !slices.ContainsFunc(in.Servers, alsoWritable)
}

// movedFrom returns the primary that an operator may be replacing.
func movedFrom(in *Input) int {
	if stopped := in.State.ByHand.StoppedPrimary(in.Snapshot); stopped != nil {
		return in.Index(stopped.Name)
	}
	return in.Index(in.Primary.Current)
}

// caughtUp reports whether server i has all transactions of that primary.
func caughtUp(in *Input, i int) bool { return topology.HasAll(in.Servers, i, movedFrom(in)) }

// PassedOver says why a failover must wait: the primary has failed while an operator was promoting another server than the
// planned successor. The failover would give up the writes of that server. The result is "" otherwise.
func (in *Input) PassedOver(failed, successor string) string {
	if sv := in.Scene().Undecided(); sv != nil {
		return "an operator or another tool has opened " + sv.Name + ", which no other member follows; to make it the primary with " +
			"all that was written there, make it writable and run lockstepctl failover " + sv.Name + " --force; if it is only a copy, " +
			"set it read-only and run lockstepctl failover " + successor
	}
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
		if sv.Unconfirmed || !sv.Detached && (in.State.ByHand.Opened(sv) || detached && used) {
			return i
		}
	}
	return -1
}

// unfinishedMoveFaults says how to complete a move by hand that the monitor cannot adopt yet. The fault is the successor's,
// because it explains that server's other faults.
func unfinishedMoveFaults(in *Input) []snapshot.Fault {
	if i := in.unconfirmed(); i >= 0 {
		return []snapshot.Fault{unconfirmedFault(in, i)}
	}
	if !in.WritesStoppedByHand() {
		return nil
	}
	primary := movedFrom(in)
	from := in.Servers[primary].Name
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
		f.Remedy = "to complete that, remove the replication source of " + to + ", and follow lockstepctl explain"
	}
	if in.ReopenedByResume() == from && mayResume(in, primary).OK() {
		f.Remedy += "; to keep " + from + " as the primary, run lockstepctl resume"
		if i != closedByResume(in) {
			f.Remedy += ", and then rejoin " + to
		}
	}
	return []snapshot.Fault{f}
}

// unconfirmedFault says how to discard server i, which is the successor of the read-only primary or a copy. The catalog offers the
// switchover that confirms it instead.
func unconfirmedFault(in *Input, i int) snapshot.Fault {
	p, primary := in.Current()
	from, to := p.Name, in.Servers[i].Name
	f := snapshot.Fault{Code: evidence.CodeReadOnlyPrimary, Server: to, Case: report.Unconfirmed}
	f.Text = "the primary " + from + " is read-only, and "
	if in.WritesStoppedByHand() {
		f.Text = "an operator or another tool has set the primary " + from + " read-only, and "
	}
	f.Text += to + " has been opened; no other member follows " + to + ", so it may be only a copy and is not adopted"
	if !caughtUp(in, i) {
		f.Text += "; it lacks transactions of " + from
		f.Case |= report.MayHaveLostCommits
	}

	reopen := "lockstepctl resume"
	if !keptWritable(in) || !in.awaitsOperator() {
		reopen = strings.Join(append(lostSemiSync(in, primary), "SET GLOBAL read_only=0"), "; ") + " on " + from
	}
	if in.Servers[i].Writable() {
		reopen = "SET GLOBAL read_only=1 on " + to + " and then " + reopen
	}
	f.Remedy = "to discard the copy " + to + ", run " + reopen + "; lockstepctl explain then says how to restore " + to
	return f
}
