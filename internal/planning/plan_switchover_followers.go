package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A semi-sync primary that no replica can reach confirms nothing. A switchover therefore connects some replicas, the first
// followers, to its target while that server is still a read-only replica. See docs/design/promotion.md#first-followers.

const (
	// maxFirstFollowers bounds the rollback, which points them back one after the other while writes wait.
	maxFirstFollowers = 3
	// levelLimit is how long writes wait for a first follower to apply its relay log.
	levelLimit = 500 * time.Millisecond
	// connectLimit and connectRoundTrips are how long they wait for its repointing, and then for its connection. A firewall that
	// drops packets causes no error.
	connectLimit      = 2 * time.Second
	connectRoundTrips = 25
)

// testsConnection reports whether the target's commits will need a replica, and none has shown that it can connect.
func (w *switchoverPlanner) testsConnection() bool {
	to := w.c.Index(w.to.Name)
	return w.wantsRollback() && w.b.semiSyncAfter(to).Blocks() && len(topology.Acknowledgers(w.c.Servers, w.c.Graph, to)) == 0
}

// checkEarlierFollowers refuses while a first follower of an undone switchover has not returned to the primary. That replica
// cannot test the connection again, so the repeated command would succeed, and commits would hang.
func (w *switchoverPlanner) checkEarlierFollowers(to int) {
	if !w.testsConnection() {
		return
	}
	for _, i := range w.c.Graph.Replicas(to, false) {
		name, link := w.c.Servers[i].Name, w.c.linkFrom(i, to)
		if link != nil && link.IO != "Yes" && w.c.ownStop(name) != statetable.NoOwnStop {
			w.k.doubt("cannot_commit", connectionRemedy, "%s", notConnected(name, w.to.Name, link))
		}
	}
}

// firstFollowers chooses their duties. The primary keeps enough acknowledgers, because a monitor of an earlier release that
// takes over does not bring them back.
func (w *switchoverPlanner) firstFollowers() (chosen []reconcile.Duty) {
	relaysOnlyPrimary := len(w.to.Replication) == 1 && w.to.LogReplicaWrites != topology.No
	if !w.testsConnection() || !relaysOnlyPrimary {
		return nil
	}
	duties := slices.DeleteFunc(w.b.replicaDuties(operation.Switchover, w.to, false),
		func(d reconcile.Duty) bool { return !w.canFollowFirst(d) })
	if slices.ContainsFunc(duties, w.acknowledgesTarget) { // the connection of any other replica would prove less
		duties = slices.DeleteFunc(duties, func(d reconcile.Duty) bool { return !w.acknowledgesTarget(d) })
	}
	staying := topology.Acknowledgers(w.c.Servers, w.c.Graph, w.c.Primary)
	for _, d := range duties {
		rest := slices.DeleteFunc(slices.Clone(staying), func(i int) bool { return i == w.c.Index(d.Server) })
		if len(chosen) < maxFirstFollowers && len(rest) >= w.from.SemiSync.Acknowledgements() {
			chosen, staying = append(chosen, d), rest
		}
	}
	return chosen
}

// canFollowFirst reports whether a duty is a plain repointing, which another repointing undoes.
func (w *switchoverPlanner) canFollowFirst(d reconcile.Duty) bool {
	i := w.c.Index(d.Server)
	s := &w.c.Servers[i]
	switch {
	case d.Task != reconcile.Follow, d.Compare, d.ReceiveOnly:
		return false
	case len(s.Replication) != 1, s.SemiSync.PrimaryOn, slices.Contains(w.c.Pending, s.Name):
		return false
	}
	link := &s.Replication[0]
	return link.UsesGTID && link.Delay == 0 && !d.Rewind && w.b.willFollow(i, w.c.Index(w.to.Name))
}

func (w *switchoverPlanner) acknowledgesTarget(d reconcile.Duty) bool {
	return w.b.acknowledgesAfter(repointing{server: w.c.Index(d.Server), source: w.to})
}

// connectFirstFollowers returns the steps between the target's catch-up and its promotion.
func (w *switchoverPlanner) connectFirstFollowers() ([]Step, error) {
	var repoints []Step
	var names []string
	for _, d := range w.firstFollowers() {
		follow, err := w.repointFirstFollower(d)
		if err != nil {
			return nil, err
		}
		step := newStep("connect to "+w.to.Name, d.Server, asyncLimit, d.Server+" is set to replicate from "+w.to.Name, follow)
		repoints, names = append(repoints, step.sentWithNext()), append(names, d.Server)
	}
	if len(repoints) == 0 {
		return nil, nil
	}
	repoints[len(repoints)-1].withNext = false
	level := newStep("wait for another replica", w.from.Name, levelLimit, "a replica can leave "+w.from.Name, followerLevel{names})
	connected := newStep("confirm connection", w.to.Name, asyncLimit, "a replica can reach "+w.to.Name, followerConnected{})
	return slices.Concat([]Step{level}, repoints, []Step{connected}), nil
}

// repointFirstFollower returns the statement of a duty, with a rollback to the address and the semi-sync setting that work now.
func (w *switchoverPlanner) repointFirstFollower(d reconcile.Duty) (follow followFirst, err error) {
	steps, err := w.b.dutySteps(reconcile.Intent{To: w.to.Name}, d)
	if err != nil {
		return follow, err
	}
	if confirmation, sends := steps[len(steps)-1].action.(confirmLogin); sends {
		follow.password = &confirmation.password
	}
	change, _ := steps[0].action.(statement)
	change.async, change.tookEffect = true, nil // a later step waits for the effect

	i := w.c.Index(d.Server)
	s := &w.c.Servers[i]
	back := w.b.change(repointing{server: i, channel: d.Channel, source: w.from})
	back.Source.Address, back.Source.Applying = s.Replication[0].Address(), !change.stopsReplica
	sql, err := back.On(s)
	change.undo = dialect.Of(*s).Hurried(sql.Stop)
	switch before, after := s.SemiSync.ReplicaOn, w.acknowledgesTarget(d); {
	case before && !after:
		change.undo = append(change.undo, dialect.Of(*s).SemiSyncReplicaOn())
	case after && !before:
		change.undo = append(change.undo, acks.Off(s))
	}
	change.undo, change.undoShown = append(change.undo, sql.Change, sql.Start), "replicate from "+w.from.Name+" again"
	follow.statement = change
	return follow, err
}
