package checks

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// isolation notices that a primary which answers has been cut off from all its replicas for silent_primary_delay.
// The comment of package planning lists the conditions.
type isolation struct {
	// received is what the replicas have received. It has not changed, and they have lacked a commit, from since on.
	received string
	since    time.Duration
	// waitedAt is when that commit was found to wait for an acknowledgement; zero until then.
	waitedAt time.Duration
	answer   chan commitWait // buffered; nil while the primary is not being asked
	certain  bool
	search   searchGrace
}

// observe takes in a snapshot whose primary is server i. It reports whether that server should be asked for waiting commits.
// allKnown is true if only replicas can acknowledge. Otherwise a commit that is seen waiting may complete without them.
func (n *isolation) observe(s *snapshot.Snapshot, i int, delay time.Duration, moving, allKnown bool) (ask bool) {
	if moving && n.certain {
		return false // the failover stops the replicas
	}
	r, lacking := receptionOf(s, i)
	// Late probes show a slow server or a bad network everywhere, which a failover would not cure.
	late := s.Now-r.probedAt > max(s.Timing.Interval/2, s.Timing.Timeout/4)
	switch {
	case delay <= 0 || moving || !allKnown || !lacking || late && !n.certain:
		*n = isolation{}
		return false
	case r.received != n.received:
		if *n = (isolation{}); r.connected { // a replica that is starting has yet to connect
			n.received, n.since = r.received, s.Now
		}
		return false
	}
	answered := n.takeAnswer(s.Now) // the answer has started this tick
	n.certain = n.waitedAt != 0 && r.probedAt >= n.due(delay)
	return !answered && !n.certain && n.answer == nil
}

// takeAnswer reports whether the primary has answered. It is asked until the end, because a replica may reconnect unseen.
func (n *isolation) takeAnswer(now time.Duration) bool {
	select {
	case wait := <-n.answer:
		n.answer = nil
		switch {
		case wait == waitsForSearch && n.search.excuses(now, now):
			n.since, n.waitedAt = now, 0 // it is not silent
		case (wait == waitsForReplicas || wait == waitsForSearch) && n.waitedAt == 0:
			n.waitedAt = now
		}
		return true
	default:
		return false
	}
}

// due is from when on probes that show no reception are conclusive. The margin lets TCP resume after a shorter
// interruption, and a commit arrive that has only just begun to wait.
func (n *isolation) due(delay time.Duration) time.Duration {
	return max(n.since+delay, n.waitedAt) + delay/6
}

// ask finds out in the background what the commits wait for.
func (n *isolation) ask(ctx context.Context, e *env.Env, side executor.SideReader, server, statement string) {
	answer := make(chan commitWait, 1)
	n.answer = answer
	task.Go(ctx, func() {
		answer <- readCommitWait(ctx, side, server, statement)
		e.Clock.Wake()
	})
}

// replicaReception is what the direct replicas of a primary have received from it.
type replicaReception struct {
	// received changes with every event and heartbeat, and when one of the servers restarts.
	received  string
	connected bool
	// probedAt is when the oldest of the probes was sent, that of the primary included.
	probedAt time.Duration
}

// receptionOf reports as lacking that server i is a lossless semi-sync primary, and that each of its replicas
// answers, tries to receive, and lacks a commit. A replica that holds an event back for its speed limit is not cut off.
func receptionOf(s *snapshot.Snapshot, i int) (r replicaReception, lacking bool) {
	p, replicas := &s.Servers[i], s.Graph.Replicas(i, false)
	if !s.Rows[i].Answered || p.ReadOnly != topology.No || p.SemiSync.Weakness() != "" {
		return r, false
	}
	r = replicaReception{connected: true, probedAt: p.SentAt}
	for _, j := range replicas {
		replica, link := &s.Servers[j], topology.LinkTo(s.Servers, s.Graph, i, j)
		if !replica.Up() || link.IO == "No" || link.Queueing || !lacksCommit(link, p) {
			return r, false
		}
		r.received += fmt.Sprintln(p.StartedAt, replica.StartedAt, link.ReadFile, link.ReadPos, link.Received, link.Heartbeats)
		r.connected, r.probedAt = r.connected && link.IO == "Yes", min(r.probedAt, replica.SentAt)
	}
	return r, len(replicas) > 0
}

// lacksCommit reports whether a replica has not received all that its primary has logged.
func lacksCommit(link *topology.Replication, primary *topology.Server) bool {
	if primary.Flavor == topology.MySQL {
		return !link.Received.Set().Contains(primary.Committing.ForUUID(primary.UUID))
	}
	relation := gtid.ComparePositions(link.Received, primary.BinlogPos)
	return relation == gtid.Behind || relation == gtid.Diverged
}
