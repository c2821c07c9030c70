package planning

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// failoverPlanner plans one failover. Its checks are in plan_failover_checks.go, and the steps of its phases in
// plan_failover_running.go, plan_failover_relaylog.go, plan_failover_catchup.go and plan_failover_repoint.go.
type failoverPlanner struct {
	pl planner
	c  Cluster
	r  Request
	k  *checks
	// from is the failed primary, and semiSync its configuration as the primary.
	from     topology.Server
	semiSync topology.SemiSync
	// abandoned are the replicas whose unacknowledged transactions are given up.
	abandoned []string
}

func newFailover(pl planner, r Request, k *checks) *failoverPlanner {
	pl.forced = r.Force
	return &failoverPlanner{pl: pl, c: pl.c, r: r, k: k, from: pl.c.Servers[pl.c.Primary], semiSync: pl.primarySemiSync()}
}

// PlanFailover plans to replace a primary that has failed. Detector decides whether it has, and when that is safe.
// The error is a *RefusedError.
func PlanFailover(c Cluster, p operation.Policy, r Request) (Plan, error) {
	pl, k := newPlanner(c, p), &checks{kind: operation.Failover, force: r.Force}
	pl.needAccount(k)
	if c.Primary < 0 {
		k.refuse("no_primary", "start the server that was the primary, and make it writable; if it is lost for good, name the most "+
			"advanced replica in lockstepctl reset-replication, which applies its relay log first",
			"it is not known which server was the primary")
		return Plan{}, k.err()
	}
	f := newFailover(pl, r, k)
	plan, err := f.plan()
	if err == nil {
		plan.Steps, plan.pending = append(f.endPendingSteps(plan.Steps), plan.Steps...), c.Pending
	}
	return plan, err
}

func (f *failoverPlanner) plan() (Plan, error) {
	c, p, r, k := f.c, f.pl.p, f.r, f.k

	// Finish an interrupted failover rather than promote a second server.
	if i := f.promotedAlready(); i >= 0 {
		return f.adopt(i)
	}

	if r.To == "" && !r.Automatic { // an automatic failover waits for the operator's choice
		k.undecided(c)
	}

	// Choose the successor, and the donor: the most advanced replica, which is usually the same server.
	s := f.chooseSuccessor(selector{f.pl}.candidates())
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	if r.Revoke {
		return f.revoke(s)
	}
	to, donor, link := c.Servers[s.to], c.Servers[s.donor], c.linkFrom(s.donor, c.Primary)
	plan := Plan{Kind: operation.Failover, From: f.from.Name, To: to.Name, Reason: s.reason + f.abandonUnacknowledged(s.donor)}

	// Prepare the successor, and stop writes on the old primary if it still answers.
	b := builder{planner: f.pl}
	plan.Steps = slices.Concat(releaseLocks(to), b.levelFeeds(to), b.holdFeeds(donor, link, f.pl.p.FailoverTimeout), f.fenceOldPrimary())

	// Get every transaction onto the successor.
	switch {
	case s.donor != s.to:
		plan.Steps = slices.Concat(plan.Steps, releaseLocks(donor), f.unblockApplier(to, &to.Replication[0]),
			f.applyRelayLog(donor, link, k.lossy))
		return f.promoteThroughDonor(plan, s)
	case p.RelayLog == operation.RelayLogProceed && c.backlog(s.to) > 0:
		if f.looksUpPrimary(link) { // the promotion's own STOP has no time for that
			plan.Steps = append(plan.Steps, f.stopAllIO(to.Name)...)
		}
		plan.Steps = slices.Concat(plan.Steps, f.waitForLocks(), f.awaitSync(to))
	default:
		plan.Steps = append(plan.Steps, f.applyRelayLog(to, link, k.lossy)...)
	}

	// Promote it, and repoint the other replicas.
	return f.promote(plan, s.to, link.Name)
}

