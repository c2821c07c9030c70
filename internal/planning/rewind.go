package planning

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// rewinds reports whether replica i needs a rewind to follow a new primary with filters, and cannot apply
// anything twice because of it.
func (pl planner) rewinds(i int, to topology.Server) bool {
	return pl.needsRewind(i, &to) && pl.mayRewind(i, &to)
}

// strandedAcknowledger reports a replica whose acknowledgements server to would need, and that a crash can leave
// at a position which that server refuses. It is a risk for the forecast: a failover still tries the replica.
func (pl planner) strandedAcknowledger(to int) topology.Fault {
	c, t := pl.c, &pl.c.Servers[to]
	if link := c.linkFrom(to, c.Primary); link == nil || !t.Omits(link) || !pl.semiSyncAfter(to).Blocks() {
		return topology.Fault{}
	}
	planned, certain, stranded := pl.acknowledgers(to), 0, ""
	for i := range c.Servers {
		acknowledges := pl.willFollow(i, to) && (pl.willAcknowledge(i, to) || slices.Contains(planned.enlist, i))
		switch {
		case !acknowledges || pl.refusesToFollow(i):
		case pl.mayBeStranded(i, t):
			stranded = c.Servers[i].Name
		default:
			certain++
		}
	}
	if stranded == "" || certain >= pl.semiSyncAfter(to).Acknowledgements() {
		return topology.Fault{}
	}
	return topology.Fault{Code: "replica_may_not_follow",
		Text: "commits on " + t.Name + " hang if the last transaction of " + stranded + " is a filtered one: " + t.Name +
			" refuses that position, and the binary log of " + stranded + " is not known to be complete",
		Remedy: "give " + stranded + " log_slave_updates=1, one replication channel and no binary log filter, " +
			"and let it replicate an unfiltered write in each GTID domain"}
}

func (pl planner) mayBeStranded(i int, to *topology.Server) bool {
	return !pl.c.Servers[pl.c.Primary].Up() && pl.needsRewind(i, to) && !pl.mayRewind(i, to)
}

func (pl planner) needsRewind(i int, to *topology.Server) bool {
	c := pl.c
	return attach.NeedsRewind(&c.Servers[i], to, c.linkFrom(i, c.Primary), c.linkFrom(c.Index(to.Name), c.Primary))
}

func (pl planner) mayRewind(i int, to *topology.Server) bool {
	c, s := pl.c, &pl.c.Servers[i]
	return attach.MayRewind(s, to, &c.Servers[c.Primary], func(domain uint32) bool {
		return c.Logging.safe[rewind{s.Name, to.Name, domain}]
	})
}

// rewind is that of one replica in one domain, to follow one source.
type rewind struct {
	replica, source string
	domain          uint32
}

// positions are what a replica has logged and applied.
type positions struct {
	logged, applied gtid.Position
	// first is what it had applied when it was first seen at logged. It has filtered out all since.
	first gtid.Position
	// missed is set if it has failed to answer since.
	missed bool
}

// Logging knows which rewinds of filtering replicas repeat no transaction. The proof is that the replica's binary
// log kept up, or that the source logged nothing more either. It holds while the replica's SQL thread runs.
type Logging struct {
	last map[string]positions
	safe map[rewind]bool
}

// Logging is the value for Cluster.Logging.
func (d *Detector) Logging() Logging { return d.logging }

// after returns what is known after one more observation.
func (l Logging) after(servers []topology.Server) (next Logging) {
	for i := range servers {
		s := &servers[i]
		last, seen := l.previous(s)
		filters := len(s.Replication) == 1 && s.Replication[0].SQL == "Yes" && s.Omits(&s.Replication[0])
		if !filters || (!s.Up() && !seen) {
			continue
		}
		if next.last == nil {
			next = Logging{map[string]positions{}, map[rewind]bool{}}
		}
		if !seen || !last.logged.Equal(s.BinlogPos) {
			last.first = s.SlavePos
		}
		next.last[s.Name] = positions{s.BinlogPos, s.SlavePos, last.first, !s.Up()}
		for logged := range s.BinlogPos.All() {
			for j := range servers {
				next.safe[rewind{s.Name, servers[j].Name, logged.Domain}] = l.proves(s, &servers[j], logged)
			}
		}
	}
	return next
}

// previous is the last observation of a replica, unless it may have been restored since.
func (l Logging) previous(s *topology.Server) (positions, bool) {
	last, seen := l.last[s.Name]
	if last.missed && (!last.logged.Equal(s.BinlogPos) || !last.applied.Equal(s.SlavePos)) {
		return positions{}, false
	}
	return last, seen
}

// proves reports whether replica s, whose binary log ends at logged, may be rewound to follow source.
func (l Logging) proves(s, source *topology.Server, logged gtid.GTID) bool {
	applied, _ := s.SlavePos.Get(logged.Domain)
	last, seen := l.previous(s)
	before, _ := last.logged.Get(logged.Domain)
	if logged == applied || (seen && logged.Seq > before.Seq) {
		return true
	}
	if logged == before {
		if l.safe[rewind{s.Name, source.Name, logged.Domain}] {
			return true
		}
		applied, _ = last.first.Get(logged.Domain)
	}
	return attach.FilteredGap(source, logged, applied)
}
