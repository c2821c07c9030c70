package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// explainOperations says what is under way, and what would happen if the primary
// failed. It is empty for a monitor that has not looked at the servers yet.
func explainOperations(v monitor.View) []string {
	o := v.Operations
	out := explainProgress(o)
	if (o.Next == "" && o.Why == "") || awaitsWritable(v) {
		return out
	}
	if o.Failed {
		out = append(out, sentence("The primary has failed, and is not replaced yet: %s", or(o.Pending, "the monitor gives no reason")))
	}
	if o.Next != "" || v.Readiness.State != readiness.NotReady { // otherwise a blocker says why there is no successor
		out = append(out, explainNext(v))
	}
	for _, name := range rejectedOrder(v) {
		// explainServer already says why a server is down.
		down := slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == name && s.Detail != "" && !up(s) })
		explains := func(b readiness.Blocker) bool {
			return b.Code == "no_candidate" || b.Code == "replica_may_be_ahead" && b.Server == name || b.Text == o.Rejected[name]
		}
		if !down && !slices.ContainsFunc(v.Readiness.Blockers, explains) {
			out = append(out, sentence("Server %s cannot be promoted: %s", name, o.Rejected[name]))
		}
	}
	return out
}

// explainProgress says what is running.
func explainProgress(o monitor.OperationsView) []string {
	out := []string{}
	if r := o.Running; r != nil {
		out = append(out, sentence("Operation %s is in progress: %s", r.ID, operationStep(r)))
	}
	for _, r := range o.Rebuilding {
		out = append(out, explainRebuild(r))
	}
	for _, name := range o.Joining {
		if slices.ContainsFunc(o.Rebuilding, func(r monitor.RebuildView) bool { return r.Server == name && r.Running }) {
			continue
		}
		out = append(out, sentence("Server %s is rejoining the primary", name))
	}
	return out
}

// explainRebuild says how far the rebuild of a server is.
func explainRebuild(r monitor.RebuildView) string {
	if r.Method == operation.Method(operation.Flashback) {
		return sentence("The flashback of %s (%s) has not been completed: the server is not used", r.Server, r.Operation)
	}
	if !r.Running {
		return sentence("The rebuild of %s from %s is unfinished (%s), and this monitor is not running it: the server is not used", r.Server, r.Donor, r.Phase)
	}
	text := fmt.Sprintf("Server %s is being rebuilt from %s for %s (%s)", r.Server, r.Donor, span((time.Duration(r.ElapsedMS) * time.Millisecond).Round(time.Second)), r.Operation)
	if r.Step != "" {
		text += ", at the step " + r.Step
	}
	if r.Doing != "" {
		percent := -1.0
		if r.Percent != nil {
			percent = *r.Percent
		}
		text += "; " + progressText(r.Doing, percent, r.Text)
	}
	return sentence("%s", text)
}

// explainNext says who would become the primary.
func explainNext(v monitor.View) string {
	o := v.Operations
	who := "the primary"
	if v.Primary != nil {
		who = v.Primary.Name
	}
	switch {
	case o.Next != "": // the verdict says whether it would be promoted
		return sentence("Server %s is the failover candidate: %s", o.Next, o.Why)
	case o.Failed:
		return sentence("Failover is not possible: %s", o.Why)
	case v.Primary == nil && len(o.Rejected) == 0:
		return sentence("Failover would not be possible: %s", o.Why)
	}
	return sentence("If %s failed now, failover would not be possible: %s", who, o.Why)
}

// rejectedOrder are the servers that would not be promoted, as they are listed.
func rejectedOrder(v monitor.View) []string {
	var out []string
	for _, s := range v.Servers {
		if _, ok := v.Operations.Rejected[s.Name]; ok {
			out = append(out, s.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.Operations.Rejected)) {
		if !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}
