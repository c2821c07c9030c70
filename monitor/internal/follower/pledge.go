package follower

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// A process that has just started cannot tell a live publication from that of a server which has just resumed, until the holder
// acts again. The replicas do not settle this: they follow the old primary until the failover stops them, and a failover that
// has waited for the locks publishes the successor a few round trips later. Only the primary monitor knows that no such failover
// is near. It says so with a lock on every server, the pledge. PledgeUntil and pledgedUntil are the two sides of that rule,
// and must change together.

// PledgeUntil returns until when a monitor may send probes that take or keep its pledge; zero if it may not. p is the position of
// the primary that it advertises, or -1. No pledge is given during an operation, because a new follower has not read the
// announcement of a switchover yet.
func PledgeUntil(s *Sight, p int, role election.Role, operating bool) time.Duration {
	publishes := p >= 0 && s.Rows[p].PrimaryLock.State == locks.Self
	if !publishes || role != election.Primary || operating || !othersReplicate(s.Servers, s.Graph, p) {
		return 0
	}
	return s.Servers[p].SentAt + s.Timing.PledgeAge()
}

// pledgedUntil returns until when the publication on server p may be followed on the strength of one observation; zero for not at
// all. Every server must show the pledge of its server lock's holder, and every other server must be a read-only replica of p.
//
// Let T be the instant before the oldest probe was sent, and M a monitor that replaces p after waiting for its locks.
//
//   - If M has had a majority for less than TakeoverAfter, it may not promote yet. So M believed at T that it had a vote on some
//     server, because of a probe that it sent there less than a Lease before T.
//   - That server was probed after T, because the pledge's name has the number of servers and all of them have answered. A list with
//     only some of them finds no pledge, so two servers that resume together prove nothing about the others.
//   - The pledge there is M's, because no other monitor has settled meanwhile. Every probe releases the pledge unless p has
//     answered M within PledgeAge. So M has used its lock connection to p later than T - Lease - PledgeAge.
//   - M waits for SilentAfter or StaleAfter from that use, and therefore beyond T + Pledged.
//
// This holds however long any server was frozen, however far apart the probes were answered, and under both quorums. The other ways
// to replace p are as safe as for any follower: a switchover makes p read-only, a dead p has no locks, a p that answers M loses
// its lock a notice time before, and a failover that revokes acknowledgements waits for the read leases. A forced failover, or
// a crash that a firewall feigns, misleads every follower for a while.
//
// The pledge says nothing about changes by hand. The state of the replicas rules out those that were made before T.
func pledgedUntil(servers []topology.Server, rows []locks.Row, p int, t locks.Timing) time.Duration {
	oldest := rows[p].SentAt
	for i := range rows {
		if r := &rows[i]; !r.Pledged || !r.ServerLock.Holder.Trusted {
			return 0
		}
		oldest = min(oldest, rows[i].SentAt)
	}
	if !othersReplicate(servers, topology.NewGraph(servers), p) {
		return 0
	}
	if holderIsLate(&rows[p], servers[p].Flavor, t) {
		return 0
	}
	return oldest + t.Pledged() - t.Pledged()/100 // this clock may be slower than the monitor's
}

// holderIsLate reports whether the holder of a server's lock has missed a probe. The pledge of a frozen monitor is still true,
// but a single look must not report a cluster as watched that nobody watches.
func holderIsLate(r *locks.Row, flavor topology.Flavor, t locks.Timing) bool {
	limit := t.Interval * 5 / 4
	if !flavor.CountsSilence() {
		limit += time.Second // the server's whole seconds are rounded up
	}
	return r.Idle > limit
}

// othersReplicate reports whether every other server is read-only and replicates from server p, directly or through relays.
// A follower must see the channels itself, because the pledge of a replica does not name the primary.
func othersReplicate(servers []topology.Server, g topology.Graph, p int) bool {
	replicas := g.Below(p, true) // has no second name of a server
	for i := range servers {
		sv := &servers[i]
		replicates := sv.ReplicationKnown && slices.Contains(replicas, i)
		if i != p && (!sv.Up() || sv.ReadOnly != topology.Yes || !replicates) {
			return false
		}
	}
	return true
}
