package operation

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// Request is what a person, or the monitor itself, asks for.
type Request struct {
	Kind Kind `json:"kind"`
	// To names the new primary of a failover, switchover or reset-replication, or
	// the server that is to rejoin; "" lets the planner choose.
	To string `json:"to,omitempty"`
	// Force overrides refusals that allow it.
	Force bool `json:"force,omitempty"`
	// From is the server whose data a rebuild copies; "" lets the planner choose.
	From string `json:"from,omitempty"`
	// NotBefore is the instant before which a failover must not promote; what can be
	// taken back is done before.
	NotBefore time.Duration `json:"-"`
	// Revoke fences the primary by taking its replicas away, instead of waiting until NotBefore: see Verdict.Revocable.
	Revoke bool `json:"-"`
	// Automatic is true for what the monitor starts by itself.
	Automatic bool `json:"-"`
	// RequestedBy is who asked, for the record.
	RequestedBy string `json:"-"`
}

// PlanFailover plans to replace a primary that has failed; that it has, and that
// enough time has passed, is for Detector to say. The error is a *RefusedError.
func PlanFailover(c Cluster, p Policy, r Request) (Plan, error) {
	pl := newPlanner(c, p)
	pl.forced = r.Force
	k := &checks{kind: Failover, force: r.Force}
	pl.needAccount(k)
	if c.Primary < 0 {
		k.refuse("no_primary", "name the server that was the primary by making it writable, or use reset-replication", "it is not known which server was the primary")
		return Plan{}, k.err()
	}
	from := c.Servers[c.Primary]
	from.SemiSync = pl.semiSyncAsPrimary(from)
	if i := pl.promotedAlready(); i >= 0 {
		if name := c.Servers[i].Name; r.To != "" && r.To != name {
			k.refuse("promoted_already", "name "+name+", or set it read-only first", "%s was promoted already: it is writable and has all transactions", name)
			return Plan{}, k.err()
		}
		if r.Revoke {
			return Plan{}, k.cannotRevoke(c.Servers[i].Name + " is already writable")
		}
		return pl.adopt(k, i, from, r)
	}
	s := pl.decideFailover(k, pl.candidates(), r)
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	if r.Revoke {
		return pl.planRevocation(k, s, from)
	}
	return pl.replace(k, s, from, r)
}

// replace makes the steps of a failover that has been decided on.
func (pl planner) replace(k *checks, s succession, from topology.Server, r Request) (Plan, error) {
	c := pl.c
	to, donor, link := c.Servers[s.to], c.Servers[s.donor], c.linkFrom(s.donor, c.Primary)
	plan := Plan{Kind: Failover, From: from.Name, To: to.Name, Reason: s.reason}
	for _, j := range c.Graph.Replicas(c.Primary, false) {
		if name := c.Servers[j].Name; pl.behind(s.donor, j) && pl.expendable(j, s.donor) {
			pl.abandoned, k.despite = append(pl.abandoned, name), true
			plan.Reason += "; " + name + " has received transactions that no client saw committed, and needs a rebuild if it has applied them"
		}
	}
	plan.Steps = slices.Concat(unlocked(to), pl.levelFeeds(to), pl.holdFeeds(donor, link), pl.fenceReachable(from))
	switch {
	case s.donor != s.to:
		plan.Steps = slices.Concat(plan.Steps, unlocked(donor), pl.letApply(to, &to.Replication[0]), pl.drain(donor, from, link, pl.p, r, k.lossy))
		return pl.promoteThroughDonor(plan, k, s, from)
	case pl.p.RelayLog == RelayLogProceed && c.backlog(s.to) > 0:
		plan.Steps = append(plan.Steps, pl.waitForLocks(from, r)...)
	default:
		plan.Steps = append(plan.Steps, pl.drain(to, from, link, pl.p, r, k.lossy)...)
	}
	return pl.promote(plan, k, s.to, link.Name, from)
}

// promote ends a failover plan with the promotion of server i and what follows it.
func (pl planner) promote(plan Plan, k *checks, i int, channel string, from topology.Server) (Plan, error) {
	to := pl.c.Servers[i]
	switch a := pl.acknowledgers(i); {
	case pl.goesAsynchronous(a):
		from.SemiSync.PrimaryOn = false
		plan.warning = "semi-sync is off on " + to.Name + ", because too few replicas are left to acknowledge: " +
			"until they have caught up, another failure loses committed transactions"
	case from.SemiSync.PrimaryOn && !to.SemiSync.Known:
		plan.warning = "semi-sync is off on " + to.Name + ", which lacks a plugin for it"
	case a.shortage.Code != "":
		plan.Reason = also(plan.Reason, a.shortage.Text)
	}
	plan.Reason = also(plan.Reason, plan.warning)
	st := pl.promotion(to, from, channel)
	st.undo = dialect.Of(to).SetReadOnly(pl.c.readOnlyWait())
	st.Undo = st.undo
	plan.Steps = append(plan.Steps, st)
	return pl.finishFailover(plan, k, i, from)
}

