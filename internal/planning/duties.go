package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A planner decides the duties that follow its promotion, and this file turns duties into steps: once for Plan.Then,
// and in a monitor again after the promotion, from the probes of that time.

// withDuties ends a plan at its promotion.
func (b builder) withDuties(plan Plan, duties ...[]reconcile.Duty) (Plan, error) {
	in := &plan.intent
	in.Stage, in.From, in.To, in.Lossy, in.Duties = reconcile.Planned, plan.From, plan.To, plan.Lossy, slices.Concat(duties...)
	in.Kind = string(plan.Kind)
	var err error
	plan.Then, err = b.lanes(*in, in.Duties)
	return plan, err
}

// primaryDuties are the duties of every new primary. semiSync is true if its commits wait for a replica.
func (b builder) primaryDuties(to topology.Server, semiSync bool) (duties []reconcile.Duty) {
	if !b.p.LeaveEvents {
		duties = append(duties, reconcile.Duty{Server: to.Name, Task: reconcile.EnableEvents})
	}
	if len(b.p.PromotionSQL) > 0 {
		duties = append(duties, reconcile.Duty{Server: to.Name, Task: reconcile.RunPromotionSQL, SemiSync: semiSync})
	}
	return duties
}

// replicaDuties move the old primary's replicas to the new one. primaryStopped is set if the old primary writes nothing
// more that they could receive.
func (b builder) replicaDuties(kind operation.Kind, to topology.Server, primaryStopped bool) (duties []reconcile.Duty) {
	c := b.c
	for _, i := range c.Graph.Replicas(c.Primary, false) {
		s, link := c.Servers[i], c.linkFrom(i, c.Primary)
		if s.Name == to.Name || s.SameAs != "" || s.Maintenance || s.Rescue.RefusesWrites || !s.Up() || link == nil {
			continue
		}
		d := reconcile.Duty{Server: s.Name, Channel: link.Name}
		switch {
		case s.Rebuilding != "":
			d.Task = reconcile.Detach
		case needsMatching(&s, &c.Servers[c.Primary], &to, link): // a repointing would fail, and discard the relay log
			d.Task = reconcile.Hold
		case c.purgedFor(i, to) == "":
			d.Task, d.SemiSync, d.Rewind, d.Retire = reconcile.Follow, slices.Contains(b.enlist, i), b.rewinds(i, to), b.sharedFeeds(i, to)
			d.Compare = s.Flavor == topology.MySQL && !c.errantAfterPromotion(i, c.Index(to.Name), primaryStopped).IsEmpty()
			d.Restart = c.heldUp(&s) // behind a pending STOP, its applier has to be freed and started again
			d.ReceiveOnly = c.receiveOnly(i, link)
			if kind == operation.Failover {
				d.Kept = b.fallback(i, link)
			} else {
				d.HasPassword = slices.Contains(c.CurrentLogins, s.Name) && attach.MayOmitPassword(link, b.p.ReplicationUser)
			}
		case kind == operation.Failover && link.SQL == "Yes" && link.IO != "No":
			// It needs its relay log, which a repointing or stopping both threads would discard. It rejoins later.
			d.Task = reconcile.Hold
		default:
			continue
		}
		duties = append(duties, d)
	}
	return append(duties, b.enlistDuties(c.Index(to.Name))...)
}

// enlistDuties are for the enlisted servers that already replicate from the new primary.
func (b builder) enlistDuties(to int) (duties []reconcile.Duty) {
	for _, i := range b.enlist {
		if link := b.c.linkFrom(i, to); link != nil {
			duties = append(duties, reconcile.Duty{Server: b.c.Servers[i].Name, Task: reconcile.Enlist, Channel: link.Name,
				ReceiveOnly: b.c.receiveOnly(i, link)})
		}
	}
	return duties
}