// abandonUnacknowledged gives up the transactions that only expendable replicas have, and says so for the plan's reason.
func (f *failoverPlanner) abandonUnacknowledged(donor int) (reason string) {
	facts := f.pl.facts()
	for _, j := range f.c.Graph.Replicas(f.c.Primary, false) {
		if name := f.c.Servers[j].Name; facts.Behind(donor, j) && !facts.Outruns(j, donor) {
			f.abandoned, f.k.mayLose = append(f.abandoned, name), true
			reason += "; " + name + " has received transactions that no client saw committed, and needs a rebuild if it has applied them"
		}
	}
	return reason
}

// promote ends a plan with the promotion of server i and its follow-ups.
func (f *failoverPlanner) promote(plan Plan, i int, channel string, first ...reconcile.Duty) (Plan, error) {
	to, a := f.c.Servers[i], f.pl.acknowledgers(i)
	semiSync := f.semiSync
	alone := f.pl.goesAsynchronous(a, i)
	plan.Steps = f.withAloneRow(plan.Steps, i, alone)
	switch {
	case alone && f.c.KeepsAlone:
		semiSync = topology.SemiSync{}
		plan.warning = to.Name + " confirms commits alone, and has their only copy, until " + f.from.Name + " is back and has caught up"
	case alone:
		semiSync = topology.SemiSync{}
		plan.warning = "semi-sync is off on " + to.Name + ", because too few replicas are left to acknowledge: " +
			"until they have caught up, another failure loses committed transactions"
	case semiSync.PrimaryOn && !to.SemiSync.Known:
		plan.warning = "semi-sync is off on " + to.Name + ", which lacks a plugin for it"
	case a.hang().Code != "":
		plan.Reason = also(plan.Reason, a.hang().Text)
	}
	plan.Reason = also(plan.Reason, plan.warning)
	p := f.pl.promotion(to, semiSync, channel)
	p.undo = []string{dialect.Of(to).SetReadOnly(f.c.readOnlyWait())}
	followsDonor := plan.donor != "" // repointing the donor first would make a ring
	early, err := f.repointEarly(i, !followsDonor)
	if err != nil {
		return Plan{}, err
	}
	if f.r.Revoke || f.needsLastingFence() {
		// With its channel left, the successor would acknowledge to the old primary after a restart.
		p.tookEffect = func(s topology.Server) bool {
			return s.ReadOnly == topology.No && reconcile.Channel(&s, channel) == nil
		}
	}
	if followsDonor {
		plan.Steps = append(plan.Steps, early.after(p.step(to.Name), f.from.Name)...)
	} else {
		plan.Steps = append(plan.Steps, early.before(p.step(to.Name), f.from.Name, f.abandoned)...)
	}
	return f.followUp(plan, i, semiSync.PrimaryOn, first, early)
}

// followUp adds the duties that follow the promotion of server i, beginning with some that the caller has decided.
func (f *failoverPlanner) followUp(plan Plan, i int, semiSync bool, first []reconcile.Duty, early earlyRepointing) (Plan, error) {
	if err := f.k.err(); err != nil {
		return Plan{}, err
	}
	plan.Overrides, plan.Lossy, plan.Replicated = f.k.overrides, f.k.mayLose, f.replicated(i)
	b, to := builder{planner: f.pl, enlist: f.pl.acknowledgers(i).enlist}, f.c.Servers[i]
	source := f.c.Primary
	if relay := f.pl.relayOf(i); relay >= 0 {
		source = relay // the promotion removes that channel: it is not an external one
	}
	replicas := b.enlistDuties(i)
	if !f.r.Revoke { // otherwise the replicas have been repointed already
		replicas, plan.Reason = b.replicaDuties(operation.Failover, to, !f.from.Up() || f.k.lossy), plan.Reason+b.lateFollowers(to)
	}
	plan.Reason = also(plan.Reason, f.c.attachByHand(f.from.Name, to.Name))
	plan.Notes, plan.intent.Seals = f.lossNotes(i, early), f.interruptsWrites()
	plan.loss = f.openAccount(plan)
	plan.intent.Required = f.required(cmp.Or(plan.donor, to.Name))
	return b.withDuties(plan, first, b.primaryDuties(to, semiSync), b.feedDuties(to, f.c.linkFrom(i, source)), early.remaining(replicas))
}

