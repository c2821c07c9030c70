package view

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// NotChecked is the blocker of a monitor that does not know enough for a verdict.
func NotChecked(reason string) readiness.Blocker {
	return readiness.Blocker{Code: readiness.CodeNotChecked, Text: reason, Remedy: "wait a moment; if this lasts, see the monitor's log"}
}

// The remedies for names that do not resolve.
const (
	LookupRemedy = "repair the name servers in /etc/resolv.conf, or list the servers in /etc/hosts"
	// Container platforms withdraw the name of a server that has stopped.
	UnresolvedRemedy = LookupRemedy + "; start any server that has stopped"
)

// RecoverRemedy ends every remedy for a lost majority.
const RecoverRemedy = "If they are lost for good, read about a recovery: lockstepctl recover --help"

// HolderBlockers says why the primary monitor may not fail over. disabled is true if auto_failover is off in this monitor.
func HolderBlockers(v *View, disabled bool) []readiness.Blocker {
	holder := v.holderName()
	one := func(code, text, remedy string) []readiness.Blocker {
		return []readiness.Blocker{{Code: code, Text: text, Remedy: remedy}}
	}
	switch untrusted, blocking := untrustedLocks(v); {
	case blocking:
		return one(untrusted.Code, untrusted.Text, untrusted.Remedy)
	case v.Holder == HolderUnknown:
		return one(readiness.CodeHolderUnknown,
			"an older Lockstep or a MaxScale holds the locks, and it is unknown whether it would fail over",
			"check its auto_failover, upgrade it, or run release-locks there")
	case disabled && v.Holder == HolderCanFailOver:
		return one(readiness.CodeHolderUnknown, "auto_failover is off in this monitor; the primary monitor "+holder+" has it on",
			"ask "+holder)
	case disabled:
		return one(readiness.CodeAutoFailoverOff, "auto_failover is off", "set auto_failover = true")
	case v.Holder == HolderCannotFailOver:
		return one(readiness.CodeHolderUnable, "the primary monitor "+holder+" has auto_failover off",
			"run a monitor with auto_failover = true, to which it hands over; or set that in "+holder)
	case v.Holder == HolderNone:
		return one(readiness.CodeNoHolder, noHolderText(v), noHolderRemedy(v)+"; see docs/runbooks/majority-lost.md")
	}
	return nil
}

// noHolderText does not call a majority absent that may include the locks on silent servers.
func noHolderText(v *View) string {
	unseen := human.List(v.silentVoters(), "and")
	switch {
	case unseen == "":
		return "no monitor holds the majority of the locks"
	case v.unverifiedHolder() != "":
		return "this monitor cannot see the locks on " + unseen + ", so it cannot verify that " + v.unverifiedHolder() + " has the majority"
	}
	return "this monitor cannot see the locks on " + unseen + ", and sees no majority without them"
}

func noHolderRemedy(v *View) string {
	switch t := v.Monitor.Majority; {
	case v.unverifiedHolder() != "":
		return "run lockstepctl explain on the host of " + v.unverifiedHolder() + ", which publishes the primary"
	case v.deniedEverywhere():
		return "let the monitor log in to the servers"
	case t.Running < t.Needed && slices.ContainsFunc(v.Servers, ServerView.unresolved):
		return UnresolvedRemedy
	case t.Running < t.Needed && slices.ContainsFunc(v.Servers, ServerView.outOfReach):
		return "repair the network from this host to the servers that do not answer"
	case t.Running < t.Needed:
		return "start the servers that do not answer, or repair the network to them. " + RecoverRemedy
	case v.Monitor.Passive:
		return "start lockstepd"
	}
	return "wait until a monitor has taken the locks"
}

// PendingReason says why a failed primary is not replaced. A secondary's own countdown would mislead if
// the primary monitor will never act.
func PendingReason(v *View) string {
	if v.Operations.Failed && v.Monitor.Role == election.Secondary && v.Holder == HolderCannotFailOver {
		return "the primary monitor " + v.holderName() + " has auto_failover off: run lockstepctl failover there"
	}
	if v.Operations.Paused != "" && v.Operations.Pending != "" && v.outdated() != "" {
		return v.Operations.Pending + ", unless you have restored " + v.outdated() + " to an earlier time"
	}
	return v.Operations.Pending
}

// UnlessRestored qualifies a remedy that leads to a failover. An operator may have removed the primary's transactions on purpose.
func UnlessRestored(v *View, remedy string) string {
	primary := v.outdated()
	if primary == "" {
		return remedy
	}
	return fmt.Sprintf("if you have restored %s to an earlier time, run lockstepctl recover %[1]s --config FILE --force, "+
		"because a failover brings the later transactions back; only otherwise, %s", primary, remedy)
}

// followsFromSilence reports whether a silent server causes a blocker.
func followsFromSilence(b readiness.Blocker) bool {
	return b.Code == codeNoQuorum || slices.Contains(report.Lookup(codeDown).Explains, b.Code)
}

// BlamePaths corrects those blockers if another monitor reaches every silent server. The secondaries show them too, and may reach
// those servers themselves.
func BlamePaths(v *View) {
	var silent []string
	for i := range v.Servers {
		switch s := &v.Servers[i]; {
		case s.outOfReach():
			silent = append(silent, s.Name)
		case s.silent():
			return
		}
	}
	for i := range v.Readiness.Blockers {
		if b := &v.Readiness.Blockers[i]; silent != nil && v.Primary != nil && followsFromSilence(*b) {
			b.Text = "as " + v.Monitor.Name + " sees it, " + b.Text
			b.Remedy = "repair the network between the host of " + v.Monitor.Name + " and " + human.List(silent, "and")
		}
	}
}
