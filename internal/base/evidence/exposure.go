package evidence

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// catchUpGrace is how long replicas may fetch what a restart has left only on the primary, before that counts as confirmed.
const catchUpGrace = 5 * time.Second

// certainty says how likely it is that a server has confirmed transactions which no other server has.
type certainty uint8

const (
	presumedWaiting certainty = iota // they were logged under lossless semi-sync
	maybeConfirmed                   // this withdraws the claim that a failover is lossless
	confirmed                        // this also refuses the failover
)

// Exposure follows the commits that one server has confirmed while its semi-sync was not lossless, until another server has
// them. No monitor may have seen that period, so it also keeps testing that what the server has committed is on a replica.
// The zero value is ready.
type Exposure struct {
	watched bool
	// opened is the last run in which the server took writes.
	opened Boot
	// asynchronous is true from when the server takes writes without lossless semi-sync until upTo includes them all.
	asynchronous bool
	// recalled is what another monitor has stored, until the server answers a probe that was sent after recalledAt.
	recalled   Doubt
	recalledAt time.Duration

	// upTo is what only this server had at takenAt, and still has alone. compared is true once later probes have shown that.
	upTo      gtid.Position
	takenAt   time.Duration
	compared  bool
	certainty certainty

	// counters were read between askedAt and countedAt. The position of MariaDB includes waiting commits, and they do not.
	counters           Counters
	askedAt, countedAt time.Duration
}

// Count takes in a reading.
func (x *Exposure) Count(c Counters, askedAt, now time.Duration) {
	x.counters, x.askedAt, x.countedAt = c, askedAt, now
}

// Recall takes in what another monitor has stored.
func (x *Exposure) Recall(d Doubt, now time.Duration) { x.recalled, x.recalledAt = d, now }

// ObserveReplica takes in a tick in which the server is a replica.
func (x *Exposure) ObserveReplica() { *x = Exposure{watched: true} }

// Observe takes in any other tick for server i. fellBack is Clients.FellBack.
func (x *Exposure) Observe(servers []topology.Server, i int, fellBack bool) {
	s := &servers[i]
	x.upTo = onlyOn(servers, s, x.upTo)
	if x.counted() && x.counters.readByReplica(servers, s) {
		x.upTo = gtid.Position{} // the rest still waits
	}
	if s.Up() && s.SentAt >= x.recalledAt {
		x.upTo = x.upTo.Within(s.BinlogState) // a rebuild or a crash can remove them
		x.sample(servers, s, MeantLossless(s.SemiSync) && !fellBack)
	}
	x.compared = x.compared || !s.Up() || probedSince(servers, s, x.takenAt)
	if !x.upTo.IsEmpty() && !x.asynchronous {
		if found := x.test(servers, s); found > x.certainty {
			x.upTo, x.certainty = ownSurplus(servers, s), found
		}
	}
}

// sample takes a new position of a server that answers, if one is due.
func (x *Exposure) sample(servers []topology.Server, s *topology.Server, lossless bool) {
	unwatched := !x.watched || x.recalled.Unverified
	x.watched, x.asynchronous, x.recalled = true, x.asynchronous || x.recalled.Asynchronous, Doubt{}
	if x.upTo.IsEmpty() {
		x.certainty, x.compared = presumedWaiting, false
	}
	if s.Writable() {
		x.opened = BootOf(s)
	}
	take := func(c certainty) {
		x.compared = x.compared && x.certainty == confirmed
		x.upTo, x.takenAt, x.certainty = ownSurplus(servers, s), s.DoneAt, max(x.certainty, c)
	}
	switch {
	case !lossless && s.Writable():
		x.asynchronous = true
	case x.asynchronous && lossless:
		x.asynchronous = false
		take(confirmed)
	case x.asynchronous:
		x.asynchronous = !ownSurplus(servers, s).IsEmpty()
	case unwatched:
		take(maybeConfirmed)
	case x.upTo.IsEmpty() && x.opened.Same(BootOf(s)): // before that, no client has seen what its crash recovery has committed
		take(presumedWaiting)
	}
}

// test looks for a sign that upTo is committed, which under lossless semi-sync it cannot be before a replica has it.
func (x *Exposure) test(servers []topology.Server, s *topology.Server) certainty {
	committed := probedSince(servers, s, x.takenAt)
	if s.Flavor == topology.MariaDB {
		showsOffset := func(_ *topology.Server, r *topology.Replication) bool { return r.ReadFile != "" && !r.RelayLogEmpty }
		committed = x.counted() && probedSince(servers, s, x.countedAt) && anyChannelFrom(servers, s, showsOffset)
	}
	switch {
	case !committed:
		return presumedWaiting
	case s.Writable() && stillFetching(servers, s, x.takenAt+catchUpGrace):
		return confirmed
	}
	return maybeConfirmed
}