// required is the position that the successor reaches before its promotion: what the most advanced replica has received.
func (f *failoverPlanner) required(donor string) string {
	i := f.c.Index(donor)
	link := f.c.linkFrom(i, f.c.Primary)
	if link == nil || f.k.mayLose || f.pl.p.RelayLog == operation.RelayLogProceed || f.c.Servers[i].HasPart() {
		return ""
	}
	return link.Received.String()
}

// replicated returns how far server i, or else another replica, has applied the failed primary's binary log.
func (f *failoverPlanner) replicated(i int) topology.LogPosition {
	for _, j := range append([]int{i}, f.c.Graph.Replicas(f.c.Primary, false)...) {
		if link := f.c.linkFrom(j, f.c.Primary); link != nil && link.Applied.File != "" {
			return link.Applied
		}
	}
	return topology.LogPosition{}
}

// promotedAlready finds the server that an interrupted operation has promoted, -1 for none or several.
func (f *failoverPlanner) promotedAlready() int {
	found := -1
	for i := range f.c.Servers {
		if !f.looksPromoted(i) || f.passesOver(i) {
			continue
		}
		if found >= 0 {
			return -1
		}
		found = i
	}
	return found
}

// looksPromoted reports whether server i is writable, has no source, and lacks nothing that another server has.
func (f *failoverPlanner) looksPromoted(i int) bool {
	c, s := f.c, &f.c.Servers[i]
	switch {
	case i == c.Primary || !s.Writable():
	case evidence.TaintOf(s, nil).Has(evidence.Unusable):
	case !s.ReplicationKnown || len(c.Graph.Follows(i)) > 0 || topology.FollowsOutside(c.Servers, c.Graph, i) != "":
	case s.CurrentPos.IsEmpty() || topology.Ahead(c.Servers, i, true) != "":
	case slices.ContainsFunc(c.Graph.Below(c.Primary, false), func(j int) bool { return j != i && c.Facts().Behind(i, j) }):
	case f.from.Evidence == topology.Outdated && c.Facts().MissingReplicated(i, c.Primary) != "":
	default:
		return true
	}
	return false
}

// defects lists what speaks against adopting server i. An operation that chose it has weighed them already.
func (f *failoverPlanner) defects(i int) []topology.Fault {
	if f.c.Servers[i].Name == f.c.Successor {
		return nil
	}
	return topology.Unfit(f.c.Servers, f.c.Graph, f.c.Primary, i)
}

// passesOver reports whether to look for a better successor than the writable server i. None has the primary's unlogged rows.
func (f *failoverPlanner) passesOver(i int) bool {
	avoidable := func(defect topology.Fault) bool { return defect.Code != "unlogged_rows" }
	return f.r.To != f.c.Servers[i].Name && slices.ContainsFunc(f.defects(i), avoidable)
}

// mayBeUnchecked reports whether server i can be writable without a promotion, which would have passed the checks. A promotion
// removes the channel, so a server that still has it may merely have started writable. An earlier primary may have stayed writable.
func (f *failoverPlanner) mayBeUnchecked(i int) bool {
	name := f.c.Servers[i].Name
	wasPrimary := name == f.c.RecordedPrimary || slices.Contains(f.c.Deposed, name)
	return f.c.linkFrom(i, f.c.Primary) != nil || (wasPrimary && name != f.c.Successor)
}