// lanes returns the steps of some duties of an intent. The last step of each duty fulfils it.
func (b builder) lanes(in reconcile.Intent, duties []reconcile.Duty) (lanes [][]Step, err error) {
	for k, d := range duties {
		steps, err := b.dutySteps(in, d)
		if err != nil {
			return nil, err
		}
		if len(steps) == 0 {
			continue
		}
		steps[len(steps)-1].fulfils = &d
		if last := len(lanes) - 1; d.Task == reconcile.RunPromotionSQL && last >= 0 && duties[k-1].Task == reconcile.EnableEvents {
			lanes[last] = append(lanes[last], steps...) // the file may alter events
		} else {
			lanes = append(lanes, steps)
		}
	}
	return lanes, nil
}

func (b builder) dutySteps(in reconcile.Intent, d reconcile.Duty) (steps []Step, err error) {
	i := b.c.Index(d.Server)
	s, to := b.c.Servers[i], b.c.Servers[b.c.Index(in.To)]
	r := repointing{server: i, channel: d.Channel, source: to, rewind: d.Rewind, retire: d.Retire, receiveOnly: d.ReceiveOnly, kept: d.Kept}
	r.givesUp = in.Kind == string(operation.Switchover) && d.Server != in.From
	link := reconcile.Channel(&s, d.Channel)
	if b.enlist = nil; d.SemiSync {
		b.enlist = []int{i}
	}
	switch d.Task {
	case reconcile.EnableEvents:
		return []Step{enableEvents(s)}, nil
	case reconcile.RunPromotionSQL:
		return b.promotionSQL(s, d.SemiSync), nil
	case reconcile.ResumeFeeds:
		return resumeFeeds(s, in.From, d), nil
	case reconcile.Detach:
		return []Step{removeChannel(s, in.From, link)}, nil
	case reconcile.Hold:
		after := s.Name + " applies what it has received from " + in.From + ": the new primary " + b.c.lacks(to) + " some of that"
		if evidence.WithoutGTIDs(&s) || evidence.WithoutGTIDs(&to) {
			after = s.Name + " receives nothing from " + in.From + ", and keeps its relay log for lockstepctl relocate"
		}
		return []Step{stopIOStep(s.Name, asyncLimit+s.StopTakes, after, stopIO(s, d.Channel)).asOptional()}, nil
	case reconcile.Enlist:
		return []Step{enlist(s, to.Name, d.Channel), r.confirm(s.Name)}, nil
	case reconcile.Release:
		return releaseFormer(s, in), nil
	case reconcile.Follow:
		r.kept.Account = r.kept.Account || d.HasPassword && attach.MayOmitPassword(link, b.p.ReplicationUser)
		steps, err = b.followAgain(r, link, d)
		steps = withErrantRecheck(steps, s, to, d.Channel)
	case reconcile.Demote:
		r.demote, r.first = true, b.demoteSemiSync(withPrimarySide(s, d.PrimarySide))
		steps, err = b.repointBesideFeeds(r, link)
		return slices.Concat(releaseFormer(s, in), b.errantCheck(s, to, false), steps, b.demotionSQL(s)), err
	case reconcile.Join:
		steps, err = b.repoint(r)
	case reconcile.Confirm:
		steps = []Step{r.confirm(s.Name)}
	}
	switch {
	case d.HasPassword && err == nil:
		return b.withPassword(steps, r)
	case d.Demoted && in.Kind == string(operation.Switchover): // its events were disabled before the promotion
		steps = append(steps, b.demotionSQL(s)...)
	case d.Demoted:
		steps = append(steps, b.afterDemotion(s)...)
	}
	return steps, err
}

// withPrimarySide is a server with the primary side of semi-sync as it had it while it was the primary.
func withPrimarySide(s topology.Server, on bool) topology.Server {
	s.SemiSync.Known, s.SemiSync.PrimaryOn = on, on
	return s
}

// followAgain repoints a replica of the former primary.
func (b builder) followAgain(r repointing, link *topology.Replication, d reconcile.Duty) ([]Step, error) {
	s := b.c.Servers[r.server]
	check := b.errantCheck(s, r.source, d.Compare)
	if s.Flavor == topology.MySQL && check == nil && !d.Restart && link != nil && link.SQL == "Yes" && link.UsesGTID {
		return b.redirect(r, link)
	}
	r.first = b.unblockApplier(r.server)
	steps, err := b.repointBesideFeeds(r, link)
	return append(check, steps...), err
}

