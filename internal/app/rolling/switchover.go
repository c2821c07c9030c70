package rolling

import (
	"context"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const codeNotAllLogged = "not_all_logged"

// checkSwitchover refuses a run that would restart all replicas, and then wait in vain for its switchover.
func (r *Run) checkSwitchover(ctx context.Context, v view) error {
	if r.progress.Current != "" || !slices.Contains(r.Plan.Servers, v.Primary.Name) {
		return nil // a server that is out of service is brought back in any case
	}
	var refusals []operation.Refusal
	if r.SwitchoverRefusals != nil {
		refusals = r.SwitchoverRefusals(ctx)
	}
	if why := v.neverSwitches(refusals); why != "" {
		return &RefusedError{"the run's switchover could not succeed: " + why}
	}
	return nil
}

func (v view) neverSwitches(refusals []operation.Refusal) string {
	for _, f := range v.Faults { // the planner gets to this one only when it has a candidate
		if f.Code == codeNotAllLogged && f.Server == v.Primary.Name {
			return f.Text + "; " + f.Remedy
		}
	}
	for _, r := range refusals {
		if report.Is(r.Code, report.Lasting) {
			return strings.TrimSuffix(r.Text+"; "+r.Remedy, "; ")
		}
	}
	if !slices.ContainsFunc(v.Servers, v.maySucceed) {
		return "every other server is delayed, in maintenance or has the promotion rule must_not; change that for one replica"
	}
	return ""
}

// maySucceed ignores the defects that a restart can remove.
func (v view) maySucceed(s monitor.ServerView) bool {
	link, _ := v.link(s)
	return s.Name != v.Primary.Name && link.DelaySeconds == 0 &&
		s.Promotion != string(topology.MustNot) && !has(s, topology.LabelMaintenance)
}