// adopt plans to complete the promotion of server i, which is already writable.
func (f *failoverPlanner) adopt(i int) (Plan, error) {
	to := f.c.Servers[i]
	switch {
	case f.r.To != "" && f.r.To != to.Name:
		f.k.refuse("promoted_already", "name "+to.Name+", or set it read-only first",
			"%s was promoted already: it is writable and has all transactions", to.Name)
		return Plan{}, f.k.err()
	case f.r.Revoke:
		return Plan{}, f.k.cannotRevoke(to.Name + " is already writable")
	}
	if slices.Contains(f.c.Replaced, to.Name) { // it may have stayed writable since it was replaced
		f.k.sameUnlogged(&to, &f.from)
	}
	f.k.unfit(&to, f.defects(i))
	unchecked := f.mayBeUnchecked(i)
	for _, reason := range f.pl.facts().MayLead(i) {
		thrownAway := reason.Code == evidence.CodeThrownAway // as by an operator who made the server writable
		diverged := reason.Code == evidence.CodeDiverged     // as an earlier primary that is still writable
		uncompared := reason.Code == evidence.CodeNoGTID && to.Name != f.c.Successor
		decisive := diverged || uncompared || reason.Code == evidence.CodeSuspended
		if (thrownAway && f.pl.p.RelayLog != operation.RelayLogProceed) || (!thrownAway && unchecked) || decisive {
			f.k.object(reason)
		}
	}
	f.k.object(f.pl.facts().MaySupersede(i, f.c.RecordedPrimary)...)
	plan := Plan{Kind: operation.Failover, From: f.from.Name, To: to.Name,
		Reason: to.Name + " was promoted already: it is writable, has no replication source, and no other server has a transaction that it lacks"}
	if f.semiSync.PrimaryOn && !f.from.Up() {
		plan.Steps = f.stopAllIO(to.Name) // no replica may acknowledge what the old primary still commits
	}
	plan.Steps = slices.Concat(plan.Steps, f.waitForLocks(), f.stopAcknowledgers(to.Name))
	// A silent primary may have continued meanwhile.
	plan.Steps = append(plan.Steps, confirmMostAdvanced(to.Name, f.noReplicaAhead(to.Name), nil))
	if link := f.c.linkFrom(i, f.c.Primary); link != nil {
		plan.Steps = append(plan.Steps, removeChannel(to, f.from.Name, link))
	}
	writable := func(c Cluster, _ time.Duration) (bool, string) {
		return c.Servers[c.Index(to.Name)].Writable(), to.Name + " is not writable"
	}
	takeOver := waitStep("adopt as primary", to.Name, "it is writable", statementLimit, to.Name+" is the primary", writable)
	early, err := f.repointEarly(i, false)
	if err != nil {
		return Plan{}, err
	}
	alone := f.pl.goesAsynchronous(f.pl.acknowledgers(i), i)
	plan.Steps = append(f.withAloneRow(plan.Steps, i, alone), early.after(takeOver, f.from.Name)...)
	plan.intent.Adopts = true
	return f.followUp(plan, i, f.semiSync.PrimaryOn, nil, early)
}

// revoke plans a failover that does not wait for the primary's locks: it repoints the replicas before the promotion.
func (f *failoverPlanner) revoke(s succession) (Plan, error) {
	c, from := f.c, f.from.Name
	s = s.withoutPreference(c)
	if why := f.pl.cannotRevoke(s); why != "" {
		return Plan{}, f.k.cannotRevoke(why)
	}
	b, to, link := builder{planner: f.pl, enlist: f.pl.acknowledgers(s.to).enlist}, c.Servers[s.to], c.linkFrom(s.to, c.Primary)
	plan := Plan{Kind: operation.Failover, From: from, To: to.Name, Reason: s.reason, Revokes: true}
	plan.Steps = slices.Concat(releaseLocks(to), f.applyRelayLog(to, link, false))
	// The step after a check is sent in the same tick, under the server lock that the check has seen.
	check := func(server string, moved []string) Step {
		return waitStep("confirm old primary is fenced", server,
			"all replicas answer, none has restarted, and none receives from "+from, statementLimit,
			from+" can confirm no commit that "+to.Name+" lacks",
			all(revoked(c, moved), relayLogApplied(to.Name, from, false), mostAdvanced(to.Name, from)))
	}
	var moved []string
	var confirms []reconcile.Duty
	for _, i := range c.Graph.Replicas(c.Primary, false) {
		if i == s.to {
			continue
		}
		change, err := b.repointReversibly(i, s.to, b.unblockApplier(i))
		if err != nil {
			return Plan{}, err
		}
		name := c.Servers[i].Name
		plan.Steps = append(plan.Steps, check(name, moved), replicateFrom(name, to.Name, change))
		confirms, moved = append(confirms, reconcile.Duty{Server: name, Task: reconcile.Confirm}), append(moved, name)
	}
	plan.Steps = append(plan.Steps, check(to.Name, moved))
	return f.promote(plan, s.to, link.Name, confirms...)
}
