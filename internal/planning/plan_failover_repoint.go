package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A stopped IO thread starts again with its server, and then acknowledges the commits of an old primary that still runs.
// So the replicas that the successor has to wait for in any case are repointed before it is published.

// earlyRepointing is that part of a failover. It is empty if all replicas are repointed after the promotion.
type earlyRepointing struct {
	replicas []string
	steps    []Step
	// startsLater is set if the successor is a former primary that has stayed writable. Commits may wait there, which
	// must not be confirmed while the failover can still be given up.
	startsLater bool
}

// repointEarly plans it for successor to. It may be rolled back only while that server is read-only.
func (f *failoverPlanner) repointEarly(to int, reversible bool) (earlyRepointing, error) {
	successor := &f.c.Servers[to]
	hadClients := successor.Name == f.c.RecordedPrimary || slices.Contains(f.c.Replaced, successor.Name)
	early := earlyRepointing{startsLater: !reversible && successor.Writable() && hadClients}
	b := builder{planner: f.pl, enlist: f.pl.acknowledgers(to).enlist}
	replicas := f.replicasToRepointEarly(to)
	if f.r.Force {
		return early, nil
	}
	if f.mayBeCommitting() && f.needsLastingFence() { // the old primary is known to run, so the fence is worth the wait for every replica
		replicas = slices.DeleteFunc(f.couldReconnect(to), func(i int) bool { return !f.canRepoint(i, to) })
	}
	for _, d := range b.replicaDuties(operation.Failover, f.c.Servers[to], true) {
		if !slices.Contains(replicas, f.c.Index(d.Server)) {
			continue
		}
		steps, err := b.earlySteps(f.c.Servers[to].Name, d, reversible)
		if err != nil {
			return earlyRepointing{}, err
		}
		if early.startsLater {
			steps = withoutStart(steps, addressFor(*successor))
		}
		early.replicas = append(early.replicas, d.Server)
		early.steps = append(early.steps, steps...)
	}
	return early, nil
}

// replicasToRepointEarly returns the replicas that could reconnect to the old primary, if successor to needs all of them.
// It refuses the failover if one cannot follow: the old primary could then confirm commits, and the new one could not.
func (f *failoverPlanner) replicasToRepointEarly(to int) []int {
	replicas, a := f.couldReconnect(to), f.pl.acknowledgers(to)
	if !f.needsLastingFence() || len(replicas) > f.pl.semiSyncAfter(to).Acknowledgements() || f.pl.goesAsynchronous(a, to) {
		return nil
	}
	for _, i := range replicas {
		switch name := f.c.Servers[i].Name; {
		case !slices.Contains(a.chosen, i) && a.missing <= f.pl.rejoining(to):
			return nil // others acknowledge, and waiting for this one would prolong the outage
		case !f.canRepoint(i, to):
			f.k.doubt("no_acknowledger", "bring "+f.from.Name+" back, or start or repair "+name,
				"%s cannot follow %s now, and could acknowledge commits of %s, which may still be running: %s",
				name, f.c.Servers[to].Name, f.from.Name, a.shortage.Text)
			return nil
		}
	}
	return replicas
}

// canRepoint reports whether replica i can be pointed to server to now. Its replication need not work afterwards.
func (f *failoverPlanner) canRepoint(i, to int) bool {
	s := &f.c.Servers[i]
	if s.NoSpace || evidence.WithoutGTIDs(s) || f.pl.cannotBeFreed(i, to).Code != "" {
		return false
	}
	duties := builder{planner: f.pl}.replicaDuties(operation.Failover, f.c.Servers[to], true)
	return slices.ContainsFunc(duties, func(d reconcile.Duty) bool {
		errant := d.Compare && !f.pl.willFollow(i, to)
		return d.Server == s.Name && d.Task == reconcile.Follow && !errant
	})
}

// needsLastingFence reports whether only its replicas keep the old primary from confirming commits, and nobody
// has accepted a loss. A revocation repoints all replicas itself.
func (f *failoverPlanner) needsLastingFence() bool {
	readOnly := f.from.Evidence.Reachable() && f.from.ReadOnly == topology.Yes
	lossless := evidence.MeantLossless(f.semiSync) && len(f.k.overrides) == 0 && f.pl.p.RelayLog != operation.RelayLogProceed
	return f.mayConfirm() && !readOnly && lossless && !f.r.Revoke
}

// couldReconnect lists the servers, apart from the successor, that may acknowledge for the old primary when they start.
func (f *failoverPlanner) couldReconnect(successor int) (replicas []int) {
	gaps := f.pl.facts().Gaps
	for i := range f.c.Servers {
		s := &f.c.Servers[i]
		if i == successor || i == f.c.Primary || s.SameAs != "" || !evidence.MayAcknowledge(s) {
			continue
		}
		unknownSource := !s.Up() && !gaps[s.Name].Detached && !gaps[s.Name].Quiet
		if unknownSource || f.c.linkFrom(i, f.c.Primary) != nil {
			replicas = append(replicas, i)
		}
	}
	return replicas
}

