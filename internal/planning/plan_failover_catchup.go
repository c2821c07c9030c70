package planning

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// promoteThroughDonor completes a plan in which the donor has applied its relay log as if that were to be promoted itself.
func (f *failoverPlanner) promoteThroughDonor(plan Plan, s succession) (Plan, error) {
	to, donor := f.c.Servers[s.to], f.c.Servers[s.donor]
	attach, err := f.attachToDonor(s)
	if err != nil {
		return Plan{}, err
	}
	limit := f.pl.p.FailoverTimeout
	w := wait{what: "it has applied all that " + donor.Name + " has logged", until: caughtUpWithDonor(to.Name, donor.Name)}
	if s.optional {
		fallback := Plan{Kind: operation.Failover, From: f.from.Name, To: donor.Name, Steps: f.recheck(donor, donor),
			Reason: fmt.Sprintf("%s did not catch up within %v", to.Name, PreferenceWait)}
		if fallback, err = f.promote(fallback, s.donor, donor.Replication[0].Name); err != nil {
			return Plan{}, err
		}
		limit, w.fallback = PreferenceWait, &fallback
	}
	catchUp := newStep("catch up", to.Name, limit, to.Name+" has all that "+donor.Name+" received from "+f.from.Name, w)
	relax, restore := f.relaxSync(to, f.c.linkFrom(s.donor, f.c.Primary).Received)
	plan.donor, plan.Steps = donor.Name, slices.Concat(relax, plan.Steps, attach, []Step{catchUp}, restore, f.recheck(to, donor))
	return f.promote(plan, s.to, to.Replication[0].Name)
}

// attachToDonor makes the successor replicate from its donor.
func (f *failoverPlanner) attachToDonor(s succession) (steps []Step, err error) {
	if link := f.c.linkFrom(s.to, s.donor); link != nil && link.Running() {
		return nil, nil
	}
	to := f.c.Servers[s.to].Name
	if link := f.c.linkFrom(s.to, f.c.Primary); link != nil && !s.optional {
		// Repointing discards the relay log, which would be missed if the donor failed too.
		steps = append(steps, waitStep("apply relay log", to, "its relay log is fully applied", f.pl.p.FailoverTimeout,
			"its relay log is empty", relayLogApplied(to, f.from.Name, true)))
		if f.looksUpPrimary(link) {
			steps = append(steps, awaitStop(f.c.Servers[s.to], link))
		}
	}
	change, err := builder{planner: f.pl, startsApplier: true}.repointReversibly(s.to, s.donor, preamble{})
	if s.optional {
		change.tookEffect = nil // the next step waits for the effect, within its own limit
	}
	attach := replicateFrom(to, f.c.Servers[s.donor].Name, change)
	attach.optional = s.optional
	return append(steps, attach), err
}

// recheck repeats the last checks of applyRelayLog, since replicas may have returned while the successor caught up.
func (f *failoverPlanner) recheck(to, donor topology.Server) []Step {
	until := all(ioStaysStopped(donor.Name, donor.Replication[0].Name), relayLogApplied(donor.Name, f.from.Name, false),
		f.noReplicaAhead(donor.Name), f.pl.stillComplete(donor.Name, f.from.Name))
	if to.Name != donor.Name {
		until = all(until, caughtUpWithDonor(to.Name, donor.Name))
	}
	return append(f.stopAcknowledgers(to.Name), confirmMostAdvanced(donor.Name, until, nil))
}