// adopt plans to complete the promotion of server i, which is already writable.
func (pl planner) adopt(k *checks, i int, from topology.Server, r Request) (Plan, error) {
	c, plan := pl.c, Plan{Kind: Failover, From: from.Name}
	plan.To, plan.Reason = c.Servers[i].Name, c.Servers[i].Name+" was promoted already: it is writable, has no replication "+
		"source, and no other server has a transaction that it lacks"
	st := waitStep("take over", plan.To, "it is writable", statementLimit, plan.To+" is the primary", func(c Cluster, _ time.Duration) (bool, string) {
		return c.Servers[c.Index(plan.To)].Writable(), plan.To + " is not writable"
	})
	st.turn = true
	if from.SemiSync.PrimaryOn && !from.Up() {
		plan.Steps = pl.stopAll(plan.To, from) // none of them acknowledges what the old primary may still commit
	}
	plan.Steps = append(plan.Steps, pl.waitForLocks(from, r)...)
	if from.SemiSync.PrimaryOn {
		plan.Steps = append(plan.Steps, pl.noOtherReceives(plan.To, from)...)
	}
	// A primary that is silent may have gone on meanwhile.
	plan.Steps = append(plan.Steps, pl.nobodyHasMore(plan.To, from.Name))
	if link := c.linkFrom(i, c.Primary); link != nil {
		plan.Steps = append(plan.Steps, forget(c.Servers[i], from, link))
	}
	plan.Steps = append(plan.Steps, st)
	if pl.p.RelayLog != RelayLogProceed {
		pl.thrownAway(k, i, from) // it may be a person who has made it writable
	}
	return pl.finishFailover(plan, k, i, from)
}

// fenceReachable are the steps that stop writes on a failed primary that still answers.
func (pl planner) fenceReachable(from topology.Server) []Step {
	if !from.Evidence.Reachable() {
		return nil
	}
	ro := readOnlyStep(pl.c, from)
	ro.soft = true
	if from.Evidence != topology.Outdated { // else what is written there uses numbers again that others have
		ro.undo = dialect.Of(from).SetWritable()
		ro.Undo = ro.undo
	}
	return []Step{ro, {Name: "end client connections", Server: from.Name, LimitMS: statementLimit.Milliseconds(), special: killClients, soft: true, speaks: dialect.Of(from),
		Statement: dialect.Of(from).Wording().Kill + " for each connection of a client", After: "open client transactions on " + from.Name + " cannot commit later"}}
}

// semiSyncAsPrimary is what a failed primary had set as far as can be told: one that failed
// before it had answered as the primary is taken to have the settings of the one before.
func (pl planner) semiSyncAsPrimary(from topology.Server) topology.SemiSync {
	if from.Up() && from.ReadOnly == topology.Yes && !from.SemiSync.PrimaryOn && pl.c.SemiSync.PrimaryOn {
		return pl.c.SemiSync // it has restarted, and has not been made writable since
	}
	if from.Up() || from.SemiSync.PrimaryOn || (from.ReadOnly != topology.Yes && !pl.c.SemiSync.PrimaryOn) {
		return from.SemiSync
	}
	if pl.c.SemiSync.PrimaryOn {
		return pl.c.SemiSync
	}
	for _, s := range pl.c.Servers {
		if s.SemiSync.PrimaryOn && s.Flavor == from.Flavor {
			return s.SemiSync
		}
	}
	return from.SemiSync
}

func (pl planner) finishFailover(plan Plan, k *checks, to int, from topology.Server) (Plan, error) {
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	plan.Overrides, plan.Lossy = k.overrides, k.despite
	pl.enlist = pl.acknowledgers(to).enlist
	if lane := pl.afterPromotion(pl.c.Servers[to], from.SemiSync.PrimaryOn); len(lane) > 0 {
		plan.Then = append(plan.Then, lane)
	}
	source := pl.c.Primary
	if relay := pl.relayOf(to); relay >= 0 {
		source = relay // that channel is removed by the promotion: it is no feed
	}
	plan.Then = append(plan.Then, pl.feedsGoOn(pl.c.Servers[to], pl.c.linkFrom(to, source))...)
	if pl.revoking {
		plan.Then = append(plan.Then, pl.enlistOwnReplicas(to)...)
		return plan, nil
	}
	lanes, err := pl.otherReplicas(pl.c.Index(from.Name), pl.c.Servers[to], true, !from.Up() || k.lossy)
	plan.Then = append(plan.Then, lanes...)
	plan.Reason += pl.later(pl.c.Index(from.Name), pl.c.Servers[to])
	return plan, err
}

// promotedAlready finds the server that an operation which was cut short had
// promoted, -1 for none: the only writable one, alone, and nobody has more.
func (pl planner) promotedAlready() int {
	found := -1
	for i, s := range pl.c.Servers {
		if i == pl.c.Primary || !s.Writable() || s.SameAs != "" || s.Maintenance || s.Rebuilding != "" || s.Promotion == topology.MustNot {
			continue
		}
		follows := len(pl.c.Graph.Follows(i)) > 0 || topology.FollowsOutside(pl.c.Servers, pl.c.Graph, i) != ""
		if follows || !s.ReplicationKnown || s.CurrentPos.IsEmpty() || topology.Ahead(pl.c.Servers, i, true) != "" {
			continue
		}
		known := false
		for _, j := range pl.c.Graph.Below(pl.c.Primary, false) {
			known = known || (j != i && behind(pl.c, i, j))
		}
		if known {
			continue // it lacks what a replica had that does not answer now
		}
		if pl.c.Servers[pl.c.Primary].Evidence == topology.Outdated && pl.c.foreign(i, pl.c.Primary) != "" {
			continue
		}
		if found >= 0 {
			return -1
		}
		found = i
	}
	return found
}