// earlySteps are the steps of a replica's duty to follow, without the last one, which confirms it after the promotion.
func (b builder) earlySteps(to string, d reconcile.Duty, reversible bool) ([]Step, error) {
	steps, err := b.dutySteps(reconcile.Intent{To: to}, d)
	if err != nil {
		return nil, err
	}
	i := b.c.Index(d.Server)
	for k := range steps {
		change, ok := steps[k].action.(statement)
		if !ok || !change.repoints {
			continue
		}
		change.early = true
		if reversible {
			back := repointing{server: i, channel: d.Channel, source: b.c.Servers[b.c.Primary], retire: d.Retire,
				receiveOnly: d.ReceiveOnly, kept: d.Kept}
			if change.undo, change.undoShown, err = b.pointBack(back); err != nil {
				return nil, err
			}
		}
		steps[k] = replicateFrom(d.Server, to, change)
		if s := &b.c.Servers[i]; occupied(s) || s.HasPart() {
			steps[k].LimitMS += b.p.FailoverTimeout.Milliseconds()
		}
	}
	return steps[:len(steps)-1], nil
}

// withoutStart ends the steps of a repointing once the replica is set to the new address.
func withoutStart(steps []Step, address string) []Step {
	for k := range steps {
		if change, ok := steps[k].action.(statement); ok && change.repoints {
			change.sql = change.sql[:len(change.sql)-1]
			change.shown = change.shown[:len(change.shown)-1]
			change.tookEffect = func(s topology.Server) bool { return pointsTo(s, address) }
			server := steps[k].Server
			return append(steps[:k], newStep("change source", server, steps[k].limit(), server+" cannot return to the old primary", change))
		}
	}
	return steps
}

func (s Step) repointsEarly() bool {
	change, ok := s.action.(statement)
	return ok && change.early
}

// before returns the steps of the repointing, followed by the promotion.
func (e earlyRepointing) before(promote Step, from string, abandoned []string) []Step {
	if len(e.steps) == 0 {
		return []Step{promote}
	}
	to := promote.Server
	check := waitStep("confirm replicas have left", to, "no other replica is set to replicate from "+from, statementLimit,
		from+" can confirm no commit that "+to+" lacks",
		all(e.haveLeft(from, to), relayLogApplied(to, from, false), mostAdvanced(to, from, abandoned...)))
	return slices.Concat(e.steps, []Step{check, promote})
}

// after returns a step that leaves the successor writable, followed by the repointing, which then completes the promotion.
func (e earlyRepointing) after(open Step, from string) []Step {
	if len(e.steps) == 0 {
		return []Step{open.reaching(promotes)}
	}
	check := waitStep("confirm replicas are stopped", open.Server, "no replica has reconnected to "+from, statementLimit,
		"the repointing discards nothing that "+open.Server+" lacks", e.stayStopped(from, open.Server))
	steps := append([]Step{open.reaching(opens), check}, e.steps...)
	steps[len(steps)-1].milestone = promotes
	return steps
}

// stayStopped holds if the replicas have received nothing more, in case the promotion has outlasted its tick.
func (e earlyRepointing) stayStopped(from, to string) condition {
	return func(c Cluster, _ time.Duration) (bool, string) {
		for _, name := range e.replicas {
			if i := c.Index(name); !c.Servers[i].Up() || c.acknowledgesTo(i, from) || c.withPrimary(from).Facts().Behind(c.Index(to), i) {
				return false, name + " may have reconnected to " + from
			}
		}
		return true, ""
	}
}

// haveLeft holds when the replicas have no channel to the old primary, and that of the successor is still stopped.
func (e earlyRepointing) haveLeft(from, to string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		for _, name := range e.replicas {
			if s, _ := c.server(name); !s.Up() || s.SentAt < since || c.linkFrom(c.Index(name), c.Index(from)) != nil {
				return false, name + " may still be set to replicate from " + from
			}
		}
		return !c.acknowledgesTo(c.Index(to), from), to + " is receiving again: its replication was restarted externally"
	}
}

// remaining reduces the duties of the replicas that already follow to a confirmation.
func (e earlyRepointing) remaining(duties []reconcile.Duty) []reconcile.Duty {
	for k, d := range duties {
		if slices.Contains(e.replicas, d.Server) && !e.startsLater {
			duties[k] = reconcile.Duty{Server: d.Server, Task: reconcile.Confirm, Channel: d.Channel, ReceiveOnly: d.ReceiveOnly}
		}
	}
	return duties
}
