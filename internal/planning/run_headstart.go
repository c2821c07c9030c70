package planning

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A replica needs many round trips to connect, and a semi-sync primary confirms nothing until one has. Between sites, such
// replicas get a head start: they are repointed in the tick of the promotion, and connect while the primary is published.
//
// That is safe for these reasons:
//
//   - The successor has answered the promotion, so the operation is no longer undone, even if the old primary returns.
//   - A failover first tries to store the new primary, and continues if that write fails, as it does without a head start.
//   - The probe from before the promotion is still valid. The replica had applied its whole relay log, and can have received nothing
//     that the successor lacks: its IO thread is stopped, or a switchover has blocked all commits. A restart ends the server lock that
//     the statement needs. So the repointing discards no transaction, and the replica keeps its copy if the successor dies next.
//   - The repointing is the ordinary duty of the stored intent. A monitor that takes over finds a writable successor, and confirms or
//     repeats the duty.
//
// Repointing before the promotion would save two more round trips. But a successor whose answer is lost could then confirm commits
// while the operation can still be undone, and one that dies would leave the old primary without replicas. Only a switchover's first
// followers pay that price, to test the connection.

// distant is the round trip from which that pays. Nearby, the repointing would only hold up the publication.
const distant = 10 * time.Millisecond

// longestProbe estimates the round trip between some servers from their newest probes.
func longestProbe(servers ...*topology.Server) (took time.Duration) {
	for _, s := range servers {
		if s.Up() {
			took = max(took, s.DoneAt-s.SentAt)
		}
	}
	return took
}

// needsHeadStart reports whether a duty repoints a distant replica for which the commits of server to will wait.
func (pl planner) needsHeadStart(d reconcile.Duty, to int) bool {
	c := pl.c
	s := &c.Servers[c.Index(d.Server)]
	// A change of the acknowledgers waits for the next tick, which updates the epoch first.
	keepsAcknowledging := s.SemiSync.ReplicaOn && !d.SemiSync && !pl.rule().Dismisses(&c.Servers[to], s)
	awaited := keepsAcknowledging && pl.semiSyncAfter(to).Blocks() && len(c.Graph.Replicas(to, true)) == 0
	return d.Task == reconcile.Follow && awaited && longestProbe(s, &c.Servers[to]) >= distant
}

// idleChannel returns the only channel of a replica that has applied all that it has received; otherwise nil.
func idleChannel(s *topology.Server) *topology.Replication {
	if !s.Up() || len(s.Replication) != 1 || occupied(s) || s.HasPart() {
		return nil
	}
	if link := &s.Replication[0]; link.SQL == "Yes" && s.Unapplied(link) == 0 {
		return link
	}
	return nil
}

// giveHeadStart follows the promotion. The probes in c are older, so they decide only for a replica that has nothing left to
// apply, and cannot have received what the successor lacks.
func (r *Run) giveHeadStart(ctx context.Context, c Cluster, s Servers, k keeper) {
	c = c.withPrimary(r.Plan.From)
	to := c.Index(r.Plan.To)
	if c.Primary < 0 || c.NoLocks || c.Servers[to].ReadOnly != topology.Yes {
		return // only a lock rules out a restart since the probe, and a server that was writable may have waiting commits
	}
	pl := newPlanner(c, r.p)
	r.beginDuties(c, k, func(d reconcile.Duty) bool {
		link := idleChannel(&c.Servers[c.Index(d.Server)])
		return link != nil && (link.IO == "No" || r.hasStoppedCommits(c)) && pl.needsHeadStart(d, to)
	})
	if r.Plan.Kind == operation.Failover && len(r.followUps) > 0 { // before its replicas let the new primary confirm commits
		k.StorePromotion(ctx)
	}
	r.advanceFollowUps(ctx, c, s)
	acknowledgers := len(r.followUps)
	if len(r.firstFollowers) > 0 {
		acknowledgers += len(topology.Acknowledgers(c.Servers, c.Graph, to))
	}
	if acknowledgers >= pl.semiSyncAfter(to).Acknowledgements() { // otherwise commits may wait for the old primary
		r.noticedAt = s.Now() + min(noticeRoundTrips*longestProbe(&c.Servers[c.Primary], &c.Servers[to]), time.Second)
	}
}

// noticeRoundTrips allows for the publication, and for the other monitors' next probes.
const noticeRoundTrips = 10

// holdsUpFollowers reports whether repointing the step's server now would keep other monitors from seeing the new primary.
// A former MySQL primary answers no probe for up to a second while its semi-sync is turned off, and ticks wait for probes.
func (x *execution) holdsUpFollowers() bool {
	return x.step.Server == x.run.Plan.From && x.server().Flavor == topology.MySQL && x.s.Now() < x.run.noticedAt
}

// hasStoppedCommits reports whether a switchover keeps every account from committing on the old primary.
func (r *Run) hasStoppedCommits(c Cluster) bool {
	from, _ := c.server(r.Plan.From)
	return r.Plan.Kind == operation.Switchover && len(r.Plan.Overrides) == 0 && (r.block.required() || from.SuperReadOnly == topology.Yes)
}
