package view

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// withConsequence says once what the problems of a cluster without an outage mean for it: in the first diagnosis that is to blame
// for a blocker, or else in the first.
func (v diagnoser) withConsequence(all []Diagnosis) []Diagnosis {
	if len(all) > 0 {
		d := &all[max(slices.IndexFunc(all, func(d Diagnosis) bool { return d.outlook != "" }), 0)]
		d.Means = sentences(d.Means, v.consequence(cmp.Or(d.outlook, v.failoverOutlook(v.Readiness.Blockers...))))
	}
	return all
}

// consequence says whether writes work, and whether a failover would.
func (v diagnoser) consequence(outlook string) string {
	if v.Standby != nil {
		return "The standby may not be fit for a promotion."
	}
	writes, but, and := "Writes continue", ", but ", ", and "
	switch v.stop() {
	case closedToNewClients:
		writes, but, and = "Only clients that are already connected can write", and, but
	case holding:
		writes, but, and = "This monitor's clients wait until it reaches a replica of "+v.Primary.Name, and, but
	default:
	}
	switch {
	case v.Readiness.Ready:
		return writes + and + "a failover would still work."
	case outlook == "": // a daemon from before the verdict
		return writes + "."
	}
	return writes + but + outlook + "."
}

// failoverOutlook says what some blockers do to a failover. It is "" for none, in an outage and in a standby.
func (v diagnoser) failoverOutlook(blockers ...readiness.Blocker) string {
	if len(blockers) == 0 || v.Standby != nil || v.critical() {
		return ""
	}
	switch primary := v.Primary.Name; {
	case readiness.Blocked(blockers...).State == readiness.Unknown, v.unverifiedHolder() != "":
		return "this monitor cannot verify that a failover would work"
	case report.IsGate(blockers[0].Code), blockers[0].Code == codePrimaryMaintained:
		return "if " + primary + " fails, Lockstep does not replace it"
	case blockers[0].Code == codeNoQuorum && !slices.ContainsFunc(v.Servers, ServerView.outOfReach):
		return "if " + primary + " fails, too few votes are left for a failover"
	default:
		return "the cluster may not survive a failure of " + primary
	}
}
