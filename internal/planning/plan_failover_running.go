package planning

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// This file has what a failover needs if the old primary is still running.
//
// While an operator's failover replaces a primary that answers, the monitor counts that server as failing the write probe,
// even if it recovers. The next tick releases the primary lock. The usual steps follow, with these differences:
//
//   - The plan is made without --force, so it omits no check. Only if that plan is refused can --force override the
//     refusal.
//   - All replicas are repointed before the promotion, so that none can acknowledge for the old primary after a restart.
//   - The primary may be confirming commits all the while, so the replicas stop receiving in turn. Without lossless
//     semi-sync, the successor also gets statementLimit to receive what the primary has logged.
//   - The promotion waits until the other monitors have noticed the released lock, and not for failcount.

// fenceOldPrimary stops writes on a failed primary that still answers.
func (f *failoverPlanner) fenceOldPrimary() []Step {
	from := f.from
	if !from.Evidence.Reachable() {
		return nil
	}
	// Writes on a primary that has restarted could reuse GTIDs that other servers have, or lack semi-sync.
	reversible := from.Evidence == topology.WriteFailed && (f.r.Automatic || f.interruptsWrites())
	kill := killClients("kill client connections", from, "open client transactions on "+from.Name+" cannot commit later")
	if from.Flavor == topology.MariaDB && from.Evidence == topology.WriteFailed && f.onlyReplicasConfirm() {
		kill.action = killIfReadOnly{kill.action}
	}
	seal := newSetReadOnly(f.c, from).reversibleIf(reversible).step(from.Name).asOptional()
	// Without the kill, which could end the saving of the data, read_only has to take effect: the server still accepts writes for
	// other engines than InnoDB. A server that accepts all writes gets the kill, because some clients can bypass read_only.
	mayStayWritable := from.ReadOnly != topology.Yes && (from.Evidence == topology.WriteFailed || f.r.Force)
	if from.Rescue.RefusesWrites && !mayStayWritable {
		seal.optional = from.ReadOnly == topology.Yes
		return []Step{seal}
	}
	return []Step{seal, kill}
}

// onlyReplicasConfirm reports whether the old primary's commits wait once its replicas have left, as far as is known.
func (f *failoverPlanner) onlyReplicasConfirm() bool {
	return f.semiSync.Weakness() == "" && f.c.Workload.UnknownAcknowledgers == 0
}

// killIfReadOnly is the kind of step that kills the clients of a MariaDB primary only if no commit is running there. A killed
// commit that waits for the binary log skips its wait for an acknowledgement later, for every client that joins its group.
type killIfReadOnly struct{ action }

func (k killIfReadOnly) poll(x *execution) result {
	switch s := x.server(); {
	case !s.Up() && !s.Evidence.Reachable():
		return done("connections could not be listed: " + s.Why())
	case s.SeenAt < x.lane.attempt.began:
		return waitFor(s.Name + " has not answered since")
	case s.ReadOnly != topology.Yes:
		return done("none is killed, because that would confirm the commits that are still running")
	}
	return k.action.poll(x)
}

// mayBeCommitting reports whether an operator replaces a primary that may be confirming commits all the while.
func (f *failoverPlanner) mayBeCommitting() bool {
	e := f.from.Evidence
	return !f.r.Automatic && !f.r.Revoke && (e == topology.WriteFailed || e == topology.TooManyConnections)
}

// interruptsWrites reports whether an operator's failover sets a writable primary read-only.
func (f *failoverPlanner) interruptsWrites() bool {
	return f.mayBeCommitting() && f.from.Evidence.Reachable() && f.from.ReadOnly == topology.No
}

