package evidence

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Killable reports whether a KILL can make a server confirm a commit that it otherwise would not. MySQL keeps waiting.
func Killable(s *topology.Server) bool {
	return s.Flavor == topology.MariaDB && MeantLossless(s.SemiSync)
}

// Counters are the semi-sync counters of a MariaDB primary.
type Counters struct {
	// Acknowledged and Unacknowledged count the commits whose wait has ended. A wait ends without an acknowledgement
	// if the session is killed or semi-sync is turned off. A restart, FLUSH STATUS and RESET MASTER reset both.
	Acknowledged, Unacknowledged uint64
	// Committed is the offset in the newest binary log after which transactions still wait; zero if unknown.
	Committed uint64
	// File is the binary log that Committed refers to.
	File string
}

// Kills follows the commits that one server has confirmed without an acknowledgement, until another server has them.
// The zero value is ready.
type Kills struct {
	last Counters
	// open is true from a reading with new such commits, which arrived at countedAt, until they are found elsewhere.
	open      bool
	countedAt time.Duration
	// settled is true if last is a later reading than that one. The counter rises just before Committed does.
	settled bool
	// upTo is a position that includes them, from the probe sent at probedAt.
	upTo     gtid.Position
	probedAt time.Duration
	missing  string
}

// Count takes in a reading. The first counts as new whatever its age: only a replica can show that it is harmless.
func (k *Kills) Count(c Counters, now time.Duration) {
	reset := c.Acknowledged < k.last.Acknowledged
	k.settled = !reset && c.Unacknowledged == k.last.Unacknowledged
	switch {
	case c.Unacknowledged > 0 && (reset || c.Unacknowledged != k.last.Unacknowledged):
		k.open, k.countedAt = true, now
	case c.Acknowledged > k.last.Acknowledged: // an acknowledgement covers all earlier commits
		k.open, k.missing = false, ""
	}
	k.last = c
}

// Observe takes in one tick. The counters are those of server i.
func (k *Kills) Observe(servers []topology.Server, i int) {
	if !k.open {
		return
	}
	s := &servers[i]
	if k.probedAt <= k.countedAt {
		if k.upTo = s.BinlogPos; s.Up() {
			k.probedAt = s.SentAt
			return // the other probes of this tick may be older
		}
	}
	k.missing = ""
	for id := range k.upTo.Within(s.BinlogState).All() { // a rebuild or a crash can remove them
		has := func(other topology.Server) bool {
			return other.Name != s.Name && other.SameAs == "" && hasReceived(&other, id)
		}
		if uint64(id.Server) == s.ServerID && !slices.ContainsFunc(servers, has) {
			k.missing = id.String()
		}
	}
	k.open = k.missing != "" || k.probedAt <= k.countedAt
	if k.missing != "" && k.onlyWaitingAreMissing(servers, s) {
		k.missing = ""
	}
}

// onlyWaitingAreMissing reports whether a replica has read all that s has committed. upTo can include later commits
// that still wait, as when the replicas are cut off just after the monitor has released a commit that they have.
func (k *Kills) onlyWaitingAreMissing(servers []topology.Server, s *topology.Server) bool {
	return k.settled && k.last.readByReplica(servers, s)
}

func (c Counters) hasOffset() bool { return c.Committed != 0 && c.File != "" }

// readByReplica reports whether a replica has read all that s had committed.
func (c Counters) readByReplica(servers []topology.Server, s *topology.Server) bool {
	return c.hasOffset() && anyChannelFrom(servers, s, func(_ *topology.Server, r *topology.Replication) bool {
		return !r.RelayLogEmpty && r.ReadFile == c.File && r.ReadPos >= c.Committed
	})
}

// Missing is a GTID up to which such commits are on no other server, as far as is known; "" for none.
func (k *Kills) Missing() string { return k.missing }

func hasReceived(s *topology.Server, id gtid.GTID) bool {
	return s.BinlogState.Contains(id) || slices.ContainsFunc(s.Replication, func(r topology.Replication) bool {
		got, _ := r.Received.Get(id.Domain)
		return got.Server == id.Server && got.Seq >= id.Seq
	})
}
