package forward

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// Port is the kind of a listener.
type Port string

// The ports of a cluster.
const (
	Write Port = "write"
	Read  Port = "read"
)

// target is a server as one port uses it. The address identifies the server because a reload can rename it.
type target struct {
	port    Port
	address string
}

// route says for how long a target may be used. Both times are instants on the forwarder's clock.
type route struct {
	name, site string
	fallback   bool // the primary, on the read port
	lastResort bool
	mysql      bool
	// changingRole is true for a server of the read port that is neither replica nor primary during an operation.
	changingRole bool
	// connections counts the clients of all daemons.
	connections int
	// openUntil is when new connections stop. On the write port all traffic stops then.
	openUntil time.Duration
	// keepUntil is when established connections are cut.
	keepUntil time.Duration
	// leaving is why the view wants the connections closed. A switchover has wanted that since heldSince.
	leaving   reason
	heldSince time.Duration
	// These are set on the write port. probedAt is when the last answered probe was sent.
	patience    time.Duration
	probedAt    time.Time
	replication *commits.Replication
}

// routes is what the views so far allow. A value is never modified.
type routes struct {
	targets map[target]route
	// held is the server that a switchover gives no new work, or empty.
	held string
	// holdsFrom is from when on the write port holds requests and new connections.
	holdsFrom time.Duration
	// leaseEnd is the end of the last lease on a primary, even if it was withdrawn early.
	leaseEnd time.Duration
	// reason says why there is no primary. publicReason does so without naming an account or address.
	reason, publicReason string
}

// next applies a view that was taken at now or just after.
func (r routes) next(v monitor.View, now time.Duration) routes {
	service := v.Service()
	out := routes{targets: map[target]route{}, holdsFrom: now + service.PassFor, leaseEnd: r.leaseEnd}
	out.reason, out.publicReason = v.Reason, service.Reason
	if v.Primary != nil {
		out.leaseEnd, out.reason = now+millis(v.ValidForMS), service.Reason
	}
	if !service.Offered && len(v.Diagnoses) > 0 {
		out.reason, out.publicReason = fitted(v.Diagnoses[0]), publicDiagnosis(v, service.Reason).String()
	}
	for i, s := range v.Servers {
		write := writeRoute(r.targets[target{Write, s.Address}], v, s, now, out.leaseEnd)
		read := readRoute(r.targets[target{Read, s.Address}], write, v, s, service.Reads[i], now)
		if v.Drain.Holds(s.Name) {
			out.held = s.Name
		}
		switch problems := replica.FromLabels(s.StateWithoutAvoided()); {
		case problems.Has(replica.Rebuilding):
			continue
		case problems.Has(replica.Maintenance):
			end := min(r.targets[target{Write, s.Address}].keepUntil, write.keepUntil, now+LeaveTime)
			write = route{leaving: maintenance, openUntil: min(write.openUntil, end), keepUntil: end}
			read = route{leaving: maintenance, keepUntil: min(r.targets[target{Read, s.Address}].keepUntil, now+LeaveTime)}
		case problems.Has(replica.Drained):
			read.leaving = drained
		}
		for port, to := range map[Port]route{Write: write, Read: read} {
			if to.keepUntil > now {
				to.name, to.site, to.mysql = s.Name, s.Site, s.Flavor == topology.MySQL.String()
				to.connections = s.Connections
				out.targets[target{port, s.Address}] = to
			}
		}
	}
	return out
}

// writeRoute opens the route to the published primary only. While none is published, connections to the last
// one are paused instead of cut: a restarted monitor or a new primary monitor usually publishes it again.
// The same holds for the read-only primary of a switchover, which may be undone.
func writeRoute(before route, v monitor.View, s monitor.ServerView, now, leaseEnd time.Duration) route {
	out, held := route{keepUntil: before.keepUntil}, v.Drain.Holds(s.Name)
	switch {
	case v.Primary != nil && v.Primary.Name == s.Name:
		out = route{openUntil: leaseEnd, keepUntil: leaseEnd}
	case v.Primary != nil, before.keepUntil <= now, s.ReadOnly != nil && *s.ReadOnly && !held:
		return route{}
	}
	if held {
		out.leaving, out.heldSince = switchover, cmp.Or(before.heldSince, now)
	}
	limit := leaseEnd + handoverTime(v)
	switch {
	case v.Tick == 0: // the monitor is restarting
		out.keepUntil = limit
	case v.ReachesQuorum():
		out.keepUntil = max(out.keepUntil, min(freshUntil(v, s, now), limit))
	}
	return out
}

// readRoute opens the route to a server that serves reads. Any other server keeps its connections for a lease,
// which covers the moment in which a replica is repointed or promoted.
func readRoute(before, write route, v monitor.View, s monitor.ServerView, reads replica.Reads, now time.Duration) route {
	out := route{keepUntil: max(before.keepUntil, write.keepUntil), fallback: reads.Primary, lastResort: s.LastResort}
	switch {
	case reads.Outdated:
		return route{}
	case v.Tick == 0 && before.keepUntil > now:
		out.keepUntil = now + handoverTime(v)
	case reads.Primary:
		out.keepUntil = max(out.keepUntil, now+reads.For)
	case reads.For > 0:
		out.keepUntil = now + reads.For
	case v.Drain != nil, v.Operations.Running != nil:
		out.changingRole = !reads.Closed && !slices.Contains(s.State, topology.LabelDown)
	}
	if reads.Admits() {
		out.openUntil = now + reads.For
	}
	return out
}

// choose returns the target for a new connection: replicas of the site, then other replicas, then the primary, then those of
// last resort, and among equals the one with the least load, and then with the fewest connections from all daemons.
func (r routes) choose(port Port, site string, now time.Duration, failed []target, load func(target) int) (best target, ok bool) {
	if port == Write && now >= r.holdsFrom {
		return target{}, false
	}
	var bestRank []int
	for t, to := range r.targets {
		if t.port != port || now >= to.openUntil || to.leaving != stay || slices.Contains(failed, t) {
			continue
		}
		if rank := []int{to.tier(site), load(t), to.connections}; !ok || slices.Compare(rank, bestRank) < 0 {
			best, bestRank, ok = t, rank, true
		}
	}
	return best, ok
}

func (to route) tier(site string) int {
	switch remote := site != "" && to.site != site; {
	case to.lastResort && remote:
		return 4
	case to.lastResort:
		return 3
	case to.fallback:
		return 2
	case remote:
		return 1
	}
	return 0
}

// handoverTime is how long the locks of a vanished monitor can remain, plus the time its successor needs to settle.
func handoverTime(v monitor.View) time.Duration {
	return millis(v.Monitor.Timing.WaitTimeoutMS + v.Monitor.Timing.SettleMS)
}

// freshUntil is when the last answer of a server is a lease old.
func freshUntil(v monitor.View, s monitor.ServerView, now time.Duration) time.Duration {
	if s.ProbeAgeMS < 0 {
		return 0
	}
	return now + millis(v.Monitor.Timing.LeaseMS-s.ProbeAgeMS)
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
