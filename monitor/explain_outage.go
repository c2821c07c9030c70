package monitor

import (
	"cmp"

	"github.com/lockstep-ha/lockstep/monitor/internal/runner"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// trackOutage completes a view that has just been built.
func (b *explainer) trackOutage(v *View, s *snapshot.Snapshot) {
	now, verdict := b.Env.Clock.Now(), b.Failover.Verdict()
	view.TrackSwitchover(v, b.Views.Load(), now, b.Env.Policy.SwitchoverTimeout)
	view.DateOutage(v, b.Views.Load(), now, verdict.Since)
	view.FactsOf(v).Outage.Primary, view.FactsOf(v).Outage.PrimaryAlive = s.Primary.Current, verdict.Alive
	if view.HasFault(v, "", view.CodeTooFewServers) { // without a majority there may be no current primary
		view.FactsOf(v).Outage.Primary = b.lastPrimary(s)
	}
	if verdict.Alive || verdict.Failed { // the primary may have moved since this monitor last followed it
		view.FactsOf(v).Outage.Primary = cmp.Or(b.Failover.Subject(), view.FactsOf(v).Outage.Primary)
	}
	view.FactsOf(v).Outage.TooEarly = !verdict.Due(now)
	view.FactsOf(v).Outage.Setback = b.leader.Setback(now)
	if p, _ := s.Current(); p != nil {
		if at := p.StartedAt + b.Env.Policy.FailoverTimeout; at > now && b.Failover.RecoveryDue(s, at) && b.leader.SwitchoverEndsWait(s) {
			view.FactsOf(v).Outage.SwitchoverIn = at - now
		}
	}
}

// presentOutage describes the outage of a view for the history.
func (b *explainer) presentOutage(v *View, s *snapshot.Snapshot) runner.Outage {
	if !view.FactsOf(v).Outage.Ongoing || view.OnlyIsolated(v) {
		return runner.Outage{}
	}
	o := runner.Outage{Since: view.FactsOf(v).Outage.Since, Undated: view.FactsOf(v).Outage.FromStart}
	i := s.Index(b.lastPrimary(s))
	serversAtFault := v.Primary != nil || view.HasFault(v, "", view.CodeTooFewServers) || i >= 0 && !s.Servers[i].Writable()
	if hasServed := b.Store.State().Primary != ""; hasServed && serversAtFault {
		o.Cause = view.OutageCause(v)
	}
	return o
}