// stopInTurn stops the IO threads of all replicas, and that of the donor last, so that no other replica overtakes the donor.
func (f *failoverPlanner) stopInTurn(donor topology.Server) []Step {
	i, from := f.c.Index(donor.Name), f.from.Name
	others := slices.DeleteFunc(slices.Clone(f.c.Graph.Replicas(f.c.Primary, false)), func(j int) bool { return j == i })
	what, until := "no other replica has received more", mostAdvanced(donor.Name, from, f.abandoned...)
	if f.exposure() != "" {
		what, until = "it has received what "+from+" has logged", all(until, receivedLog(donor.Name, from))
	}
	catchUp := waitStep("receive last commits", donor.Name, what, statementLimit, donor.Name+" is the most advanced replica", until)
	return slices.Concat(f.stopIOThreads(others, ""), []Step{catchUp.asOptional()}, f.stopIOThreads([]int{i}, donor.Name))
}

// receivedLog holds when a replica has received what its source had logged when the wait began, or can receive no more.
func receivedLog(server, source string) condition {
	var logged *gtid.Position
	return func(c Cluster, _ time.Duration) (bool, string) {
		c = c.withPrimary(source)
		if logged == nil {
			logged = new(c.Servers[c.Primary].BinlogPos)
		}
		i := c.Index(server)
		id := c.Facts().Lacking(i, *logged)
		return id == "" || !c.Facts().Connected(i), server + " has not received " + id
	}
}

// lossNotes tell an operator whether replacing such a primary can lose a confirmed commit.
func (f *failoverPlanner) lossNotes(successor int, early earlyRepointing) []string {
	if !f.mayBeCommitting() {
		return nil
	}
	if why := f.lossRisk(successor, early); why != "" {
		if n := len(f.k.overrides); n > 0 { // the operator accepts the note, and must be asked again if there are more
			why += fmt.Sprintf(" (overridden checks: %d)", n)
		}
		return []string{"confirmed commits CAN BE LOST: " + why}
	}
	promise := "no confirmed commit is lost: " + f.from.Name + " uses lossless semi-sync, and its replicas stop acknowledging first"
	if f.from.Evidence == topology.TooManyConnections {
		promise += "; this assumes that its semi-sync settings and clients have not changed since it last admitted the monitor"
	}
	return []string{promise}
}

// exposure says why the old primary may have the only copy of a confirmed commit; "" if it cannot.
func (f *failoverPlanner) exposure() string {
	settings := f.semiSync
	if f.from.ReadOnly == topology.No { // the recorded settings may not be in force, as after a restart or a promotion by hand
		settings = f.from.SemiSync
	}
	switch weak := settings.Weakness(); {
	case weak != "":
		return f.from.Name + " can confirm commits that no replica has: " + weak
	case f.c.Workload.Exposed:
		return f.from.Name + " may have confirmed commits that no replica has yet, as while semi-sync was off"
	}
	return ""
}

// waivedSafeguard says why the plan may miss a commit although a replica has acknowledged it; "" if it cannot.
func (f *failoverPlanner) waivedSafeguard() string {
	switch {
	case f.r.Force:
		return "checks that protect confirmed commits are overridden"
	case f.pl.p.RelayLog == operation.RelayLogProceed:
		return "relay_log is proceed"
	case !f.c.Revocation.AcknowledgersKnown:
		return "not all semi-sync clients of " + f.from.Name + " are known, and another one could acknowledge its commits"
	}
	return ""
}

// lossRisk says why the successor may lack a commit that the old primary has confirmed or will confirm; "" if it cannot.
func (f *failoverPlanner) lossRisk(successor int, early earlyRepointing) string {
	if why := cmp.Or(f.exposure(), f.waivedSafeguard()); why != "" {
		return why
	}
	for _, i := range f.couldReconnect(successor) {
		switch s := &f.c.Servers[i]; {
		case !s.Up():
			return s.Name + " does not answer, and could acknowledge commits of " + f.from.Name
		case f.needsLastingFence() && !slices.Contains(early.replicas, s.Name):
			return s.Name + " cannot be repointed first, and would acknowledge commits of " + f.from.Name +
				" if its replication started again"
		}
	}
	return ""
}