// errantCheck keeps a MySQL server with errant transactions from following. With auto-position it would, and differ unnoticed.
// suspected is the planner's judgement; once the new primary is promoted, the two can be compared.
func (b builder) errantCheck(s, to topology.Server, suspected bool) []Step {
	promoted := b.c.Primary == b.c.Index(to.Name)
	if !suspected && (!promoted || b.c.eventuallyErrant(s, to).IsEmpty()) {
		return nil
	}
	return []Step{waitStep("check for errant transactions", s.Name, "it has no transaction that "+to.Name+" lacks", statementLimit,
		s.Name+" has no data that "+to.Name+" lacks", noErrant(s.Name, to.Name, "it does not follow"))}
}

func (b builder) promotionSQL(to topology.Server, semiSync bool) (steps []Step) {
	if semiSync {
		steps = append(steps, waitStep("wait for a replica", to.Name, "a replica that can acknowledge is connected", confirmLimit,
			"writes are acknowledged", hasReplica(to.Name)))
	}
	after := "the statements of promotion_sql_file have run"
	return append(steps, sqlStep("promotion SQL", to.Name, sqlFileLimit, after, b.p.PromotionSQL...).asOptional())
}

// releaseFormer ends the transactions on the former primary of a switchover, and lifts its commit block.
func releaseFormer(s topology.Server, in reconcile.Intent) []Step {
	d := dialect.Of(s)
	if d.UnblockCommits() == "" {
		return []Step{killOpenTransactions(s.Name, killCommitting{d, uncommitted})}
	}
	return append(awaitFollowers(s, in),
		newStep("kill blocked commits", s.Name, statementLimit, "their open transactions are not committed on "+s.Name,
			killCommitting{d, "that waits to commit, or has changed or locked rows"}).asOptional(),
		newStep("unblock commits", s.Name, statementLimit, "its replication can be configured",
			unblockCommits{statement{sql: []string{d.UnblockCommits()}, tookEffect: never}}),
	)
}

// leaveLimit is how long the commit block outlasts the promotion for a replica that has not been repointed yet.
const leaveLimit = time.Second

// awaitFollowers waits until the replicas have left the former primary. A privileged account can commit there as soon as
// the block ends, and a replica that received the commit would become errant too.
func awaitFollowers(former topology.Server, in reconcile.Intent) []Step {
	followers := slices.DeleteFunc(slices.Clone(in.Duties), func(d reconcile.Duty) bool { return d.Task != reconcile.Follow })
	if len(followers) == 0 {
		return nil
	}
	left := func(c Cluster, _ time.Duration) (bool, string) {
		for _, d := range followers {
			// A replica behind a backup's lock would only delay the former primary, which may have to acknowledge instead.
			if i := c.Index(d.Server); i >= 0 && c.Servers[i].Up() && !occupied(&c.Servers[i]) {
				if link := c.linkFrom(i, c.Index(former.Name)); link != nil && link.IO != "No" {
					return false, d.Server + " still receives from " + former.Name
				}
			}
		}
		return true, ""
	}
	return []Step{waitStep("wait for the replicas to leave", former.Name, "no replica receives from it", leaveLimit,
		"no replica can receive a later commit of "+former.Name, left).asOptional()}
}

func enlist(s topology.Server, primary, channel string) Step {
	d := dialect.Of(s)
	return newStep("enable replica-side semi-sync", s.Name, asyncLimit, fmt.Sprintf("%s acknowledges the commits of %s", s.Name, primary), statement{
		sql: []string{d.StopReceiving(channel), d.SemiSyncReplicaOn(), d.StartReceiving(channel)}, async: true,
		tookEffect: func(s topology.Server) bool { return s.SemiSync.ReplicaOn && !ioStopped(channel)(s) },
	})
}
