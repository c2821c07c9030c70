package planning

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// unobservedLimit is how long a primary may have run after its last answer before that answer proves nothing.
const unobservedLimit = 15 * time.Second

// lossAccount collects what speaks against the claim that a failover has kept every confirmed commit. It only informs the record.
type lossAccount struct {
	// risk is the first reason that was found; "" for none.
	risk string
	// boots are the runs of the servers when the failover was planned. It is nil unless this monitor has planned it.
	boots map[string]evidence.Boot
	// dead is Cluster.PrimaryDead at that time.
	dead bool
}

// openAccount notes what is known when the plan is made.
func (f *failoverPlanner) openAccount(plan Plan) lossAccount {
	a := lossAccount{boots: map[string]evidence.Boot{}, dead: f.c.PrimaryDead}
	for i := range f.c.Servers {
		a.boots[f.c.Servers[i].Name] = evidence.BootOf(&f.c.Servers[i])
	}
	a.risk = cmp.Or(f.c.primaryRisk(), f.waivedSafeguard(), f.planRisk(plan))
	return a
}

// primaryRisk says why the primary may have confirmed commits that no replica has received; "" if it cannot.
func (c Cluster) primaryRisk() string {
	p := &c.Servers[c.Primary]
	switch loss := evidence.LossOf(c.Servers, c.Graph, c.Primary, c.Workload.Exposed).String(); {
	case loss != "":
		return "the new primary may lack " + loss
	case p.ShutDown:
		return p.Name + " was shut down, which can confirm commits that are waiting for a replica"
	case len(p.Unlogged) > 0 || p.LogBin != topology.Yes:
		return p.Name + " may have rows that are not in its binary log"
	}
	return ""
}

// planRisk says what else keeps a plan from proving that its successor gets every confirmed commit; "" for nothing.
func (f *failoverPlanner) planRisk(plan Plan) string {
	from := &f.from
	heardLater := func(i int) bool { return f.c.Servers[i].ReceivedAt > from.SeenAt+unobservedLimit }
	skipsErrors := func(i int) bool { return len(f.c.Servers[i].Apply.Tolerances) > 0 }
	switch {
	case plan.intent.Adopts:
		return plan.To + " was already writable, and may have been promoted before it had applied all commits"
	case !from.Apply.Known || from.Apply.BinlogFilterUnknown:
		return "the filters of " + from.Name + " are not known"
	case slices.ContainsFunc(f.c.Graph.Replicas(f.c.Primary, false), heardLater):
		return from.Name + " may have kept running after the monitor last read its semi-sync settings"
	case slices.ContainsFunc(f.c.Graph.Below(f.c.Primary, false), skipsErrors): // any of them can be the successor or its donor
		return "a replica ignores replication errors, and may have skipped commits"
	case f.c.Revocation.StartsWritable:
		return from.Name + " starts writable, so clients can write to it directly after its restart"
	}
	return ""
}

// observe takes in one tick of the run.
func (a *lossAccount) observe(c Cluster, from, to string) {
	if a.boots == nil || a.risk != "" {
		return
	}
	if c.Primary >= 0 && c.Servers[c.Primary].Name == from {
		a.risk = c.primaryRisk()
	}
	for i := range c.Servers {
		switch s := &c.Servers[i]; {
		case a.risk != "" || s.Name == from || s.SameAs != "" || s.Witness:
		case s.Name == to && !s.Up():
			a.risk = to + " did not answer during the failover, and may have restarted"
		case !s.Up() || !s.ReplicationKnown: // beyond a partition, another monitor can even have promoted it
			a.risk = s.Name + " did not answer, and may have acknowledged commits that the new primary lacks"
		case !evidence.BootOf(s).Same(a.boots[s.Name]):
			a.risk = s.Name + " restarted during the failover, and may have acknowledged commits that the new primary lacks"
		case s.Name != to && s.Writable() && len(s.Replication) == 0:
			a.risk = s.Name + " was writable too, and may have confirmed commits of its own"
		}
	}
}

// lastingRisk says why the former primary can go on confirming commits after the failover; "" if it cannot.
func (a *lossAccount) lastingRisk(c Cluster, from string) string {
	p := c.Index(from)
	if s := &c.Servers[p]; s.Writable() && s.SemiSync.Weakness() != "" {
		return from + " was writable without lossless semi-sync after the promotion"
	}
	for i := range c.Servers {
		s := &c.Servers[i]
		canReconnect := !a.dead && evidence.MayAcknowledge(s) && c.linkFrom(i, p) != nil
		if canReconnect || c.acknowledgesTo(i, from) {
			return s.Name + " was not repointed, and could still acknowledge commits of " + from
		}
	}
	return ""
}

// recordLoss ends the record of a failover with evidence.LossStep. A run that completes another one knows nothing, and adds no step.
func (r *Run) recordLoss(at time.Time) {
	from, to := r.Plan.From, r.Plan.To
	if r.loss.boots == nil || !r.promoted || r.newest.Index(from) < 0 {
		return
	}
	unseen := "a KILL or a shutdown" // no monitor can rule these out on a primary that has stopped answering
	if s, _ := r.newest.server(from); s.Flavor == topology.MySQL {
		unseen = "a shutdown"
	}
	step := operation.StepRecord{Name: evidence.LossStep, Server: to, StartedAt: at, Outcome: operation.Done,
		Detail: evidence.LossNone + ", unless " + unseen + " released commits that were waiting for a replica on " + from +
			", or semi-sync was turned off just before the failure; " +
			from + " used lossless semi-sync when it last answered, and " + to + " has every commit that a replica acknowledged"}
	if risk := cmp.Or(r.loss.risk, r.loss.lastingRisk(r.newest, from)); risk != "" {
		step.Outcome, step.Detail = operation.Warned, evidence.LossPossible+": "+risk
	}
	r.Record.Steps = append(r.Record.Steps, step)
}