// stillFetching reports whether a replica has received writes of s since an instant, and none is absent that may have more.
// After a promotion, replicas first fetch the writes of the predecessor, and all those of s wait.
func stillFetching(servers []topology.Server, s *topology.Server, since time.Duration) bool {
	absent := func(o topology.Server) bool { return !o.Up() && o.Name != "" && MayAcknowledge(&o) }
	own := func(id gtid.GTID) bool { return uint64(id.Server) == s.ServerID }
	return !slices.ContainsFunc(servers, absent) && anyChannelFrom(servers, s, func(o *topology.Server, r *topology.Replication) bool {
		reachedOwn := s.Flavor == topology.MySQL || slices.ContainsFunc(slices.Collect(r.Received.All()), own)
		return r.IO == "Yes" && o.ReceivedAt > since && reachedOwn
	})
}

// counted reports whether the counters tell how much of upTo is committed.
func (x *Exposure) counted() bool { return x.counters.hasOffset() && x.askedAt >= x.takenAt }

// AddTo adds what is known to a Doubt. What only a former primary has is reported as errant, and not as Missing.
func (x *Exposure) AddTo(d Doubt, primary bool) Doubt {
	d.Asynchronous, d.Unverified = x.asynchronous || x.recalled.Asynchronous, x.recalled.Unverified
	switch {
	case x.upTo.IsEmpty() || x.certainty == presumedWaiting:
	case x.certainty == maybeConfirmed || !primary:
		d.Unverified = true
	case !x.compared: // healthy replicas show them in their next probes
		d.Asynchronous = true
	default:
		d.Missing = union(d.Missing, x.upTo)
	}
	return d
}

// ownSurplus is how far s has written transactions that no other server has.
func ownSurplus(servers []topology.Server, s *topology.Server) gtid.Position {
	if s.Flavor == topology.MySQL {
		return onlyOn(servers, s, gtid.PositionOfSet(s.BinlogState.Set().ForUUID(s.UUID)))
	}
	var own []gtid.GTID
	for id := range s.BinlogState.All() {
		if uint64(id.Server) == s.ServerID && !elsewhere(servers, s, id) {
			own = append(own, id)
		}
	}
	position, _ := gtid.NewPosition(own...) // a state has one GTID for each domain and server
	return position
}

// onlyOn is the part of a position that no server but s has.
func onlyOn(servers []topology.Server, s *topology.Server, position gtid.Position) gtid.Position {
	set := position.Set()
	if set.IsEmpty() {
		return position.Except(func(id gtid.GTID) bool { return elsewhere(servers, s, id) }, set)
	}
	for j := range servers {
		if o := &servers[j]; isOther(o, s) {
			set = set.Subtract(o.BinlogState.Set())
			for k := range o.Replication {
				set = set.Subtract(o.Replication[k].Received.Set())
			}
		}
	}
	return gtid.PositionOfSet(set)
}

// elsewhere reports whether another server has a transaction of s. A copy of the data shows only a later one.
func elsewhere(servers []topology.Server, s *topology.Server, id gtid.GTID) bool {
	for j := range servers {
		o := &servers[j]
		applied, _ := o.SlavePos.Get(id.Domain)
		if isOther(o, s) && (hasReceived(o, id) || applied.Seq >= id.Seq && s.BinlogState.Contains(applied)) {
			return true
		}
	}
	return false
}

func isOther(o, s *topology.Server) bool { return o.Name != s.Name && o.SameAs == "" }

// probedSince reports whether the other servers that answer were asked after an instant.
func probedSince(servers []topology.Server, s *topology.Server, t time.Duration) bool {
	return !slices.ContainsFunc(servers, func(o topology.Server) bool { return isOther(&o, s) && o.Up() && o.SentAt <= t })
}

// anyChannelFrom reports whether a server that answers has a channel from s that passes a test.
func anyChannelFrom(servers []topology.Server, s *topology.Server, test func(*topology.Server, *topology.Replication) bool) bool {
	for j := range servers {
		o := &servers[j]
		for k := range o.Replication {
			if r := &o.Replication[k]; o.Up() && isOther(o, s) && r.SourceServerID == s.ServerID && test(o, r) {
				return true
			}
		}
	}
	return false
}

func union(a, b gtid.Position) gtid.Position { return gtid.Progress{Received: a, Applied: b}.Have() }
